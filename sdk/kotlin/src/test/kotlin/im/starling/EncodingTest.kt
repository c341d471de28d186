package im.starling

import com.squareup.wire.WireEnum
import im.starling.internal.Utf8Buffer
import im.starling.internal.cache.changesAccess
import im.starling.internal.checkUserId
import im.starling.internal.closeError
import im.starling.internal.decodeFrames
import im.starling.internal.encodeFrame
import im.starling.internal.parseOrigin
import im.starling.internal.toMessage
import im.starling.internal.utf16Index
import okhttp3.OkHttpClient
import okio.Buffer
import okio.ByteString.Companion.decodeHex
import starling.v1.Detail
import starling.v1.Event
import starling.v1.Frame
import starling.v1.Ping
import kotlin.test.Test
import kotlin.test.assertContains
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertFalse
import kotlin.test.assertIs
import kotlin.test.assertNull
import kotlin.test.assertTrue

class EncodingTest {
    @Test
    fun `the enums match the schema`() {
        fun <W> check(prefix: String, wire: List<W>, own: List<Enum<*>>) where W : Enum<W>, W : WireEnum {
            assertEquals(wire.indices.toList(), wire.map { it.value })
            assertEquals(wire.drop(1).map { it.name }, own.drop(1).map { prefix + it.name })
        }
        check("KIND_", starling.v1.Kind.entries, Kind.entries)
        check("ROLE_", starling.v1.Role.entries, Role.entries)
        check("ACCESS_", starling.v1.Access.entries, Access.entries)
        check("ACK_LEVEL_", starling.v1.AckLevel.entries, AckLevel.entries)
        check("STREAM_STATE_", starling.v1.StreamState.entries, StreamState.entries)
        check("STATE_", starling.v1.State.entries, PresenceState.entries)
    }

    @Test
    fun `a join names all its users`() {
        val users = listOf("ann", "ben")
        val join = Event(kind = starling.v1.Kind.KIND_JOIN, user = "ann", detail = Detail(users = users))
        assertEquals(users, join.toMessage("r").users)
        assertTrue(join.changesAccess("ben"))
        assertFalse(join.changesAccess("cid"))
    }

    @Test
    fun `a message can hold several frames`() {
        val frame = Frame(id = 1, ping = Ping())
        assertEquals("0100000000050801aa0100", encodeFrame(frame).hex())
        assertEquals(listOf(frame, frame), decodeFrames(Buffer().write(encodeFrame(frame)).write(encodeFrame(frame))))
    }

    @Test
    fun `a frame can be split anywhere`() {
        val frame = Frame(id = 1, ping = Ping())
        val buffer = Buffer()
        assertEquals(listOf(frame), encodeFrame(frame).toByteArray().flatMap { decodeFrames(buffer.writeByte(it.toInt())) })
    }

    @Test
    fun `invalid frames are protocol errors`() {
        for (hex in listOf("020000000000", "010100000000", "01007fffffff", "0100ffffffff", "010000000001ff")) {
            assertEquals("protocol_error", assertFailsWith<StarlingError>(hex) { decodeFrames(Buffer().write(hex.decodeHex())) }.code)
        }
    }

    @Test
    fun `an unknown kind and invalid JSON do not fail an event`() {
        assertEquals(Kind.UNKNOWN, Event.ADAPTER.decode("08011863".decodeHex()).toMessage("r").kind)
        val message = Event(detail = Detail(metadata = "[", attachments = """[{"size":"big"}]""")).toMessage("r")
        assertNull(message.metadata)
        assertEquals(emptyList(), message.attachments)
    }

    @Test
    fun `close frames become typed errors`() {
        assertTrue(assertIs<StarlingError.Unauthenticated>(closeError(3003, "token_expired: renew it")).retryable)
        assertFalse(assertIs<StarlingError.Forbidden>(closeError(3502, "forbidden: no")).retryable)
        assertTrue(assertIs<StarlingError.Unavailable>(closeError(1001, "forbidden: says a proxy")).retryable)
    }

    @Test
    fun `direct rooms sort users by UTF-8 bytes`() {
        assertEquals("dm/3/\uff5e/😀", directRoomId("😀", "\uff5e"))
        assertEquals("dm/2/al/alice", directRoomId("alice", "al"))
    }

    @Test
    fun `stream text joins split surrogates and is cut between characters`() {
        val text = Utf8Buffer(8)
        assertTrue(text.append("a\ud83d"))
        assertEquals("a", text.from(0))
        assertFalse(text.append("\ude00😀"))
        assertFalse(text.append("b"))
        assertEquals("😀", text.from(1))
    }

    @Test
    fun `deltas can overlap but not leave a gap`() {
        val text = Utf8Buffer(100)
        assertTrue(text.merge(0, "né") && text.merge(1, "é!") && text.merge(0, "n"))
        assertFalse(text.merge(9, "x"))
        assertEquals("né!", text.from(0))
        assertEquals(3, utf16Index("é😀x", 6))
    }

    @Test
    fun `invalid settings are named`() {
        assertEquals("https://[::1]:7400/", parseOrigin("[::1]:7400").toString())
        assertEquals("http://host/", parseOrigin("ws://host").toString())
        for (server in listOf("", "host:port", "ftp://host", "https://host/chat")) {
            assertContains(assertFailsWith<StarlingError.InvalidRequest> { ClientOptions(listOf(server), guestOf = "shop") }.reason, "\"$server\"")
        }
        for (server in listOf("https://user:secret@host", "https://host?token=secret")) {
            val error = assertFailsWith<StarlingError.InvalidRequest> { ClientOptions(listOf(server), guestOf = "shop") }
            assertEquals("invalid server at index 0: must be host:port, or a URL without credentials, a path or a query", error.reason)
        }
        assertFailsWith<StarlingError.InvalidRequest> { ClientOptions(listOf("host:1")) }
        assertFailsWith<StarlingError.InvalidRequest> { ClientOptions(emptyList(), guestOf = "shop") }
        for (pem in listOf("", "ca.crt")) assertFailsWith<StarlingError.InvalidRequest> { OkHttpClient.Builder().trustCertificates(pem) }
        for (user in listOf("", "a\n", "e\u0301", "x".repeat(129))) assertFailsWith<StarlingError.InvalidRequest> { checkUserId(user) }
    }
}
