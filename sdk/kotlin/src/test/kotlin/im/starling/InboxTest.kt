package im.starling

import kotlinx.coroutines.async
import kotlinx.coroutines.launch
import okio.ByteString.Companion.encodeUtf8
import starling.v1.Answer
import starling.v1.Detail
import starling.v1.Event
import starling.v1.Events
import starling.v1.Followed
import starling.v1.Frame
import starling.v1.Glimpse
import starling.v1.ListUpdate
import kotlin.test.Test
import kotlin.test.assertEquals
import starling.v1.Conversation as WireConversation
import starling.v1.Kind as WireKind
import starling.v1.Page as WirePage

class InboxTest {
    private fun entry(seq: Long, room: String, text: String, version: Long = 0, stale: Boolean = false): Event {
        val conversation = WireConversation(room, last = Glimpse(seq = 1, text = text), version = version, stale = stale)
        return Event(seq, kind = WireKind.KIND_NEWS, detail = Detail(conversation = conversation))
    }

    @Test
    fun `the list takes updates, and events only from a node without live lists`() = clusterTest {
        val client = start()
        var texts = emptyList<String?>()
        test.backgroundScope.launch { client.inbox.observe().collect { list -> texts = list.map { it.last?.text } } }
        var socket = sockets.receive()
        val read = socket.next()
        assertEquals(true, read.history?.derived)
        socket.push(Frame(read.id, page = WirePage(listOf(entry(1, "a", "paged", 11), entry(2, "b", "left", 21)), 2, 1)))
        var follow = socket.next()
        socket.push(Frame(follow.id, followed = Followed(recovered = true, list = true)))
        socket.push(Frame(list_update = ListUpdate(follow.id, listOf(entry(1, "a", "live", 12)), listOf(21))))
        socket.push(Frame(list_update = ListUpdate(follow.id, listOf(entry(1, "a", "", 13, stale = true)))))
        socket.push(Frame(events = Events(follow = follow.id, events = listOf(entry(3, "a", "outdated")))))
        elapse()
        assertEquals(listOf("live"), texts)

        socket.drop()
        socket = sockets.receive()
        follow = socket.next()
        assertEquals(listOf(13L), follow.follow?.list?.known)
        socket.push(Frame(follow.id, followed = Followed(recovered = true)))
        socket.push(Frame(events = Events(follow = follow.id, events = listOf(entry(4, "a", "stored")))))
        elapse()
        assertEquals(listOf("stored"), texts)
    }

    @Test
    fun `read receipts that exceed a frame come in pages`() = clusterTest {
        val room = start().room("team")
        val readers = test.async { room.readers() }
        val socket = sockets.receive()
        socket.reject(socket.next(), "too_large")
        for ((after, users) in listOf("" to 1..250, "u250" to 251..260)) {
            val request = socket.next()
            assertEquals(listOf("team", "250", after), request.query?.args)
            val json = users.map { """{"user":"u$it","read_seq":1,"delivered_seq":1}""" }.toString()
            socket.push(Frame(request.id, answer = Answer(json = json.encodeUtf8())))
        }
        assertEquals(260, readers.await().size)
    }
}
