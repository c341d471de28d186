package im.starling.internal

import im.starling.StarlingError
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.launch
import kotlinx.coroutines.yield
import okhttp3.HttpUrl
import okio.Buffer
import starling.v1.AckLevel
import starling.v1.Frame
import starling.v1.Goaway
import starling.v1.Unfollow
import starling.v1.UserState
import starling.v1.Welcome
import kotlin.random.Random

internal fun Goaway.randomDelayMs(): Long = after_min_ms + Random.nextLong(maxOf(0, after_max_ms - after_min_ms) + 1L)

/** Matches requests with responses on one connection. It does not reconnect. */
internal class Session(scope: CoroutineScope, val origin: HttpUrl, private val socket: Socket) {
    private class Handler(val onFrame: (Frame) -> Unit, val onError: (StarlingError) -> Unit)

    private val handlers = LinkedHashMap<Long, Handler>()
    private val unread = Buffer()
    private var lastId = 0L

    /** Set once the node has accepted the client. */
    lateinit var welcome: Welcome
    var onPresence: (List<UserState>) -> Unit = {}

    /** Completes with the reason that the session ended. */
    val ended = CompletableDeferred<StarlingError>()
    val goaway = CompletableDeferred<Goaway>()
    val expiring = Channel<Unit>(Channel.CONFLATED)

    /** Asks for a search for the nearest node, after this many milliseconds. */
    val searchRequests = Channel<Long>(Channel.CONFLATED)
    var messagesReceived = 0L
        private set
    val isOpen: Boolean get() = !ended.isCompleted
    val isMidFrame: Boolean get() = !unread.exhausted()
    val unsentBytes: Long get() = socket.unsentBytes

    init {
        val reader = scope.launch {
            try {
                for (message in socket.incoming) {
                    messagesReceived++
                    for (frame in decodeFrames(unread.write(message))) if (isOpen) dispatch(frame)
                    yield() // A busy connection must not starve the loop's other tasks.
                }
            } catch (e: StarlingError) {
                close(e)
            }
        }
        reader.invokeOnCompletion { if (isOpen) socket.close(graceful = false) }
    }

    /** Sends a frame that has no response. */
    fun send(frame: Frame) {
        if (isOpen) socket.send(encodeFrame(frame.copy(id = ++lastId)))
    }

    /**
     * Sends a request on an open session and returns its ID. [onFrame] gets each response, and the pushes of a
     * subscription. [onError] ends the request, also when the session ends. Neither runs before this returns.
     */
    fun call(request: Frame, onError: (StarlingError) -> Unit, onFrame: (Frame) -> Unit): Long {
        check(isOpen) { "the session has ended" }
        send(request)
        handlers[lastId] = Handler(onFrame, onError)
        return lastId
    }

    /** Sends a request, and returns the part of the response that [select] picks. */
    suspend fun <T : Any> request(request: Frame, select: (Frame) -> T?): T {
        oversized(request)?.let { throw it }
        if (!isOpen) throw lost(ended.await())
        // Pings and new tokens keep the session open, so a backlog must not block them.
        val essential = request.ping != null || request.refresh != null
        if (!essential && unsentBytes > MAX_UNSENT_BYTES) throw unavailable("the send buffer is full ($unsentBytes bytes)")
        val response = CompletableDeferred<Frame>()
        val id = call(request, { response.completeExceptionally(it) }, { response.complete(it) })
        try {
            return select(response.await()) ?: throw errorOf("protocol_error", "the node sent a response of the wrong type")
        } finally {
            handlers.remove(id)
        }
    }

    /** Ends a subscription, or the read of a streamed message. */
    fun unfollow(id: Long) {
        if (handlers.remove(id) != null) send(Frame(unfollow = Unfollow(id)))
    }

    /** Ends the session. Open requests fail with `unavailable`, because their outcome is unknown. */
    fun close(reason: StarlingError, graceful: Boolean = false) {
        if (!ended.complete(reason)) return
        socket.close(graceful)
        val open = handlers.values.toList()
        handlers.clear()
        val error = lost(reason)
        for (handler in open) handler.onError(error)
    }

    private fun lost(reason: StarlingError) = unavailable("connection lost: ${reason.reason}", reason)

    private fun dispatch(frame: Frame) {
        val subscription = frame.events?.follow ?: frame.signals?.follow ?: frame.list_update?.follow
        when {
            frame.error != null && frame.id == 0L -> close(frame.error.toError())
            frame.error != null -> handlers.remove(frame.id)?.onError?.invoke(frame.error.toError())
            frame.goaway != null && frame.goaway.search -> searchRequests.trySend(frame.goaway.randomDelayMs())
            frame.goaway != null -> goaway.complete(frame.goaway)
            frame.expiring != null -> expiring.trySend(Unit)
            subscription == 0L -> onPresence(frame.signals?.states.orEmpty())
            subscription != null -> handlers[subscription]?.onFrame?.invoke(frame)
            else -> (if (hasSequel(frame)) handlers[frame.id] else handlers.remove(frame.id))?.onFrame?.invoke(frame)
        }
    }

    private fun hasSequel(frame: Frame): Boolean = frame.followed != null || frame.ack?.level == AckLevel.ACK_LEVEL_ACCEPTED || frame.delta?.last == false
}
