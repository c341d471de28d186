package im.starling

import kotlinx.coroutines.launch
import okio.ByteString.Companion.encodeUtf8
import org.junit.jupiter.api.io.TempDir
import starling.v1.Answer
import starling.v1.Error
import starling.v1.Frame
import starling.v1.Goaway
import java.io.File
import kotlin.test.Test
import kotlin.test.assertContains
import kotlin.test.assertEquals
import kotlin.test.assertFalse
import kotlin.test.assertNull
import kotlin.test.assertTrue

private const val STAY = """{"state":"s","nodes":["d:1","e:1","f:1"],"again_ms":3600000}"""

class NearestTest {
    @TempDir
    lateinit var folder: File

    private suspend fun FakeCluster.startNearest(server: String = "a:1"): StarlingClient =
        start(ClientOptions(listOf(server), storage = FileStorage(folder), nearest = true) { "a.b.c" })

    /** Answers the next query, and returns its argument. */
    private suspend fun FakeSocket.answer(text: String): String {
        val request = next()
        val query = request.query ?: return answer(text)
        push(Frame(request.id, answer = Answer(text.encodeUtf8())))
        return query.args.first()
    }

    private suspend fun FakeCluster.settleAtC(): StarlingClient = startNearest().also {
        sockets.receive().answer("""{"move":"c:1"}""")
        sockets.receive().answer(STAY)
        elapse()
    }

    @Test
    fun `failed probes and moves keep the session, and nothing goes without TLS`() = clusterTest {
        unreachable = setOf("c")
        startNearest()
        val node = sockets.receive()
        node.answer("""{"probe":["https://c:1/p","http://d:1/p"]}""")
        val report = node.answer("""{"move":"c:1"}""")
        for (url in listOf("https://c:1/p", "http://d:1/p")) assertContains(report, "\"$url\":-1")
        node.answer("""{"move":"http://d:1"}""")
        node.answer("""{"probe":["https://c:1/p","https://d:1/p"]}""")
        assertContains(node.answer(STAY), """"probes":{"https://d:1/p":0.0}""")
        assertFalse(node.closed)
    }

    @Test
    fun `a session without TLS does not search`() = clusterTest {
        startNearest("http://a:1")
        elapse()
        val node = sockets.receive()
        assertEquals(false, node.hello?.nearest)
        assertNull(node.requests.tryReceive().getOrNull())
    }

    @Test
    fun `resume and a goaway search again, and observed avatars follow a move`() = clusterTest {
        val client = startNearest()
        val node = sockets.receive()
        node.answer(STAY)
        var avatar = ""
        test.backgroundScope.launch { client.profiles.observe(listOf("bob")).collect { avatar = it.getValue("bob").avatar } }
        node.answer("""{"profiles":[{"user":"bob","avatar":"/b"}]}""")
        val began = test.testScheduler.timeSource.markNow()
        client.resume()
        node.answer(STAY)
        node.push(Frame(goaway = Goaway(after_min_ms = 100, search = true)))
        node.answer("""{"move":"c:1"}""")
        elapse()
        assertEquals(100, began.elapsedNow().inWholeMilliseconds)
        assertEquals("https://c:1/b", avatar)
    }

    @Test
    fun `the refusal of a remembered address is not final`() = clusterTest {
        settleAtC().close()
        var hellos = 0
        greet = { if (++hellos <= 3) Frame(error = Error("unauthenticated", "no")) else welcome("alice") }
        startNearest()
        assertEquals(listOf("c", "d", "e", "a"), List(4) { sockets.receive().host })
    }

    @Test
    fun `expired, newer and damaged records are not used`() = clusterTest {
        settleAtC().close()
        val file = folder.walk().single { it.isFile }
        val valid = file.readText()
        for (text in listOf(valid.replace(Regex("""\d{13}"""), "1"), valid.replace("\"version\":1", "\"version\":2"), "{")) {
            file.writeText(text)
            startNearest().close()
            assertEquals("a", sockets.receive().host)
        }
    }

    @Test
    fun `signing out deletes the addresses`() = clusterTest {
        MessageCache.open(settleAtC(), FileStorage(folder), CacheOptions("test")).clear()
        elapse(1000)
        assertTrue(folder.walk().none { it.isFile })
    }
}
