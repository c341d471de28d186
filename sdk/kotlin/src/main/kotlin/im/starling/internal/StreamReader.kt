package im.starling.internal

import im.starling.Kind
import im.starling.Message
import im.starling.Room
import im.starling.StarlingError
import im.starling.StreamSnapshot
import im.starling.StreamState
import im.starling.Subscription
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.cancelChildren
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.MutableStateFlow
import kotlinx.coroutines.flow.collectLatest
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.flow.takeWhile
import kotlinx.coroutines.launch
import starling.v1.Delta
import starling.v1.Frame
import starling.v1.ReadStream

/** How long to wait for the final edit after the last delta, before asking for the message. */
private const val EDIT_WAIT_MS = 500L

/** Combines the deltas of one streamed message with the stored events that restart, end or delete it. */
internal class StreamReader private constructor(private val room: Room, private val message: Message) {
    private val current = MutableStateFlow(snapshotOf(message))
    private var text = Utf8Buffer(MAX_STREAM_TEXT_BYTES)
    private var reasoning = Utf8Buffer(MAX_STREAM_REASONING_BYTES)

    /** [current] reflects the room's events up to this `seq`. */
    private var applied = message.seq

    /** Updates [current] until it is cancelled, or fails. */
    private suspend fun run() {
        Subscription(room.client.connection, room.id, null, withSignals = false).start().use { subscription ->
            // The subscription starts at the head, so it may have skipped an edit.
            if (subscription.cursor.seq > applied) refresh()
            coroutineScope {
                launch { subscription.feed.confirmed.collectLatest { if (it != null) readDeltas(it) } }
                subscription.events.collect(::onEvent)
                throw errorOf("closed", "the client was closed")
            }
        }
    }

    private suspend fun readDeltas(follow: Feed.Attachment) {
        var failures = 0
        while (follow.session.isOpen && current.value.state == StreamState.OPEN) {
            val ended = CompletableDeferred<StarlingError?>()
            val request = ReadStream(follow.id, message.seq, current.value.attempt, text.size, reasoning.size)
            val id = follow.session.call(Frame(read_stream = request), { ended.complete(it) }) { frame ->
                val delta = frame.delta
                failures = 0
                if (delta == null || !onDelta(delta) || delta.last) ended.complete(null)
            }
            val error = try {
                ended.await()
            } finally {
                follow.session.unfollow(id)
            }
            if (error?.retryable == false) return refresh() // No deltas are available, but the final edit will still arrive.
            delay(if (error == null) EDIT_WAIT_MS else retryDelay(failures++, error))
            if (error == null) refresh()
        }
    }

    /** Returns false if the delta does not continue the text. */
    private fun onDelta(delta: Delta): Boolean {
        if (current.value.state != StreamState.OPEN || delta.attempt < current.value.attempt) return true
        restartIfNewer(delta.attempt)
        val continued = text.merge(delta.offset, delta.text) && reasoning.merge(delta.reasoning_offset, delta.reasoning)
        current.value = current.value.copy(text = text.from(0), reasoning = reasoning.from(0))
        return continued
    }

    private suspend fun onEvent(event: Message) {
        if (event.seq <= applied) return
        applied = event.seq
        if (event.kind == Kind.EDIT && event.target == message.seq) apply(snapshotOf(event))
        // The deletion of a range may apply to only one user's messages, so ask what it did to this one.
        if ((event.kind == Kind.RECALL || event.kind == Kind.EXPIRE) && message.seq in event.target..maxOf(event.target, event.upto)) refresh()
    }

    private suspend fun refresh() {
        val page = room.fetch(message.seq, message.thread)
        val stored = snapshotOf(page.messages.find { it.seq == message.seq } ?: message.copy(deleted = true))
        if (stored.state == StreamState.OPEN && page.head.seq < applied) return
        applied = maxOf(applied, page.head.seq)
        apply(stored)
    }

    private fun apply(stored: StreamSnapshot) {
        if (current.value.state != StreamState.OPEN) return
        if (stored.state == StreamState.OPEN) restartIfNewer(stored.attempt)
        current.value = if (stored.state == StreamState.OPEN) current.value.copy(data = stored.data) else stored
    }

    private fun restartIfNewer(attempt: Int) {
        if (attempt <= current.value.attempt) return
        text = Utf8Buffer(MAX_STREAM_TEXT_BYTES)
        reasoning = Utf8Buffer(MAX_STREAM_REASONING_BYTES)
        current.value = current.value.copy(attempt = attempt, text = "", reasoning = "")
    }

    /** Returns the stored state of the message, or the state that an edit gives it. */
    private fun snapshotOf(event: Message): StreamSnapshot {
        val stream = event.stream
        val state = if (event.deleted && stream?.state == StreamState.OPEN) StreamState.CANCELLED else stream?.state ?: StreamState.DONE
        return StreamSnapshot(message.seq, state, event.content, stream?.reasoning.orEmpty(), stream?.attempt ?: 0, stream?.data, event.deleted)
    }

    companion object {
        fun read(room: Room, message: Message): Flow<StreamSnapshot> = flow {
            if (message.kind != Kind.MESSAGE || message.seq < 1 || message.room != room.id) {
                val actual = "the ${message.kind} event ${message.seq} of room ${message.room}"
                throw errorOf("bad_request", "cannot read $actual as a stream: expected a committed message of room ${room.id}")
            }
            val reader = StreamReader(room, message)
            if (reader.current.value.state == StreamState.OPEN) {
                coroutineScope {
                    launch(room.client.connection.loop.dispatcher) { reader.run() }
                    reader.current.takeWhile { it.state == StreamState.OPEN }.collect { emit(it) }
                    coroutineContext.cancelChildren()
                }
            }
            emit(reader.current.value)
        }
    }
}
