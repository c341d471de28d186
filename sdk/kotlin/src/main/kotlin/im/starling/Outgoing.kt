package im.starling

import kotlinx.coroutines.flow.MutableStateFlow
import kotlinx.coroutines.flow.StateFlow
import kotlinx.coroutines.flow.asStateFlow
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.flow.mapNotNull
import kotlinx.serialization.json.JsonObject

/** An event for [Room.publish]. Set only the fields that its kind uses. They have the same meaning as in [Message]. */
public data class Draft(
    val kind: Kind = Kind.MESSAGE,
    val content: String = "",
    val type: String = "",
    /** The idempotency key: sends with the same ID create one event. The default is a random UUID. */
    val id: String? = null,
    /** With [AckLevel.ACCEPTED], a node that cannot reach the room stores the send and commits it later. */
    val level: AckLevel = AckLevel.COMMITTED,
    val target: Long = 0,
    val upto: Long = 0,
    val replyTo: Long = 0,
    val thread: Long = 0,
    val mentions: Mentions? = null,
    val silent: Boolean = false,
    val ttlSeconds: Int = 0,
    val subject: String = "",
    val role: Role? = null,
    val untilMs: Long = 0,
    val key: String = "",
    val undo: Boolean = false,
    val metadata: JsonObject? = null,
    val attachments: List<FileInfo> = emptyList(),
    val forward: Forward? = null,
)

/** The acknowledgement of a committed send. [duplicate] means that an earlier attempt with the same ID created the event. */
public data class Ack(val seq: Long, val epoch: Long, val serverId: String, val timeMs: Long, val level: AckLevel, val duplicate: Boolean)

/** The progress of an [Outgoing] send. */
public sealed interface SendState {
    /** No node has acknowledged the send yet. */
    public data object Pending : SendState

    /** With [AckLevel.ACCEPTED]: the node has stored the send, and commits it when it can reach the room. */
    public data object Accepted : SendState

    /** The event is in the room. */
    public data class Committed(val ack: Ack) : SendState

    /**
     * The client has given up. A send that is unfinished when the client closes, for any reason, fails with
     * [StarlingError.Closed]. The [Storage] still has that send for the next client.
     */
    public data class Failed(val error: StarlingError) : SendState
}

/**
 * A send in the outbox. The client retries it across reconnects, in order within its room, and it takes effect once.
 * Every failure, including invalid input and a full outbox, is reported through [state] and [await].
 *
 * @property message The event as it will appear, without a `seq`, so that you can display it at once.
 */
public class Outgoing internal constructor(public val message: Message) {
    internal val mutableState = MutableStateFlow<SendState>(SendState.Pending)

    /** The idempotency key. */
    public val id: String get() = message.id
    public val state: StateFlow<SendState> = mutableState.asStateFlow()

    /** Waits until the event is committed, or throws a [StarlingError]. Cancelling the wait does not cancel the send. */
    public suspend fun await(): Ack = state.mapNotNull {
        if (it is SendState.Failed) throw it.error
        (it as? SendState.Committed)?.ack
    }.first()
}
