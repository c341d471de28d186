package im.starling.internal

import im.starling.Outgoing
import im.starling.SendState
import im.starling.StarlingError
import kotlinx.coroutines.Job
import kotlinx.coroutines.delay
import kotlinx.coroutines.launch
import starling.v1.AckLevel
import starling.v1.Frame
import java.util.TreeSet

/** Rejections that also hold for the earlier attempts of a send. */
private val CERTAIN_CODES = setOf("bad_request", "too_large", "conflict", "exists")

/** A Publish or Create frame in the outbox. Keys sort in send order. */
internal class Send(val key: String, val frame: Frame, val outgoing: Outgoing) : Comparable<Send> {
    val room: String get() = outgoing.message.room
    val bytes = Frame.ADAPTER.encodedSize(frame)

    /** An attempt ended in such a way that it may have taken effect. */
    var maybeApplied = false

    override fun compareTo(other: Send): Int = key.compareTo(other.key)
}

/**
 * Repeats each send, across sessions, until a node commits or rejects it.
 *
 * Sends to one room keep their order. After a retryable failure, the room's queue pauses until all its sends in flight
 * have a response. It then starts again from the first with a higher attempt, by which the node recognizes old ones.
 */
internal class Sender(private val loop: EventLoop, private val onFinished: (Send, SendState) -> Unit) {
    private class Queue(val room: String, var attempt: Int) {
        val waiting = TreeSet<Send>()
        var inFlight = 0

        /** The sends that the node has stored. They wait for a second response, but do not count as in flight. */
        var accepted = 0
        var failures = 0

        /** Not null while the queue is paused. */
        var pauseMs: Long? = null
        var timer: Job? = null
    }

    private val queues = LinkedHashMap<String, Queue>()
    private var session: Session? = null
    private var attempt = 0
    private var inFlight = 0

    fun add(send: Send) {
        queues.getOrPut(send.room) { Queue(send.room, attempt) }.waiting += send
        pump()
    }

    /** Switches to a new session. The previous one has ended, which has returned all its sends to their queues. */
    fun use(next: Session) {
        session = next
        queues.values.forEach(::restart)
        pump()
    }

    /** Sends as much as the session allows. Rooms take turns. */
    private fun pump() {
        val open = session?.takeIf { it.isOpen } ?: return
        while (inFlight < maxOf(1, open.welcome.limits?.in_flight ?: 1)) {
            val queue = queues.values.firstOrNull { it.pauseMs == null && it.waiting.isNotEmpty() } ?: return
            queues.remove(queue.room)
            queues[queue.room] = queue
            transmit(open, queue, queue.waiting.first().also(queue.waiting::remove))
        }
    }

    private fun transmit(session: Session, queue: Queue, send: Send) {
        var accepted = false
        fun release() {
            if (accepted) {
                queue.accepted--
            } else {
                queue.inFlight--
                inFlight--
            }
        }
        queue.inFlight++
        inFlight++
        val frame = Frame(publish = send.frame.publish?.copy(attempt = queue.attempt), create = send.frame.create?.copy(attempt = queue.attempt))
        session.call(
            frame,
            onError = { error ->
                release()
                fail(queue, send, error)
                advance(queue)
            },
            onFrame = { response ->
                release()
                queue.failures = 0
                val ack = response.ack
                accepted = ack?.level == AckLevel.ACK_LEVEL_ACCEPTED
                when {
                    ack == null -> fail(queue, send, errorOf("protocol_error", "the response to a send is not an ack"))
                    accepted -> accept(queue, send)
                    else -> onFinished(send, SendState.Committed(ack.toAck()))
                }
                advance(queue)
            },
        )
    }

    private fun accept(queue: Queue, send: Send) {
        queue.accepted++
        send.outgoing.mutableState.value = SendState.Accepted
    }

    private fun fail(queue: Queue, send: Send, error: StarlingError) {
        if (error.retryable) {
            send.maybeApplied = send.maybeApplied || error.outcomeUnknown
            queue.waiting += send
            queue.pauseMs = maxOf(queue.pauseMs ?: retryDelay(queue.failures++), error.retryAfterMs)
        } else if (send.maybeApplied && !error.outcomeUnknown && error.code !in CERTAIN_CODES) {
            val message = "outcome unknown: an earlier attempt may have succeeded, and the retry failed: ${error.reason}"
            onFinished(send, SendState.Failed(errorOf("unavailable", message, error)))
        } else {
            onFinished(send, SendState.Failed(error))
        }
    }

    private fun advance(queue: Queue) {
        val pauseMs = queue.pauseMs
        if (queue.waiting.isEmpty() && queue.inFlight == 0 && queue.accepted == 0) {
            queues.remove(queue.room)
        } else if (pauseMs != null && queue.inFlight == 0 && queue.timer == null) {
            queue.timer = loop.scope.launch {
                delay(pauseMs)
                restart(queue)
                pump()
            }
        }
        pump()
    }

    private fun restart(queue: Queue) {
        queue.timer?.cancel()
        queue.timer = null
        queue.pauseMs = null
        queue.attempt = ++attempt
    }
}
