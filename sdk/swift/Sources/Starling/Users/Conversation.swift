/// One room in a user's inbox.
public struct Conversation: Equatable, Identifiable, Sendable {
    public let room: String
    /// The user's role. It is `outsider` if the user has left, and nil if the room needs no membership.
    public let role: Role?
    public let access: Access
    public let title: String
    public let picture: String
    /// The `seq` of the latest event that the inbox knows.
    public let headSeq: Int
    /// The latest message. For an invitation, the text is empty and the user is the inviter.
    public let last: MessagePreview?
    /// The number of unread messages from other users.
    public let unread: Int
    /// The `seq` of each unread message that mentions the user.
    public let mentions: [Int]
    public let readSeq: Int
    public let deliveredSeq: Int
    public let markedUnread: Bool
    public let pinned: Bool
    public let archived: Bool
    public let mutedUntilMs: Int
    /// The ranges that the user has hidden. History omits them, but subscriptions do not.
    public let hidden: [ClosedRange<Int>]
    /// The room was deleted.
    public let deleted: Bool
    /// The notification level, or nil if the user's default applies.
    public let notify: NotifyLevel?
    /// The unread replies in followed threads, without those that ``unread`` counts.
    public let unreadReplies: Int
    /// The followed threads with any unread reply.
    public let unreadThreads: Int
    /// The room is unreachable, so this is its last known state, and the preview may have no text.
    public let stale: Bool

    public var id: String { room }

    init(_ entry: Wire.Conversation) {
        room = entry.room
        role = entry.role.nilIfUnset
        access = entry.access
        title = entry.title
        picture = entry.picture
        headSeq = entry.headSeq
        last = entry.last.map(MessagePreview.init)
        unread = entry.unreadMessages
        mentions = entry.mentions
        readSeq = entry.readSeq
        deliveredSeq = entry.deliveredSeq
        markedUnread = entry.unread
        pinned = entry.pinned
        archived = entry.archived
        mutedUntilMs = entry.mutedUntilMs
        hidden = entry.hiddenRanges
        deleted = entry.deleted
        notify = NotifyLevel(rawValue: entry.notify)
        unreadReplies = entry.unreadReplies
        unreadThreads = entry.unreadThreads
        stale = entry.stale
    }
}

/// At most 200 bytes of a message.
public struct MessagePreview: Equatable, Sendable {
    public let seq: Int
    public let user: String
    public let type: String
    /// For a file or a custom type, this is a readable description, never raw JSON.
    public let text: String
    public let timeMs: Int

    init(_ preview: Wire.Glimpse) {
        seq = preview.seq
        user = preview.user
        type = preview.type
        text = preview.preview.nilIfEmpty ?? preview.text
        timeMs = preview.tsMs
    }
}

extension Wire.Conversation {
    var hiddenRanges: [ClosedRange<Int>] {
        stride(from: 1, to: hidden.count, by: 2).map { hidden[$0 - 1]...max(hidden[$0 - 1], hidden[$0]) }
    }

    /// The room was deleted, or the user is no longer in it. A blocked user can still read a direct conversation.
    var hasEnded: Bool { deleted || role == .outsider || (role == .banned && access != .direct) }
}

extension Wire.Event {
    /// The new state of a conversation. A scheduled message also names a conversation, but does not have its state.
    var conversationUpdate: Wire.Conversation? { kind == .news || kind == .mark ? detail?.conversation : nil }
}

extension [Wire.Conversation] {
    var newestFirst: Self { sorted { $0.last?.tsMs ?? 0 > $1.last?.tsMs ?? 0 } }

    /// The list to display.
    var visible: [Conversation] { filter { !$0.hasEnded }.newestFirst.map(Conversation.init) }

    /// Keeps the first entry of each room, up to the limit.
    var latest: Self { Array(distinct { $0.room }.filter { !$0.room.isEmpty }.prefix(Limits.maxObservedConversations)) }

    /// The entry of an unreachable room may lack the text of a preview that the old list has.
    func keepingPreviews(of old: Self) -> Self {
        map { entry in
            let last = entry.stale ? old.first(where: { $0.room == entry.room })?.last : nil
            guard let last, last.seq > 0, last.seq == entry.last?.seq else {
                return entry
            }
            var kept = entry
            kept.last = last
            return kept
        }
    }
}
