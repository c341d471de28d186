package im.starling

import im.starling.internal.MAX_OUTBOX_SENDS
import kotlinx.coroutines.launch
import org.junit.jupiter.api.io.TempDir
import starling.v1.Ack
import starling.v1.Error
import starling.v1.Frame
import java.io.File
import java.io.IOException
import kotlin.test.Test
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertIs
import kotlin.test.assertNull
import kotlin.test.assertTrue
import starling.v1.AckLevel as WireAckLevel
import starling.v1.StreamState as WireStreamState

class OutboxTest {
    @TempDir
    lateinit var folder: File

    private fun storedFiles() = folder.walk().filter { it.isFile }.toList()

    @Test
    fun `a retry waits for the later sends and the given time, and keeps order and IDs`() = clusterTest {
        val room = start().room("r")
        val sends = listOf("one", "two").map { room.send(it) }
        val node = sockets.receive()
        val first = List(2) { node.next() }
        node.reject(first[0], "rate_limited", retryable = true, afterMs = 500)
        elapse(2000)
        assertNull(node.requests.tryReceive().getOrNull())
        node.reject(first[1], "out_of_order", retryable = true)
        elapse(499)
        assertNull(node.requests.tryReceive().getOrNull())
        val second = List(2) { node.next().publish!! }
        assertEquals(sends.map { it.id }, second.map { it.client_msg_id })
        assertTrue(second.all { it.attempt > first[0].publish!!.attempt })
    }

    @Test
    fun `rooms share the session's limit of sends in flight`() = clusterTest {
        val client = start()
        repeat(10) { client.room("busy").send("$it") }
        client.room("quiet").send("hello")
        val node = sockets.receive()
        val inFlight = List(4) { node.next() }
        elapse()
        assertNull(node.requests.tryReceive().getOrNull())
        inFlight.take(2).forEach { node.ack(it, 1) }
        assertEquals(setOf("busy", "quiet"), List(2) { node.next().publish?.room }.toSet())
    }

    @Test
    fun `an accepted send is repeated first in the next session`() = clusterTest {
        val room = start().room("r")
        val accepted = room.publish(Draft(content = "one", level = AckLevel.ACCEPTED))
        room.send("two")
        val node = sockets.receive()
        node.push(Frame(node.next().id, ack = Ack(level = WireAckLevel.ACK_LEVEL_ACCEPTED)))
        elapse()
        assertEquals(SendState.Accepted, accepted.state.value)
        node.drop()
        val next = sockets.receive()
        val repeated = List(2) { next.next() }
        assertEquals(listOf("one", "two"), repeated.map { it.publish?.content })
        next.ack(repeated[0], 7)
        assertEquals(7, accepted.await().seq)
    }

    @Test
    fun `a rejection after a lost attempt has an unknown outcome`() = clusterTest {
        val send = start().room("r").send("one")
        sockets.receive().apply { next() }.drop()
        sockets.receive().apply { reject(next(), "forbidden") }
        val error = assertFailsWith<StarlingError.Unavailable> { send.await() }
        assertTrue(error.outcomeUnknown)
        assertIs<StarlingError.Forbidden>(error.cause)
    }

    @Test
    fun `an oversized send, a full outbox and a closed client fail at once`() = clusterTest {
        val client = start()
        val room = client.room("r")
        client.suspend()
        assertEquals("too_large", assertIs<SendState.Failed>(room.send("x".repeat(70_000)).state.value).error.code)
        repeat(MAX_OUTBOX_SENDS) { room.send("x") }
        assertEquals(MAX_OUTBOX_SENDS, client.outbox.value.size)
        assertEquals("too_many", assertIs<SendState.Failed>(room.send("x").state.value).error.code)
        client.close()
        elapse()
        assertFailsWith<StarlingError.Closed> { room.send("x").await() }
    }

    @Test
    fun `only the same user restores stored sends, in order and without damaged ones`() = clusterTest {
        unreachable = setOf("a", "b")
        val first = start(FileStorage(folder), "alice")
        val ids = List(3) { first.room("r").send("$it").id }
        first.close()
        first.flush()
        storedFiles().min().writeText("damaged")
        assertEquals(emptyList(), start(FileStorage(folder), "bob").also { it.suspend() }.outbox.value)

        unreachable = emptySet()
        val second = start(FileStorage(folder))
        assertEquals(ids.drop(1), second.outbox.value.map { it.id })
        val node = sockets.receive()
        repeat(2) { node.ack(node.next(), it + 1L) }
        elapse()
        assertEquals(emptyList(), second.outbox.value)
        assertEquals(emptyList(), storedFiles())
    }

    @Test
    fun `a failing storage is reported, and the send still goes out`() = clusterTest {
        val client = start(FileStorage(File(folder, "file").apply { writeText("not a folder") }))
        val send = client.room("r").send("one")
        val error = assertFailsWith<StarlingError.Other> { client.flush() }
        assertEquals("storage", error.code)
        assertIs<IOException>(error.cause)
        sockets.receive().apply { ack(next(), 1) }
        assertEquals(1, send.await().seq)
        client.flush()
    }

    @Test
    fun `a fatal error fails sends as closed, with an unknown outcome for those in flight`() = clusterTest {
        val room = start(FileStorage(folder)).room("r")
        val sends = List(5) { room.send("$it") }
        val node = sockets.receive()
        repeat(4) { node.next() }
        node.push(Frame(error = Error("forbidden", "no")))
        val errors = sends.map { send -> assertFailsWith<StarlingError.Closed> { send.await() } }
        assertEquals(listOf(true, true, true, true, false), errors.map { it.outcomeUnknown })
        assertIs<StarlingError.Forbidden>(errors[0].cause)
        room.client.flush()

        val restored = start(FileStorage(folder)).outbox.value
        assertEquals(sends.map { it.id }, restored.map { it.id })
        sockets.receive().apply { reject(next(), "forbidden") }
        assertTrue(assertFailsWith<StarlingError.Unavailable> { restored[0].await() }.outcomeUnknown)
    }

    @Test
    fun `the opening of a stream is not stored, and cancelling it ends the message`() = clusterTest {
        val client = start(FileStorage(folder))
        val opening = test.launch { client.room("r").openStream() }
        val node = sockets.receive()
        val request = node.next()
        client.flush()
        assertEquals(emptyList(), storedFiles())
        opening.cancel()
        elapse()
        node.ack(request, 7)
        elapse()
        val end = node.requests.tryReceive().getOrThrow()
        assertEquals(WireStreamState.STREAM_STATE_CANCELLED, end.publish?.detail?.stream?.state)
        node.ack(end, 8)
        elapse()
    }
}
