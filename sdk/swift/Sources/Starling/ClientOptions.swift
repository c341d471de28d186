/// The settings of a ``StarlingClient``. `connect` and `open` throw `bad_request` if they are invalid.
public struct ClientOptions: Sendable {
    /// Node addresses as `host:port` or URLs, in order of preference. An `http:` URL connects without TLS.
    public var servers: [String]
    /// Stores unsent messages, so that they survive a restart. Without it, they are only in memory.
    public var storage: (any Storage)?
    /// Identifies this device among the user's devices. Keep it the same across restarts.
    public var device: String
    /// The app to join as a guest, instead of ``token``.
    public var guestOf: String?
    /// Returns a new token for the user, usually from your backend. The client calls it to connect, and again before
    /// the token expires. It retries if the result is not a JWT. The client waits 30 seconds for a call, but
    /// never cancels it.
    public var token: (@Sendable () async throws -> String)?
    /// The name and version of your program.
    public var agent = "starling-swift"
    /// The time between pings, which detect a dead connection: from a second to an hour.
    public var heartbeat = Duration.seconds(10)
    /// Learns the cluster's other addresses, and moves to the nearest healthy node in the background. With ``storage``,
    /// a later client starts there. Without TLS or behind a proxy, the client stays on ``servers``.
    public var nearest = false
    public var transport: any Transport = URLSessionTransport.shared
    public var time: any TimeSource = SystemTime()

    public init(
        servers: [String], storage: (any Storage)? = nil, device: String = "", guestOf: String? = nil,
        token: (@Sendable () async throws -> String)? = nil
    ) {
        self.servers = servers
        self.storage = storage
        self.device = device
        self.guestOf = guestOf
        self.token = token
    }

    func validatedOrigins() throws -> [Origin] {
        guard !servers.isEmpty else { throw StarlingError("bad_request", "servers is empty: list at least one address") }
        guard (token == nil) != (guestOf ?? "").isEmpty else { throw StarlingError("bad_request", "set either token or guestOf") }
        guard heartbeat >= .seconds(1), heartbeat <= .seconds(3600) else {
            throw StarlingError("bad_request", "invalid heartbeat \(heartbeat): must be between 1 and 3600 seconds")
        }
        return try servers.enumerated().map { index, server in
            if let origin = Origin(server) { return origin }
            // Credentials and queries can contain secrets.
            let name = server.contains("@") || server.contains("?") ? "at index \(index)" : "\"\(server)\""
            throw StarlingError("bad_request", "invalid server \(name): must be host:port, or a URL without credentials, a path or a query")
        }
    }
}
