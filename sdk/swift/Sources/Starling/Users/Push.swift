import Foundation

/// How nodes reach a device. Addresses are secrets, so the description omits them.
public struct PushTarget: Sendable, CustomStringConvertible {
    /// Builds from Xcode use the sandbox. Those from TestFlight and the App Store use production.
    public enum Environment: String, Sendable { case production, sandbox }

    fileprivate var fields: [String: JSON]

    /// Apple's push service, with the device token that the app delegate receives.
    public static func apns(_ deviceToken: Data, environment: Environment = .production) -> PushTarget {
        PushTarget(fields: ["provider": "apns", "address": .string(deviceToken.hex), "environment": .string(environment.rawValue)])
    }

    /// Firebase Cloud Messaging, with a registration token or a Firebase installation ID.
    public static func fcm(_ token: String, isInstallationId: Bool = false) -> PushTarget {
        PushTarget(fields: ["provider": "fcm", "address": .string(token), "fid": .bool(isInstallationId)])
    }

    /// UnifiedPush, with the endpoint URL and the keys in base64url.
    public static func unifiedPush(endpoint: String, p256dh: String, auth: String) -> PushTarget {
        PushTarget(fields: ["provider": "unifiedpush", "address": .string(endpoint), "p256dh": .string(p256dh), "auth": .string(auth)])
    }

    /// Nodes only store the address, and your backend sends the notifications.
    public static func other(_ address: String) -> PushTarget { PushTarget(fields: ["provider": "other", "address": .string(address)]) }

    /// Returns a target whose badge counts unread thread replies. Use it if your app can mark threads as read.
    public func withThreadBadge() -> PushTarget { PushTarget(fields: fields.merging(["thread_badge": true]) { $1 }) }

    /// Returns an APNs target that names its bundle ID. Use it if the app has several.
    public func withTopic(_ bundleId: String) -> PushTarget { PushTarget(fields: fields.merging(["topic": .string(bundleId)]) { $1 }) }

    public var description: String { "PushTarget(\(fields["provider"]?.stringValue ?? ""))" }
}

/// A registered device.
public struct PushDevice: Equatable, Sendable {
    public let device: String
    public let provider: String
    /// The push server of a Web Push or UnifiedPush device.
    public let host: String
    public let registeredMs: Int

    init(_ json: JSON) {
        device = json["device"].stringValue
        provider = json["provider"].stringValue
        host = json["host"].stringValue
        registeredMs = json["registered_ms"].intValue
    }
}

/// Which messages notify a user.
public enum NotifyLevel: String, Sendable {
    case all
    /// Mentions and invitations. As the user's default, also direct messages.
    case mentions
    /// The protocol's `none`. Under that name, Swift would read it as nil wherever a level is optional.
    case off = "none"
}

/// A daily period without notifications, such as from `22:00` to `07:00` in `Europe/Berlin`.
public struct QuietHours: Equatable, Sendable {
    public var start: String
    public var end: String
    public var timeZone: String

    public init(start: String, end: String, timeZone: String) {
        self.start = start
        self.end = end
        self.timeZone = timeZone
    }
}

/// When a user is notified.
public struct PushPreferences: Equatable, Sendable {
    /// Applies to the conversations without their own level.
    public let level: NotifyLevel
    public let quietHours: QuietHours?

    init(_ json: JSON) {
        level = NotifyLevel(rawValue: json["level"].stringValue) ?? .all
        quietHours = json["quiet_hours"].nilUnlessObject.map {
            QuietHours(start: $0["start"].stringValue, end: $0["end"].stringValue, timeZone: $0["time_zone"].stringValue)
        }
    }
}

/// Manages the devices that receive the user's push notifications. The default device is ``ClientOptions/device``.
public struct Push: Sendable {
    let connection: Connection

    /// Adds or replaces a device. Call it at each start of your app, because addresses change. `exclusive` removes the
    /// address from the app's other users, such as one who did not sign out.
    @discardableResult
    public func register(_ target: PushTarget, device: String? = nil, exclusive: Bool = false) async throws -> PushDevice {
        var fields = target.fields
        if exclusive { fields["exclusive"] = true }
        return PushDevice(try await connection.query("push.register", [device ?? connection.options.device, JSON.object(fields).text]))
    }

    /// Removes a device, if it is registered. Call it at sign-out, before closing the client.
    public func unregister(device: String? = nil) async throws {
        try await connection.query("push.unregister", [device ?? connection.options.device])
    }

    /// Returns the user's devices, sorted by name.
    public func devices() async throws -> [PushDevice] {
        try await connection.query("push.devices")["devices"].arrayValue.map(PushDevice.init)
    }

    /// Returns the user's default notification level and quiet hours.
    public func preferences() async throws -> PushPreferences { PushPreferences(try await connection.query("push.preferences")) }

    /// Sets the user's default notification level. ``Room/setNotify(_:)`` overrides it for one conversation.
    @discardableResult
    public func setLevel(_ level: NotifyLevel) async throws -> PushPreferences { try await change(["level": .string(level.rawValue)]) }

    /// Sets the user's quiet hours. Nil removes them.
    @discardableResult
    public func setQuietHours(_ hours: QuietHours?) async throws -> PushPreferences {
        let hours = hours ?? QuietHours(start: "", end: "", timeZone: "")
        let value: JSON = ["start": .string(hours.start), "end": .string(hours.end), "time_zone": .string(hours.timeZone)]
        return try await change(["quiet_hours": value])
    }

    /// Returns the app's public VAPID key in base64url, for UnifiedPush. It is empty if the app has none.
    public func vapidKey() async throws -> String { try await connection.query("push.key")["key"].stringValue }

    private func change(_ fields: JSON) async throws -> PushPreferences {
        PushPreferences(try await connection.query("push.preferences.set", [fields.text]))
    }
}
