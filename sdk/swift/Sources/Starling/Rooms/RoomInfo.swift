/// A room's settings, and one page of its members.
public struct RoomInfo: Sendable {
    public let access: Access
    public let headSeq: Int
    public let messageCount: Int
    public let memberCount: Int
    public let settings: [String: String]
    /// The `seq` of each pinned message.
    public let pinned: [Int]
    public let members: [Member]
    /// Another page of members follows.
    public let hasMore: Bool

    init(_ json: JSON) {
        access = Access(name: json["access"].stringValue)
        headSeq = json["seq"].intValue
        messageCount = json["messages"].intValue
        memberCount = json["members"].intValue
        settings = Dictionary(json["settings"].arrayValue.map { ($0["name"].stringValue, $0["value"].stringValue) }) { $1 }
        pinned = json["pinned"].arrayValue.map { $0.intValue }
        members = json["people"].arrayValue.map(Member.init)
        hasMore = json["more"].boolValue
    }
}

public struct Member: Equatable, Sendable {
    public let user: String
    public let role: Role
    public let joinedSeq: Int
    public let mutedUntilMs: Int
    public let metadata: JSON?

    init(_ json: JSON) {
        user = json["user"].stringValue
        role = Role(name: json["role"].stringValue)
        joinedSeq = json["joined_seq"].intValue
        mutedUntilMs = json["muted_until_ms"].intValue
        metadata = json["metadata"].nilUnlessObject
    }
}

/// How far a member has read, and how far the member's devices have received.
public struct Reader: Equatable, Sendable {
    public let user: String
    public let readSeq: Int
    public let deliveredSeq: Int
}

/// One reaction of one user.
public struct UserReaction: Hashable, Sendable {
    public let user: String
    public let reaction: String
}

extension Room {
    /// Returns the room's settings, and up to 200 members whose IDs sort after `afterUser`.
    public func info(afterUser: String = "") async throws -> RoomInfo {
        RoomInfo(try await connection.query("rooms.show", afterUser.isEmpty ? [id] : [id, afterUser]))
    }

    /// Returns each member's read and delivery positions. The room must have at most 1,000 members.
    public func readers() async throws -> [Reader] {
        do {
            return try await readers(page: [])
        } catch let error as StarlingError where error.code == "too_large" {
            let pageSize = 250
            var all: [Reader] = []
            while true {
                let page = try await readers(page: [String(pageSize), all.last?.user ?? ""])
                all += page
                if page.count < pageSize { return all }
            }
        }
    }

    private func readers(page: [String]) async throws -> [Reader] {
        try await connection.query("rooms.readers", [id] + page).arrayValue.map {
            Reader(user: $0["user"].stringValue, readSeq: $0["read_seq"].intValue, deliveredSeq: $0["delivered_seq"].intValue)
        }
    }

    /// Returns up to 200 reactions to a message. Pass the last one as `after` to get the next page.
    public func reactions(_ seq: Int, after: UserReaction? = nil) async throws -> [UserReaction] {
        let list = try await connection.query("rooms.reactions", [id, String(seq), after?.user ?? "", after?.reaction ?? ""])
        return list.arrayValue.map { UserReaction(user: $0["user"].stringValue, reaction: $0["reaction"].stringValue) }
    }

    /// Calls a deployed function in this room. Retries use the same `callId`, so its effects happen once.
    @discardableResult
    public func call(_ function: String, input: JSON = .null, callId: String? = nil) async throws -> JSON {
        try await connection.query("functions.call", [id, function, callId ?? newId(), input.text])["output"]
    }
}
