package im.starling.internal

import com.squareup.wire.WireEnum
import im.starling.Access
import im.starling.Ack
import im.starling.AckLevel
import im.starling.Conversation
import im.starling.Cursor
import im.starling.Draft
import im.starling.FileInfo
import im.starling.Forward
import im.starling.Kind
import im.starling.Mentions
import im.starling.Message
import im.starling.MessagePreview
import im.starling.NotifyLevel
import im.starling.Page
import im.starling.Reaction
import im.starling.Role
import im.starling.StreamInfo
import im.starling.StreamState
import im.starling.Summary
import im.starling.ThreadState
import kotlinx.serialization.json.JsonObject
import starling.v1.Detail
import starling.v1.Event
import starling.v1.Fold
import starling.v1.Glimpse
import starling.v1.Publish
import java.util.UUID
import starling.v1.Ack as WireAck
import starling.v1.AckLevel as WireAckLevel
import starling.v1.Conversation as WireConversation
import starling.v1.Forward as WireForward
import starling.v1.Kind as WireKind
import starling.v1.Mentions as WireMentions
import starling.v1.Page as WirePage
import starling.v1.Role as WireRole
import starling.v1.StreamInfo as WireStreamInfo
import starling.v1.ThreadState as WireThreadState

private val NO_DETAIL = Detail()

internal fun newId(): String = UUID.randomUUID().toString()

/** Returns the SDK's entry for a value of the schema, or UNKNOWN. */
internal fun <T> List<T>.of(value: WireEnum): T = getOrElse(value.value) { first() }

private fun WireRole.toRole(): Role? = Role.entries.of(this).takeIf { it != Role.UNKNOWN }

private fun Role?.toWire(): WireRole = WireRole.entries[this?.ordinal ?: 0]

internal fun Event.toMessage(room: String): Message {
    val d = detail ?: NO_DETAIL
    return Message(
        room = room,
        seq = seq,
        user = user,
        kind = Kind.entries.of(kind),
        content = content,
        type = type,
        timeMs = ts_ms,
        id = client_msg_id,
        serverId = msg_id,
        deleted = removed.size > 0 || (fold != null && (fold.gone || fold.recalled_by != 0L)),
        uncounted = uncounted,
        target = d.target_seq,
        upto = d.upto_seq,
        replyTo = d.reply_to,
        thread = d.thread,
        mentions = d.mentions?.let { Mentions(it.users, it.everyone.toRole(), it.here) },
        silent = d.silent,
        ttlSeconds = d.ttl_s,
        subject = d.subject,
        role = d.role.toRole(),
        untilMs = d.until_ms,
        key = d.key,
        undo = d.undo,
        metadata = parseOrNull<JsonObject>(d.metadata),
        attachments = parseOrNull<List<FileInfo>>(d.attachments).orEmpty(),
        forward = d.forward?.let { Forward(it.room, it.seq, it.user, it.ts_ms) },
        stream = d.stream?.toStreamInfo(),
        summary = fold?.toSummary(streamed = d.stream != null),
        conversation = d.conversation?.toConversation(),
        alsoInRoom = d.also_in_room,
        threadState = d.thread_state?.toThreadState(),
        users = d.users,
    )
}

private fun WireStreamInfo.toStreamInfo() =
    StreamInfo(StreamState.entries.of(state), attempt, reasoning, parseOrNull<JsonObject>(data_), input_tokens, output_tokens)

private fun Fold.toSummary(streamed: Boolean) = Summary(
    edits = if (streamed) 0 else versions,
    editedMs = if (streamed) 0 else edited_ms,
    pinned = pinned_by != 0L,
    reactions = reactions.map { Reaction(it.key, it.count, it.mine) },
    replies = replies,
    lastReply = last_reply,
    repliers = repliers,
    rootUnavailable = root_unavailable,
)

internal fun WireConversation.toConversation() = Conversation(
    room = room,
    role = role.toRole(),
    access = Access.entries.of(access),
    title = title,
    picture = picture,
    headSeq = head_seq,
    last = last?.toPreview(),
    unread = unread_messages,
    mentions = mentions,
    readSeq = read_seq,
    deliveredSeq = delivered_seq,
    markedUnread = unread,
    pinned = pinned,
    archived = archived,
    mutedUntilMs = muted_until_ms,
    notify = NotifyLevel.entries.find { it.name.lowercase() == notify },
    hidden = hidden.windowed(2, 2) { (first, last) -> first..last },
    deleted = deleted,
    unreadReplies = unread_replies,
    unreadThreads = unread_threads,
)

private fun Glimpse.toPreview() = MessagePreview(seq, user, type, preview.ifEmpty { text }, ts_ms)

internal fun WireThreadState.toThreadState() = ThreadState(
    room = room,
    thread = thread,
    following = following,
    unread = unread_replies,
    readSeq = read_seq,
    lastSeq = last_seq,
    lastMs = last_ms,
    root = root?.toPreview(),
    lastReply = last_reply?.toPreview(),
    replies = replies,
    roomUnreadReplies = room_unread_replies,
    roomUnreadThreads = room_unread_threads,
)

internal fun WirePage.toPage(room: String) = Page(events.map { it.toMessage(room) }, Cursor(head_seq, epoch), has_more, first_seq, last_seq, cut_seq)

internal fun WireAck.toAck(): Ack {
    val known = AckLevel.entries.of(level).takeIf { it != AckLevel.UNKNOWN }
    return Ack(seq, epoch, msg_id, ts_ms, known ?: AckLevel.COMMITTED, duplicate)
}

internal fun Draft.toPublish(room: String, conversation: WireConversation? = null, stream: WireStreamInfo? = null) = Publish(
    room = room,
    client_msg_id = id ?: newId(),
    kind = WireKind.entries[kind.ordinal],
    type = type,
    content = content,
    ack = WireAckLevel.entries[level.ordinal],
    detail = Detail(
        target_seq = target,
        upto_seq = upto,
        reply_to = replyTo,
        thread = thread,
        subject = subject,
        role = role.toWire(),
        until_ms = untilMs,
        key = key,
        undo = undo,
        // Only in an edit does an empty value mean something: it clears the mentions.
        mentions = mentions?.takeIf { kind == Kind.EDIT || it != Mentions() }?.let { WireMentions(it.users, it.everyone.toWire(), it.here) },
        silent = silent,
        ttl_s = ttlSeconds,
        conversation = conversation,
        stream = stream,
        metadata = metadata?.toString().orEmpty(),
        attachments = if (attachments.isEmpty()) "" else json.encodeToString(attachments),
        forward = forward?.let { WireForward(it.room, it.seq, it.user, it.timeMs) },
    ),
)
