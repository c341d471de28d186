package im.starling

import im.starling.internal.Connection
import im.starling.internal.Feed
import im.starling.internal.RoomSignals
import im.starling.internal.errorOf
import im.starling.internal.toMessage
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.SharedFlow
import kotlinx.coroutines.flow.StateFlow
import kotlinx.coroutines.flow.asSharedFlow
import kotlinx.coroutines.flow.asStateFlow
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.flow.onEach
import java.io.Closeable
import java.util.concurrent.atomic.AtomicBoolean

/** Who is in a room right now. */
public data class Activity(
    /** Some of the other users who are typing, sorted. */
    val typing: List<String> = emptyList(),
    /** The number of typing users who are not listed. */
    val moreTyping: Int = 0,
    /** The number of subscriptions to the room in the whole cluster. */
    val sessions: Int = 0,
    /** The number of users with a subscription. It is an estimate once a node has more than 256 of them. */
    val users: Int = 0,
)

/** A notice that is not stored and may be lost. */
public sealed interface Ephemeral {
    public val user: String

    /** A message from [Room.sendEphemeral]. */
    public data class Text(override val user: String, val content: String, val timeMs: Long) : Ephemeral

    /** A user has read up to [seq]. [Room.readers] returns the stored positions. */
    public data class ReadReceipt(override val user: String, val seq: Long) : Ephemeral
}

/** A subscription to a room. It survives reconnects and [StarlingClient.suspend], until you [close] it. */
public class Subscription internal constructor(private val connection: Connection, room: String, from: Cursor?, withSignals: Boolean) : Closeable {
    private val signals = RoomSignals(connection)
    internal val feed = Feed(connection, room, from, signals.takeIf { withSignals })
    private val collecting = AtomicBoolean()

    @Volatile
    private var delivered = Cursor(0)

    /** The position of the last event that [events] delivered. Save it, and pass it to [Room.subscribe] after a restart. */
    public val cursor: Cursor get() = delivered.let { Cursor(it.seq, feed.epoch, it.msgId) }

    /**
     * Each event once, in `seq` order. A slow collector loses nothing: it catches up from history. There can be one
     * collector at a time, and the next one continues where the previous one stopped.
     *
     * The flow completes when the subscription or the client is closed. It throws a [StarlingError] if the
     * subscription fails, such as [StarlingError.CursorInvalid].
     */
    public val events: Flow<Message> = flow {
        check(collecting.compareAndSet(false, true)) { "the events of room $room already have a collector: use shareIn, or subscribe again" }
        try {
            while (true) emit(next() ?: break)
        } finally {
            collecting.set(false)
        }
    }.onEach {
        // This runs after emit's check for cancellation, so a cancelled collector skips nothing.
        delivered = Cursor(it.seq, feed.epoch, it.serverId)
    }

    /** The typing users and the number of subscribers. */
    public val activity: StateFlow<Activity> = signals.activity.asStateFlow()

    /** Whether the node lacks the capacity for this room's [activity] and ephemeral messages. */
    public val signalsUnavailable: Boolean get() = feed.signalsUnavailable

    /** Ephemeral messages and live read receipts. A collector that lags by more than 256 misses the oldest. */
    public val ephemeral: SharedFlow<Ephemeral> = signals.ephemeral.asSharedFlow()

    /** Ends the subscription. */
    override fun close() {
        connection.loop.post { feed.onClosed(errorOf("closed", "the subscription to room ${feed.room} was closed")) }
    }

    internal suspend fun start(): Subscription {
        try {
            connection.loop.post(feed::start)
            delivered = feed.started.await()
            return this
        } catch (e: Exception) {
            close()
            throw e
        }
    }

    private suspend fun next(): Message? = try {
        connection.loop.call { feed.next(delivered.seq).toMessage(feed.room) }
    } catch (e: StarlingError.Closed) {
        if (e.code == "closed") null else throw e
    }
}
