package im.starling

import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancelChildren
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.flow.last
import kotlinx.coroutines.flow.produceIn
import kotlinx.coroutines.flow.receiveAsFlow
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withTimeout
import kotlinx.serialization.json.Json
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.buildJsonObject
import kotlinx.serialization.json.jsonArray
import kotlinx.serialization.json.jsonObject
import kotlinx.serialization.json.jsonPrimitive
import kotlinx.serialization.json.put
import okhttp3.OkHttpClient
import okhttp3.Request
import org.junit.jupiter.api.io.TempDir
import java.awt.image.BufferedImage
import java.io.ByteArrayOutputStream
import java.io.File
import java.io.IOException
import java.util.UUID
import java.util.concurrent.atomic.AtomicBoolean
import java.util.concurrent.atomic.AtomicInteger
import javax.imageio.ImageIO
import javax.net.ssl.SSLException
import kotlin.random.Random
import kotlin.test.Test
import kotlin.test.assertContains
import kotlin.test.assertContentEquals
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertFalse
import kotlin.test.assertIs
import kotlin.test.assertTrue
import kotlin.time.Duration.Companion.minutes

/** Tests what the conformance suite does not cover. It needs the cluster of `.ci/conformance -exec`. */
class ClusterIT {
    private val contextFile = checkNotNull(System.getenv("STARLING_CONTEXT")) { "run this under .ci/conformance -exec" }
    private val context = Json.parseToJsonElement(File(contextFile).readText()).jsonObject
    private val servers = context.getValue("nodes").jsonArray.map { it.text("addr") }
    private val http = OkHttpClient.Builder().trustCertificates(context.text("ca")).build()
    private val clients = ArrayList<StarlingClient>()

    private fun JsonElement.text(name: String) = jsonObject.getValue(name).jsonPrimitive.content

    private fun unique(name: String) = "$name-${UUID.randomUUID()}"

    private fun edgeNode(vararg args: String): String {
        val process = ProcessBuilder(System.getenv("STARLING_BIN"), "--context", contextFile, *args).start()
        val output = process.inputStream.reader().readText().trim()
        assertEquals(0, process.waitFor(), process.errorStream.reader().readText())
        return output
    }

    private suspend fun connect(httpClient: OkHttpClient? = http): StarlingClient {
        val token = edgeNode("token", unique("user"))
        return StarlingClient.connect(ClientOptions(servers, httpClient, device = "phone") { token }).also { clients += it }
    }

    private fun download(url: String) = http.newCall(Request.Builder().url(url).build()).execute().use { it.body!!.bytes() }

    private fun test(body: suspend CoroutineScope.() -> Unit) = runBlocking {
        try {
            withTimeout(3.minutes) {
                body()
                coroutineContext.cancelChildren()
            }
        } finally {
            clients.forEach { it.close() }
        }
    }

    @Test
    fun `an untrusted certificate and an invalid token fail with their cause`() = test {
        val error = assertFailsWith<StarlingError.Unavailable> { connect(httpClient = null) }
        assertIs<SSLException>(error.cause)
        assertContains(error.reason, "trustCertificates")
        assertFailsWith<StarlingError.Unauthenticated> { StarlingClient.connect(ClientOptions(servers, http) { "not.a.token" }) }
    }

    @Test
    fun `a backend hides the history from one new member`() = test {
        val (owner, hidden, shown) = List(3) { connect() }
        val room = owner.room(unique("group"))
        room.create(Access.GROUP)
        room.send("earlier").await()
        val token = edgeNode("token", "backend", "--act-as-any")
        val backend = StarlingClient.connect(ClientOptions(servers, http) { token }).also { clients += it }
        for ((member, visibility) in listOf(hidden to HistoryVisibility.JOINED, shown to HistoryVisibility.ALL)) {
            backend.room(room.id).addMember(member.user, visibility).await()
            assertEquals(member == shown, member.room(room.id).history(linearizable = true).messages.any { it.content == "earlier" })
        }
    }

    @Test
    fun `an upload resumes after a lost response, through the application's OkHttpClient`() = test {
        val parts = AtomicInteger()
        val lossy = http.newBuilder().addInterceptor { chain ->
            val response = chain.proceed(chain.request())
            if (chain.request().method == "PATCH" && parts.incrementAndGet() == 2) response.use { throw IOException("lost") }
            response
        }
        val room = connect(lossy.build()).room(unique("files"))
        room.create(Access.GROUP).await()
        poll({ room.info() }) { it.members.isNotEmpty() }
        val content = Random(1).nextBytes(1 shl 20)
        val progress = ArrayList<Long>()
        val file = room.upload("data.bin", onProgress = { sent, _ -> progress += sent }) { content.inputStream() }
        assertTrue(parts.get() > 2)
        assertEquals(content.size.toLong(), progress.last())
        assertContentEquals(content, download(room.fileLinks(file.id).url))
        assertIs<IOException>(assertFailsWith<StarlingError.InvalidRequest> { room.upload(File("missing")) }.cause)
    }

    @Test
    fun `an upload link that expires while offline is renewed`() = test {
        val requests = AtomicInteger()
        val flaky = http.newBuilder().addInterceptor { chain ->
            when (if (chain.request().method == "HEAD") requests.incrementAndGet() else 0) {
                1 -> throw IOException("offline")
                2 -> chain.proceed(chain.request()).newBuilder().code(403).build()
                else -> chain.proceed(chain.request())
            }
        }
        val room = connect(flaky.build()).room(unique("files"))
        room.create(Access.GROUP).await()
        poll({ room.info() }) { it.members.isNotEmpty() }
        assertEquals(3L, room.upload("data.bin") { "abc".byteInputStream() }.size)
        assertTrue(requests.get() > 2)
    }

    @Test
    fun `room queries, metadata and search highlights`() = test {
        val alice = connect()
        val room = alice.room(unique("team"))
        val metadata = buildJsonObject { put("tag", 1) }
        room.create(Access.GROUP)
        room.setSetting("title", "Team")
        val seq = room.send("😀 café needle", metadata = metadata).await().seq
        room.react(seq, "👍")
        room.pin(seq).await()

        val message = room.history(pinned = true, linearizable = true).messages.single()
        assertEquals(metadata, message.metadata)
        assertEquals(listOf(Reaction("👍", 1, mine = true)), message.summary?.reactions)
        val info = poll({ room.info() }) { it.pinned == listOf(seq) }
        assertEquals(Access.GROUP to listOf(Setting("title", "Team")), info.access to info.settings)
        assertEquals(alice.user to Role.OWNER, info.members.single().run { user to role })
        poll({ room.reactions(seq) }) { it == listOf(UserReaction(alice.user, "👍")) }
        room.markRead(message).await()
        poll({ room.readers() }) { it.singleOrNull()?.readSeq == seq }
        val hit = alice.search.messages("needle", room.id, linearizable = true).hits.single().text
        assertEquals(listOf("needle"), hit.matches.map(hit.text::substring))
    }

    @Test
    fun `the observed inbox follows messages, marks and leaving`() = test {
        val (alice, bob) = List(2) { connect() }
        val lists = bob.inbox.observe().produceIn(this).receiveAsFlow()
        assertEquals(emptyList(), lists.first())
        alice.directRoom(bob.user).send("hi")
        lists.first { it.singleOrNull()?.run { unread == 1L && last?.text == "hi" } == true }
        bob.directRoom(alice.user).pinConversation()
        lists.first { it.single().pinned }
        val group = bob.room(unique("group"))
        group.create(Access.GROUP)
        group.send("newer")
        lists.first { it.size == 2 && it[0].room == group.id }
        group.leave()
        lists.first { it.size == 1 }
    }

    @Test
    fun `profiles are observed, and devices and blocks are listed`() = test {
        val (alice, bob) = List(2) { connect() }
        val profiles = bob.profiles.observe(listOf(alice.user)).produceIn(this).receiveAsFlow()
        assertEquals("", profiles.first().getValue(alice.user).name)
        alice.profiles.update(name = "Alice", fields = mapOf("team" to "red"))
        assertEquals(mapOf("team" to "red"), profiles.first { it.getValue(alice.user).name == "Alice" }.getValue(alice.user).fields)
        val image = ByteArrayOutputStream().also { ImageIO.write(BufferedImage(8, 8, BufferedImage.TYPE_INT_RGB), "png", it) }
        assertTrue(alice.profiles.setAvatar(image.toByteArray()).avatar.startsWith("https://"))
        assertFalse(bob.profiles.get("nobody").known)
        assertFailsWith<StarlingError.LimitExceeded> { bob.presence.watch(List(256) { "user$it" }).first() }

        edgeNode("push", "setup", "other")
        poll({ runCatching { alice.push.register(PushTarget.other("address")) } }) { it.exceptionOrNull() !is StarlingError.Conflict }.getOrThrow()
        poll({ alice.push.devices() }) { it.singleOrNull()?.device == "phone" }
        alice.moderation.block(bob.user)
        assertEquals(bob.user, poll({ alice.moderation.blocks() }) { it.isNotEmpty() }.single().user)
    }

    @Test
    fun `cancelling a stream stops its source, and a failing source fails the stream`() = test {
        val room = connect().room(unique("streams"))
        room.create(Access.OPEN).await()
        suspend fun read(writer: StreamWriter) = room.readStream(room.events(writer.seq - 1, 1, linearizable = true).messages.single())

        val cancelled = room.openStream()
        val endless = flow {
            emit("héllo")
            awaitCancellation()
        }
        val outcome = async { cancelled.pipe(endless) }
        read(cancelled).first { it.text == "héllo" }
        assertEquals(StreamState.CANCELLED, room.cancelStream(cancelled.seq))
        assertEquals(StreamState.CANCELLED, outcome.await())
        assertEquals("héllo", read(cancelled).last().text)

        val failed = room.openStream()
        assertFailsWith<IOException> { failed.pipe(flow { throw IOException("no model") }) }
        assertEquals(StreamState.FAILED, read(failed).last().state)

        val long = room.openStream()
        long.append("é".repeat(20_000))
        assertEquals(StreamState.TOO_LONG, long.end())
    }

    /** Makes the calls of the README's lifecycle observer, over two runs of an app. */
    @Test
    fun `a message sent in the background survives a restart without a network`(@TempDir folder: File) = test {
        val (user, room) = unique("user") to unique("support")
        val token = edgeNode("token", user)
        val online = AtomicBoolean(true)
        val texts = { cached: CachedRoom -> cached.messages.map { it.content }.filter { it.endsWith("ground") } }
        suspend fun launchApp(): Pair<StarlingClient, MessageCache> {
            val storage = FileStorage(folder)
            val options = ClientOptions(servers, http, storage) { if (online.get()) token else throw IOException("offline") }
            val client = StarlingClient.open(options, context.text("app"), user).also { clients += it }
            client.resume()
            return client to MessageCache.open(client, storage, CacheOptions("test"))
        }

        val (first, firstCache) = launchApp()
        first.room(room).create(Access.GROUP)
        first.room(room).send("foreground").await()
        poll({ first.room(room).info() }) { it.members.isNotEmpty() }
        firstCache.room(room).first { texts(it).isNotEmpty() }
        first.suspend()
        first.state.first { it == ConnectionState.Suspended }
        first.room(room).send("background")
        first.close()
        first.flush()
        firstCache.flush()

        online.set(false)
        val (client, cache) = launchApp()
        val stored = cache.room(room).first()
        assertFalse(stored.current)
        assertEquals(listOf("foreground"), texts(stored))
        val unsent = client.outbox.value.single()

        client.suspend()
        online.set(true)
        client.resume()
        val seq = unsent.await().seq
        assertEquals(listOf("foreground", "background"), texts(cache.room(room).first { it.current && it.cursor.seq >= seq }))
        cache.clear()
        assertEquals(emptyList(), folder.walk().filter { it.isFile }.toList())
    }

    /** Repeats a read that a lagging replica may answer. The pause keeps it within the node's rate limits. */
    private suspend fun <T> poll(read: suspend () -> T, accept: (T) -> Boolean): T {
        while (true) {
            try {
                val value = read()
                if (accept(value)) return value
            } catch (_: StarlingError.NotFound) {
                // The replica does not have the room yet.
            }
            delay(100)
        }
    }
}
