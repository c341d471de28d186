package im.starling

import kotlinx.serialization.json.JsonObject

/**
 * One event of a room: a message or, depending on [kind], an edit, a reaction or a membership change. Fields that the
 * kind does not use are 0, empty or null. Times are Unix milliseconds.
 */
public data class Message(
    val room: String,
    /** The position in the room: 1, 2, 3 and so on. It is 0 in [Outgoing.message]. */
    val seq: Long,
    val user: String,
    val kind: Kind = Kind.MESSAGE,
    val content: String = "",
    /** The content type, which the application defines. */
    val type: String = "",
    val timeMs: Long = 0,
    /** The ID that the sender chose. For the user's own messages, it equals [Outgoing.id]. */
    val id: String = "",
    /** The ID that the server assigned. These IDs sort by time. */
    val serverId: String = "",
    /** The content was deleted or has expired. */
    val deleted: Boolean = false,
    /** The number of events up to this one that do not count as messages. */
    val uncounted: Long = 0,
    /** The `seq` of the message that this event changes. */
    val target: Long = 0,
    /** The last `seq`, if the event changes a range of messages. */
    val upto: Long = 0,
    val replyTo: Long = 0,
    /** The `seq` of the thread's root message. */
    val thread: Long = 0,
    val mentions: Mentions? = null,
    /** The message should cause no notification. */
    val silent: Boolean = false,
    val ttlSeconds: Int = 0,
    /** The user that the event is about, such as the invited or banned user. */
    val subject: String = "",
    /** The role that [subject] gets. */
    val role: Role? = null,
    /** When a mute ends, or when a scheduled message is sent. */
    val untilMs: Long = 0,
    /** The reaction, or the name of the setting. */
    val key: String = "",
    /** The event removes a reaction, a pin or a ban. */
    val undo: Boolean = false,
    /** The application's own data. Other users write it, so check its values. */
    val metadata: JsonObject? = null,
    val attachments: List<FileInfo> = emptyList(),
    val forward: Forward? = null,
    /** Set in a streamed message and in the edits that restart or end it. See [Room.readStream]. */
    val stream: StreamInfo? = null,
    /** The message's current state. Only [Room.history] and search results set it. */
    val summary: Summary? = null,
    /** For inbox events: the current state of the conversation. */
    val conversation: Conversation? = null,
    /** The thread reply is also a message of the room's timeline. */
    val alsoInRoom: Boolean = false,
    /** For inbox events: the current state of the thread. */
    val threadState: ThreadState? = null,
    /** In a join: all users whom a backend has added together. The first is [user]. */
    val users: List<String> = emptyList(),
) {
    @Deprecated("For programs that were compiled against 0.2.0.", level = DeprecationLevel.HIDDEN)
    public constructor(
        room: String,
        seq: Long,
        user: String,
        kind: Kind = Kind.MESSAGE,
        content: String = "",
        type: String = "",
        timeMs: Long = 0,
        id: String = "",
        serverId: String = "",
        deleted: Boolean = false,
        uncounted: Long = 0,
        target: Long = 0,
        upto: Long = 0,
        replyTo: Long = 0,
        thread: Long = 0,
        mentions: Mentions? = null,
        silent: Boolean = false,
        ttlSeconds: Int = 0,
        subject: String = "",
        role: Role? = null,
        untilMs: Long = 0,
        key: String = "",
        undo: Boolean = false,
        metadata: JsonObject? = null,
        attachments: List<FileInfo> = emptyList(),
        forward: Forward? = null,
        stream: StreamInfo? = null,
        summary: Summary? = null,
        conversation: Conversation? = null,
    ) : this(
        room,
        seq,
        user,
        kind,
        content,
        type,
        timeMs,
        id,
        serverId,
        deleted,
        uncounted,
        target,
        upto,
        replyTo,
        thread,
        mentions,
        silent,
        ttlSeconds,
        subject,
        role,
        untilMs,
        key,
        undo,
        metadata,
        attachments,
        forward,
        stream,
        summary,
        conversation,
        false,
    )

    @Deprecated("For programs that were compiled against 0.2.0.", level = DeprecationLevel.HIDDEN)
    public fun copy(
        room: String = this.room,
        seq: Long = this.seq,
        user: String = this.user,
        kind: Kind = this.kind,
        content: String = this.content,
        type: String = this.type,
        timeMs: Long = this.timeMs,
        id: String = this.id,
        serverId: String = this.serverId,
        deleted: Boolean = this.deleted,
        uncounted: Long = this.uncounted,
        target: Long = this.target,
        upto: Long = this.upto,
        replyTo: Long = this.replyTo,
        thread: Long = this.thread,
        mentions: Mentions? = this.mentions,
        silent: Boolean = this.silent,
        ttlSeconds: Int = this.ttlSeconds,
        subject: String = this.subject,
        role: Role? = this.role,
        untilMs: Long = this.untilMs,
        key: String = this.key,
        undo: Boolean = this.undo,
        metadata: JsonObject? = this.metadata,
        attachments: List<FileInfo> = this.attachments,
        forward: Forward? = this.forward,
        stream: StreamInfo? = this.stream,
        summary: Summary? = this.summary,
        conversation: Conversation? = this.conversation,
    ): Message = copy(
        room,
        seq,
        user,
        kind,
        content,
        type,
        timeMs,
        id,
        serverId,
        deleted,
        uncounted,
        target,
        upto,
        replyTo,
        thread,
        mentions,
        silent,
        ttlSeconds,
        subject,
        role,
        untilMs,
        key,
        undo,
        metadata,
        attachments,
        forward,
        stream,
        summary,
        conversation,
        alsoInRoom,
    )
}

/** The users that a message mentions. Nodes never parse mentions from the text. */
public data class Mentions(
    val users: List<String> = emptyList(),
    /** Mentions all members with this role or a higher one. */
    val everyone: Role? = null,
    /** The mention is meant for users who are online. It still counts for all members. */
    val here: Boolean = false,
)

/** The original of a forwarded message. In a received message, [room] and [seq] are set only if all users may read that room. */
public data class Forward(val room: String, val seq: Long, val user: String = "", val timeMs: Long = 0)

/** The stored state of a streamed message. */
public data class StreamInfo(
    val state: StreamState,
    /** Counts restarts from 0. */
    val attempt: Int = 0,
    /** A model's reasoning. It is stored only at the end. */
    val reasoning: String = "",
    /** A bot's sources, tool calls and error. */
    val data: JsonObject? = null,
    val inputTokens: Int = 0,
    val outputTokens: Int = 0,
)

/** What later events did to a message: its edits, reactions, pin and thread. */
public data class Summary(
    /** The number of edits. The edits that write a streamed message do not count. */
    val edits: Int = 0,
    val editedMs: Long = 0,
    val pinned: Boolean = false,
    val reactions: List<Reaction> = emptyList(),
    /** The number of messages in the message's thread. */
    val replies: Int = 0,
    val lastReply: Long = 0,
    /** Some of the users who wrote in the thread. */
    val repliers: List<String> = emptyList(),
    /** The message is in a thread whose root is hidden from the user. */
    val rootUnavailable: Boolean = false,
) {
    @Deprecated("For programs that were compiled against 0.2.0.", level = DeprecationLevel.HIDDEN)
    public constructor(
        edits: Int = 0,
        editedMs: Long = 0,
        pinned: Boolean = false,
        reactions: List<Reaction> = emptyList(),
        replies: Int = 0,
        lastReply: Long = 0,
        repliers: List<String> = emptyList(),
    ) : this(edits, editedMs, pinned, reactions, replies, lastReply, repliers, false)

    @Deprecated("For programs that were compiled against 0.2.0.", level = DeprecationLevel.HIDDEN)
    public fun copy(
        edits: Int = this.edits,
        editedMs: Long = this.editedMs,
        pinned: Boolean = this.pinned,
        reactions: List<Reaction> = this.reactions,
        replies: Int = this.replies,
        lastReply: Long = this.lastReply,
        repliers: List<String> = this.repliers,
    ): Summary = Summary(edits, editedMs, pinned, reactions, replies, lastReply, repliers, rootUnavailable)
}

/** The number of users who added one reaction. [mine] is true if the client's user is among them. */
public data class Reaction(val key: String, val count: Int, val mine: Boolean)

/** A position in a room: the `seq` of the last event that you have, and the epoch in which you read it, or 0 if unknown. */
public data class Cursor(val seq: Long, val epoch: Long = 0) {
    /**
     * The message ID of the event at [seq], or "" if unknown. Store it too: if the room has lost that event, a subscription
     * fails with `epoch_changed` instead of skipping the events that reuse its `seq`. [equals] and [copy] ignore it.
     */
    public var msgId: String = ""
        private set

    public constructor(seq: Long, epoch: Long, msgId: String) : this(seq, epoch) {
        this.msgId = msgId
    }
}

/** One page of a room's history, oldest first. */
public data class Page(
    val messages: List<Message>,
    /** The room's latest event. Subscribe from here to get everything that happens after the page was read. */
    val head: Cursor,
    val hasMore: Boolean,
    /** For [Room.history]: the first `seq` that the page covers. Pass it as `before` to get the previous page. */
    val firstSeq: Long,
    /** For [Room.history]: the last `seq` that the page covers. Pass it as `after` to get the next page. */
    val lastSeq: Long,
    /** The events up to this `seq` have expired or, for [Room.history], are hidden from the user. */
    val expiredSeq: Long,
)
