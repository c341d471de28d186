import Foundation

/// A user's public profile. Users write these values, so display them as text.
public struct Profile: Equatable, Sendable {
    public var user: String
    /// The display name, or empty. It is not unique.
    public var name = ""
    public var avatar: URL?
    public var fields: [String: String] = [:]
    public var version = 0
    /// False if the app has never seen this user.
    public var known = true
    /// A residency rule keeps the profile out of the node's region, so its values are empty.
    public var restricted = false
}

/// One page of users.
public struct UserPage: Sendable {
    public let users: [Profile]
    /// Continues the list. It is nil on the last page.
    public let cursor: String?
    /// Users may be missing.
    public let incomplete: Bool
}

extension Profile {
    fileprivate var relativeAvatar: String? { avatar?.scheme == nil ? avatar?.relativeString : nil }

    /// Returns the profile with an uploaded avatar's URL at a node.
    fileprivate func at(_ node: URL) -> Profile {
        var profile = self
        if let relativeAvatar { profile.avatar = URL(string: relativeAvatar, relativeTo: node)?.absoluteURL }
        return profile
    }
}

/// Reads and changes profiles. It has no cache.
public struct Profiles: Sendable {
    let client: StarlingClient

    /// Returns a user's profile. With `fresh`, it includes every earlier change; otherwise the nearest replica answers.
    public func get(_ user: String, fresh: Bool = false) async throws -> Profile {
        try await getAll([user], fresh: fresh)[user] ?? Profile(user: user, known: false)
    }

    /// Returns the profiles of several users by ID, with one request per 200 users.
    public func getAll(_ users: [String], fresh: Bool = false) async throws -> [String: Profile] {
        var profiles: [String: Profile] = [:]
        for (user, profile) in try await load(users, fresh: fresh) { profiles[user] = try await resolve(profile) }
        return profiles
    }

    /// Leaves the links of uploaded avatars relative.
    private func load(_ users: [String], fresh: Bool) async throws -> [String: Profile] {
        var found: [String: Profile] = [:]
        var remaining = users.distinct { $0 }
        while !remaining.isEmpty {
            let batch = remaining.prefix(Limits.maxProfilesPerRequest)
            let list = JSON.array(batch.map(JSON.string)).text
            let response = try await client.connection.query("users.profiles", fresh ? [list, "fresh"] : [list])
            for json in response["profiles"].arrayValue { found[json["user"].stringValue] = parse(json) }
            for user in response["unknown"].strings { found[user] = Profile(user: user, known: false) }
            let missing = batch.filter { found[$0] == nil }
            let postponed = missing.count < batch.count ? response["more"].strings : []
            if let user = missing.first(where: { !postponed.contains($0) }) {
                throw StarlingError.unavailable("the profile of \"\(user)\" is unavailable")
            }
            remaining.removeAll { found[$0] != nil }
        }
        return found
    }

    /// Yields the profiles of these users by ID, and again after each change. They count toward the limit of ``Presence/watch(_:)``.
    public func observe(_ users: [String]) -> Updates<[String: Profile]> {
        updates { emit in
            var profiles = try await load(users, fresh: false)
            var node = try await client.connection.resolve("/")
            emit(profiles.mapValues { $0.at(node) })
            let moves = Job {
                for await _ in client.state {
                    node = client.connection.session?.origin.http ?? node
                    emit(profiles.mapValues { $0.at(node) })
                }
            }
            defer { moves.cancel() }
            var versions = profiles.mapValues { $0.version }
            for try await states in client.presence.watch(users) {
                let changed = states.values.filter { versions.updateValue($0.profileVersion, forKey: $0.user) != $0.profileVersion }
                profiles.merge(try await load(changed.map { $0.user }, fresh: true)) { $1 }
                emit(profiles.mapValues { $0.at(node) })
            }
        }
    }

    /// Changes the user's profile. Nil leaves a value as it is, and an empty string removes it. `avatar` is an https
    /// URL. `clear` first removes all that was set before.
    @discardableResult
    public func update(
        name: String? = nil, avatar: String? = nil, fields: [String: String]? = nil, clear: Bool = false
    ) async throws -> Profile {
        var change = ["clear": JSON.bool(clear)]
        change["name"] = name.map(JSON.string)
        change["avatar"] = avatar.map(JSON.string)
        change["fields"] = fields.map { JSON.object($0.mapValues(JSON.string)) }
        return try await profile(client.connection.query("users.set", ["", JSON.object(change).text]))
    }

    /// Uploads a JPEG, PNG, GIF or WebP image of at most 45 KiB as the user's avatar. Scale it to 256 pixels first.
    @discardableResult
    public func setAvatar(_ image: Data) async throws -> Profile {
        if image.count > Limits.maxAvatarBytes { throw StarlingError.tooLarge("an avatar", image.count, limit: Limits.maxAvatarBytes) }
        return try await profile(client.connection.query("users.avatar.set", ["", image.base64EncodedString()]))
    }

    /// Lists or searches the app's users, if the app allows that.
    public func list(query: String = "", cursor: String? = nil, limit: Int = 0) async throws -> UserPage {
        let page = try await client.connection.query("users.list", [query, cursor ?? "", String(limit)])
        var users: [Profile] = []
        for json in page["users"].arrayValue { users.append(try await profile(json)) }
        return UserPage(users: users, cursor: page["cursor"].stringValue.nilIfEmpty, incomplete: page["incomplete"].boolValue)
    }

    private func profile(_ json: JSON) async throws -> Profile { try await resolve(parse(json)) }

    private func resolve(_ profile: Profile) async throws -> Profile {
        profile.relativeAvatar == nil ? profile : profile.at(try await client.connection.resolve("/"))
    }

    private func parse(_ json: JSON) -> Profile {
        let avatar = json["avatar"].stringValue.nilIfEmpty.flatMap { URL(string: $0) }
        return Profile(
            user: json["user"].stringValue, name: json["name"].stringValue, avatar: avatar,
            fields: json["fields"].objectValue.mapValues { $0.stringValue }, version: json["version"].intValue,
            restricted: json["restricted"].boolValue)
    }
}
