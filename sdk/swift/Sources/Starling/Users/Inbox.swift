/// One page of the conversation list, newest message first.
public struct ConversationPage: Sendable {
    public let conversations: [Conversation]
    /// In the first page: the unread messages of all conversations that are not muted or archived.
    public let unread: Int
    /// Like ``unread``, for replies in followed threads. Add the two for a badge.
    public let unreadReplies: Int
    /// Pass it as `before` to get the next page. It is nil on the last page.
    public let next: Int?
    /// The inbox's latest event.
    public let head: Cursor
    /// The inbox is unreachable, so the list is not current.
    public let stale: Bool
}

/// The user's conversation list.
public struct Inbox: Sendable {
    /// An unreachable inbox sends no updates, so its list is read again after this time.
    static let stalePollMs = 5000

    let client: StarlingClient

    /// The inbox as a room. A subscription to it costs the cluster a write per message, so prefer ``observe()``.
    public var room: Room { client.room("inbox/\(client.user)") }

    /// Returns the most recently changed conversations, at most 200.
    public func conversations(
        before: Int = 0, limit: Int = 0, pinned: Bool = false, linearizable: Bool = false
    ) async throws -> ConversationPage {
        try checkNotNegative(["before": before, "limit": limit])
        let page: Wire.Page = try await client.connection.request(
            Wire.History(
                room: room.id, limit: limit, linearizable: linearizable, folded: true, beforeSeq: before, newest: true, pinned: pinned,
                derived: true))
        return ConversationPage(
            conversations: page.events.compactMap { $0.conversationUpdate }.newestFirst.map(Conversation.init),
            unread: page.unreadMessages, unreadReplies: page.unreadReplies, next: page.previous, head: page.head, stale: page.stale)
    }

    /// Yields the 200 most recent conversations, newest message first, and again after each change. It omits rooms that
    /// were deleted or that the user has left.
    public func observe() -> Updates<[Conversation]> {
        updates { emit in
            var backoff = Backoff()
            let list = Observed<[Wire.Conversation]>([])
            let live = LiveList(
                known: { list.value },
                onChange: { changed in
                    list.set((changed + list.value).latest)
                    emit(list.value.visible)
                })
            while true {
                let (entries, head) = try await load()
                list.set(entries.keepingPreviews(of: list.value))
                emit(list.value.visible)
                guard let head else {
                    try await client.connection.pause(ms: Self.stalePollMs)
                    continue
                }
                do {
                    let feed = try await Feed(client.connection, room: room.id, after: head, list: live)
                    defer { feed.close() }
                    while true { live.apply(try await feed.next()) }
                } catch let error as StarlingError where error.category == .cursorInvalid {
                    try await client.connection.pause(ms: backoff.beforeRetry())
                }
            }
        }
    }

    /// Reads the most recent entries, including those of ended conversations. `head` is nil if they are stale.
    @Loop func load(linearizable: Bool = false) async throws -> (entries: [Wire.Conversation], head: Cursor?) {
        var request = Wire.History(room: room.id, limit: Limits.maxPageEvents, linearizable: linearizable, folded: true, newest: true)
        request.derived = true
        var entries: [Wire.Conversation] = []
        var head: Cursor?
        while true {
            let page: Wire.Page = try await client.connection.request(request)
            entries += page.events.reversed().compactMap { $0.conversationUpdate }
            head = page.stale ? nil : head ?? page.head
            // A page also ends when its frame is full.
            guard !page.stale, let previous = page.previous, entries.count < Limits.maxObservedConversations else {
                return (entries.latest, head)
            }
            request.beforeSeq = previous
        }
    }
}
