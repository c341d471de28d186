/// A user's view of a thread. Only a list of threads sets ``root``, ``lastReply`` and ``replies``.
public struct ThreadState: Equatable, Sendable {
    public let room: String
    /// The `seq` of the root message. In an event, 0 means that the user has left the room or that it was deleted.
    public let thread: Int
    public let following: Bool
    /// The number of replies after ``readSeq``, at most 1,000.
    public let unread: Int
    public let readSeq: Int
    /// The newest reply or, if there is none, the root.
    public let lastSeq: Int
    public let lastMs: Int
    /// Nil if the user cannot read the message, or the room is unreachable.
    public let root: MessagePreview?
    public let lastReply: MessagePreview?
    public let replies: Int
    /// The current values for the room's ``Conversation``.
    public let roomUnreadReplies: Int
    public let roomUnreadThreads: Int

    init(_ state: Wire.ThreadState) {
        room = state.room
        thread = state.thread
        following = state.following
        unread = state.unreadReplies
        readSeq = state.readSeq
        lastSeq = state.lastSeq
        lastMs = state.lastMs
        root = state.root.map(MessagePreview.init)
        lastReply = state.lastReply.map(MessagePreview.init)
        replies = state.replies
        roomUnreadReplies = state.roomUnreadReplies
        roomUnreadThreads = state.roomUnreadThreads
    }
}

/// One page of followed threads, newest reply first.
public struct ThreadPage: Sendable {
    public let threads: [ThreadState]
    /// Pass it as `pageToken` to get the next page. It is nil on the last page.
    public let next: String?
    /// The sums over all pages, counted as in ``Conversation``.
    public let unreadReplies: Int
    public let unreadThreads: Int
}

/// The threads that the user follows, by writing their root message, replying or being mentioned. In the events of
/// ``Inbox/room``, ``Message/threadState`` has each change.
public struct Threads: Sendable {
    let client: StarlingClient

    /// Returns up to 100 threads, by default 25. `room` and `thread` together select one thread, followed or not.
    public func list(
        room: String = "", thread: Int = 0, unread: Bool = false, limit: Int = 0, pageToken: String = "", linearizable: Bool = false
    ) async throws -> ThreadPage {
        try checkNotNegative(["thread": thread, "limit": limit])
        let selection = Wire.ThreadSelection(room: room, thread: thread, unread: unread, pageToken: pageToken)
        let response: Wire.Page = try await client.connection.request(
            Wire.History(room: client.inbox.room.id, limit: limit, linearizable: linearizable, threads: selection, derived: true))
        guard let page = response.threads else { throw StarlingError("unsupported", "this node cannot list threads: upgrade it") }
        return ThreadPage(
            threads: page.threads.map(ThreadState.init), next: page.nextPageToken.nilIfEmpty, unreadReplies: page.unreadReplies,
            unreadThreads: page.unreadThreads)
    }

    /// Makes later replies to the message `root` unread for the user, and notifies the user of them.
    @discardableResult
    public func follow(room: String, root: Int) -> Outgoing { client.room(room).publish(Draft(.followThread, target: root)) }

    /// Ends a follow, until the user replies or is mentioned again.
    @discardableResult
    public func unfollow(room: String, root: Int) -> Outgoing { client.room(room).publish(Draft(.followThread, target: root, undo: true)) }

    /// Marks a thread as read on all of the user's devices, up to the reply `upto` or else as far as the inbox has it.
    @discardableResult
    public func markRead(room: String, root: Int, upto: Int = 0) -> Outgoing {
        client.inbox.room.enqueue(.readThread, Wire.Detail(threadState: Wire.ThreadState(room: room, thread: root, readSeq: upto)))
    }

    /// Sends a reply, which must have a ``Draft/thread``, to its thread and to the room's timeline.
    @discardableResult
    public func replyAlsoInRoom(room: String, reply: Draft) -> Outgoing {
        var request = reply.request(room: room)
        request.detail?.alsoInRoom = true
        return client.sends.enqueue(request)
    }
}
