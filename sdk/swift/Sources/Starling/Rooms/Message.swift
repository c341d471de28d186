/// One event of a room: a message or, depending on ``kind``, an edit, a reaction or a membership change. Fields that
/// the kind does not use are 0, empty or nil. Times are Unix milliseconds.
public struct Message: Equatable, Sendable {
    public var room: String
    /// The position in the room: 1, 2, 3 and so on. It is 0 in ``Outgoing/message``.
    public var seq: Int
    public var user: String
    public var kind: Kind
    public var content: String
    /// The content type, which the application defines.
    public var type = ""
    public var timeMs = 0
    /// The ID that the sender chose. For the user's own messages, it equals ``Outgoing/id``.
    public var id = ""
    /// The ID that the server assigned. These IDs sort by time.
    public var serverId = ""
    /// The content was deleted or has expired.
    public var deleted = false
    /// The number of events up to this one that do not count as messages.
    public var uncounted = 0
    /// The `seq` of the message that this event changes.
    public var target = 0
    /// The last `seq`, if the event changes a range of messages.
    public var upto = 0
    public var replyTo = 0
    /// The `seq` of the thread's root message.
    public var thread = 0
    /// The thread reply is also a message of the room's timeline.
    public var alsoInRoom = false
    public var mentions: Mentions?
    /// The message should cause no notification.
    public var silent = false
    public var ttlSeconds = 0
    /// The user that the event is about, such as the invited or banned user.
    public var subject = ""
    /// In a join: all users whom a backend has added together. The first is ``user``.
    public var users: [String] = []
    /// The role that ``subject`` gets.
    public var role: Role?
    /// When a mute ends, or when a scheduled message is sent.
    public var untilMs = 0
    /// The reaction, or the name of the setting.
    public var key = ""
    /// The event removes a reaction, a pin or a ban.
    public var undo = false
    /// The application's own JSON object. Other users write it, so check its values.
    public var metadata: JSON?
    public var attachments: [FileInfo] = []
    public var forward: Forward?
    /// Set in a streamed message and in the edits that restart or end it. See ``Room/readStream(_:)``.
    public var stream: StreamInfo?
    /// The message's current state. Only history, search results and the cache set it.
    public var summary: Summary?
    /// For inbox events: the current state of the conversation.
    public var conversation: Conversation? { inboxConversation }
    /// For inbox events: the current state of the thread.
    public var threadState: ThreadState? { inboxThread }

    @Indirect private var inboxConversation: Conversation? = nil
    @Indirect private var inboxThread: ThreadState? = nil

    /// Creates a message for a preview or a test.
    public init(room: String, seq: Int, user: String, kind: Kind = .message, content: String = "") {
        self.room = room
        self.seq = seq
        self.user = user
        self.kind = kind
        self.content = content
    }

    init(_ event: Wire.Event, room: String) {
        self.init(room: room, seq: event.seq, user: event.user, kind: event.kind, content: event.content)
        type = event.type
        timeMs = event.tsMs
        id = event.clientMsgId
        serverId = event.msgId
        deleted = event.isDeleted
        uncounted = event.uncounted
        summary = event.fold.map { Summary($0, streamed: event.detail?.stream != nil) }
        guard let detail = event.detail else { return }
        target = detail.targetSeq
        upto = detail.uptoSeq
        replyTo = detail.replyTo
        thread = detail.thread
        alsoInRoom = detail.alsoInRoom
        mentions = detail.mentions.map { Mentions(users: $0.users, everyone: $0.everyone.nilIfUnset, here: $0.here) }
        silent = detail.silent
        ttlSeconds = detail.ttlS
        subject = detail.subject
        users = detail.users
        role = detail.role.nilIfUnset
        untilMs = detail.untilMs
        key = detail.key
        undo = detail.undo
        // Invalid JSON from another user must not end a subscription.
        metadata = JSON(parsing: detail.metadata)?.nilUnlessObject
        attachments = JSON(parsing: detail.attachments)?.arrayValue.map(FileInfo.init) ?? []
        forward = detail.forward.map { Forward(room: $0.room, seq: $0.seq, user: $0.user, timeMs: $0.tsMs) }
        stream = detail.stream.map(StreamInfo.init)
        _inboxConversation = Indirect(wrappedValue: detail.conversation.map(Conversation.init))
        _inboxThread = Indirect(wrappedValue: detail.threadState.map(ThreadState.init))
    }
}

extension Wire.Event {
    var isDeleted: Bool { !removed.isEmpty || fold.map { $0.gone || $0.recalledBy != 0 } == true }
}

/// The users that a message mentions. Nodes never parse mentions from the text.
public struct Mentions: Equatable, Sendable {
    public var users: [String]
    /// Mentions all members with this role or a higher one.
    public var everyone: Role?
    /// The mention is meant for users who are online. It still counts for all members.
    public var here: Bool

    public init(users: [String] = [], everyone: Role? = nil, here: Bool = false) {
        self.users = users
        self.everyone = everyone
        self.here = here
    }
}

/// The original of a forwarded message. In a received message, `room` and `seq` are set only if all users may read that room.
public struct Forward: Equatable, Sendable {
    public var room: String
    public var seq: Int
    public var user: String
    public var timeMs: Int

    public init(room: String, seq: Int, user: String = "", timeMs: Int = 0) {
        self.room = room
        self.seq = seq
        self.user = user
        self.timeMs = timeMs
    }
}

/// The stored state of a streamed message.
public struct StreamInfo: Equatable, Sendable {
    public let state: StreamState
    /// Counts restarts from 0.
    public let attempt: Int
    /// A model's reasoning. It is stored only at the end.
    public let reasoning: String
    /// A bot's sources, tool calls and error.
    public let data: JSON?
    public let inputTokens: Int
    public let outputTokens: Int

    init(_ info: Wire.StreamInfo) {
        state = info.state
        attempt = info.attempt
        reasoning = info.reasoning
        data = JSON(parsing: info.data)?.nilUnlessObject
        inputTokens = info.inputTokens
        outputTokens = info.outputTokens
    }
}

/// What later events did to a message: its edits, reactions, pin and thread.
public struct Summary: Equatable, Sendable {
    /// The number of edits. The edits that write a streamed message do not count.
    public var edits: Int
    public var editedMs: Int
    public var pinned: Bool
    public var reactions: [Reaction]
    /// The number of messages in the message's thread.
    public var replies: Int
    public var lastReply: Int
    /// Some of the users who wrote in the thread.
    public var repliers: [String]
    /// The message is in a thread whose root is hidden from the user.
    public var rootUnavailable: Bool

    init(_ fold: Wire.Fold, streamed: Bool) {
        edits = streamed ? 0 : fold.versions
        editedMs = streamed ? 0 : fold.editedMs
        pinned = fold.pinnedBy != 0
        reactions = fold.reactions.map { Reaction(key: $0.key, count: $0.count, mine: $0.mine) }
        replies = fold.replies
        lastReply = fold.lastReply
        repliers = fold.repliers
        rootUnavailable = fold.rootUnavailable
    }
}

/// The number of users who added one reaction.
public struct Reaction: Equatable, Sendable {
    public let key: String
    public let count: Int
    /// The client's user is among them.
    public let mine: Bool
}

/// A position in a room.
public struct Cursor: Equatable, Codable, Sendable {
    /// The last event that you have.
    public var seq: Int { didSet { if seq != oldValue { msgId = nil } } }
    /// The epoch in which you read it, or 0 if unknown.
    public var epoch: Int
    /// Its message ID, if known. Store it too: if the room has lost that event, a subscription fails with `epoch_changed`
    /// instead of skipping the events that reuse its `seq`. Changing `seq` clears it, and equality ignores it.
    public var msgId: String?

    public init(seq: Int, epoch: Int = 0) {
        self.init(seq: seq, epoch: epoch, msgId: nil)
    }

    public init(seq: Int, epoch: Int, msgId: String?) {
        self.seq = seq
        self.epoch = epoch
        self.msgId = msgId
    }

    public static func == (a: Cursor, b: Cursor) -> Bool { a.seq == b.seq && a.epoch == b.epoch }
}

/// One page of a room's history, oldest first.
public struct Page: Sendable {
    public let messages: [Message]
    /// The room's latest event. Subscribe from here to get everything that happens after the page was read.
    public let head: Cursor
    public let hasMore: Bool
    /// For `history`: the first `seq` that the page covers. Pass it as `before` to get the previous page.
    public let firstSeq: Int
    /// For `history`: the last `seq` that the page covers. Pass it as `after` to get the next page.
    public let lastSeq: Int
    /// The events up to this `seq` have expired or, for `history`, are hidden from the user.
    public let expiredSeq: Int

    init(_ page: Wire.Page, room: String) {
        messages = page.events.map { Message($0, room: room) }
        head = page.head
        hasMore = page.hasMore
        firstSeq = page.firstSeq
        lastSeq = page.lastSeq
        expiredSeq = page.cutSeq
    }
}

extension Wire.Page {
    var head: Cursor { Cursor(seq: headSeq, epoch: epoch) }
    /// The `beforeSeq` of the previous folded page, if there is one.
    var previous: Int? { firstSeq > cutSeq &+ 1 ? firstSeq : nil }
}
