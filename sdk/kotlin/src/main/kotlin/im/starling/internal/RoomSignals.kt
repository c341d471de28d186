package im.starling.internal

import im.starling.Activity
import im.starling.Ephemeral
import kotlinx.coroutines.Job
import kotlinx.coroutines.channels.BufferOverflow
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.MutableSharedFlow
import kotlinx.coroutines.flow.MutableStateFlow
import kotlinx.coroutines.launch
import starling.v1.Frame
import starling.v1.Signal
import starling.v1.Signals

/** Nodes repeat the typing users every 4 s, so a list this old is stale. */
private const val TYPING_EXPIRES_MS = 10_000L
private const val TYPING_INTERVAL_MS = 3000L

/** The signals that one subscription receives. */
internal class RoomSignals(private val connection: Connection) {
    val activity = MutableStateFlow(Activity())
    val ephemeral = MutableSharedFlow<Ephemeral>(0, MAX_BUFFERED_EPHEMERAL, BufferOverflow.DROP_OLDEST)
    private var edition = 0L
    private var expiry: Job? = null

    fun receive(signals: Signals) {
        if (signals.edition < edition) return
        edition = signals.edition
        for (line in signals.live) {
            if (line.content.isNotEmpty()) ephemeral.tryEmit(Ephemeral.Text(line.user, line.content, line.ts_ms))
            if (line.read_seq != 0L) ephemeral.tryEmit(Ephemeral.ReadReceipt(line.user, line.read_seq))
        }
        val typing = signals.typing.filter { it != connection.identity?.second }.sorted()
        activity.value = Activity(typing, signals.others, signals.sessions, signals.users)
        expiry?.cancel()
        if (signals.typing.isEmpty()) return
        expiry = connection.loop.scope.launch {
            delay(TYPING_EXPIRES_MS)
            activity.value = activity.value.copy(typing = emptyList(), moreTyping = 0)
        }
    }

    fun reset() {
        edition = 0
        expiry?.cancel()
        activity.value = Activity()
    }
}

/** Sends signals, which are best-effort. Call its methods from any thread. */
internal class SignalSender(private val connection: Connection) {
    /** The rooms that got a typing signal within the interval. */
    private val typing = HashMap<String, Job>()

    fun setTyping(room: String, isTyping: Boolean) = connection.loop.post {
        if (!isTyping) {
            typing.remove(room)?.cancel()
            transmit(Signal(room = room))
        } else if (room !in typing && transmit(Signal(room = room, typing = true))) {
            typing[room] = connection.loop.scope.launch {
                delay(TYPING_INTERVAL_MS)
                typing.remove(room)
            }
        }
    }

    fun send(signal: Signal) = connection.loop.post { transmit(signal) }

    private fun transmit(signal: Signal): Boolean {
        val frame = Frame(signal = signal)
        val session = connection.session?.takeIf { it.unsentBytes < MAX_UNSENT_BYTES_FOR_SIGNALS && oversized(frame) == null }
        session?.send(frame)
        return session != null
    }
}
