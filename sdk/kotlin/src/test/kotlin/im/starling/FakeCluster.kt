package im.starling

import im.starling.internal.Dialer
import im.starling.internal.EventLoop
import im.starling.internal.Socket
import im.starling.internal.decodeFrames
import im.starling.internal.encodeFrame
import im.starling.internal.unavailable
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.test.StandardTestDispatcher
import kotlinx.coroutines.test.TestScope
import kotlinx.coroutines.test.runTest
import okhttp3.HttpUrl
import okio.Buffer
import okio.ByteString
import starling.v1.Ack
import starling.v1.Error
import starling.v1.Frame
import starling.v1.Hello
import starling.v1.Limits
import starling.v1.Pong
import starling.v1.Welcome
import kotlin.test.assertNotNull
import kotlin.time.Duration.Companion.milliseconds

/** One connection of a [FakeCluster]. It answers Hello and Ping, and leaves the other frames to the test. */
internal class FakeSocket(val host: String, private val cluster: FakeCluster) : Socket {
    override val incoming = Channel<ByteString>(Channel.UNLIMITED)
    override var unsentBytes = 0L
    val requests = Channel<Frame>(Channel.UNLIMITED)
    var hello: Hello? = null
    var closed = false
    var silent = false

    override fun send(message: ByteString) {
        val frame = decodeFrames(Buffer().write(message)).single()
        hello = frame.hello ?: hello
        when {
            silent -> Unit
            frame.hello != null -> push(cluster.greet(frame.hello).copy(id = frame.id))
            frame.ping != null -> push(Frame(frame.id, pong = Pong()))
            else -> requests.trySend(frame)
        }
    }

    override fun close(graceful: Boolean) {
        closed = true
        incoming.cancel()
    }

    fun push(frame: Frame) {
        incoming.trySend(encodeFrame(frame))
    }

    fun drop() = incoming.close(unavailable("connection reset"))

    suspend fun next(): Frame = requests.receive()

    fun ack(request: Frame, seq: Long) = push(Frame(request.id, ack = Ack(assertNotNull(request.publish).client_msg_id, seq = seq)))

    fun reject(request: Frame, code: String, retryable: Boolean = false, afterMs: Int = 0) =
        push(Frame(request.id, error = Error(code, "no", retryable, afterMs)))
}

/** Scripted nodes named a and b, for clients that run in virtual time. */
internal class FakeCluster(val test: TestScope) : Dialer {
    private val clients = ArrayList<StarlingClient>()
    val sockets = Channel<FakeSocket>(Channel.UNLIMITED)
    var unreachable = emptySet<String>()
    var tokens = 0
    var greet: (Hello) -> Frame = { welcome("alice") }

    fun welcome(user: String) = Frame(welcome = Welcome(app = "shop", user = user, limits = Limits(in_flight = 4), resume_token = "resume"))

    override suspend fun dial(origin: HttpUrl): Socket {
        if (origin.host in unreachable) awaitCancellation()
        return FakeSocket(origin.host, this).also { sockets.send(it) }
    }

    override suspend fun measure(probe: HttpUrl): Double = if (probe.host in unreachable) awaitCancellation() else 0.0

    suspend fun start(storage: Storage? = null, user: String? = null, token: suspend () -> String = { "a.token.${++tokens}" }): StarlingClient =
        start(ClientOptions(listOf("a:1", "b:1"), storage = storage, token = token), user)

    suspend fun start(options: ClientOptions, user: String? = null): StarlingClient {
        val dispatcher = StandardTestDispatcher(test.testScheduler)
        val client = StarlingClient(options, EventLoop(dispatcher, dispatcher), this)
        clients += client
        return client.start(user?.let { "shop" to it })
    }

    /** Lets the clients do what they can within this virtual time. */
    fun elapse(ms: Long = 0) {
        test.testScheduler.advanceTimeBy(ms.milliseconds)
        test.testScheduler.runCurrent()
    }

    fun close() = clients.forEach { it.close() }
}

internal fun clusterTest(body: suspend FakeCluster.() -> Unit) = runTest {
    val cluster = FakeCluster(this)
    try {
        cluster.body()
    } finally {
        cluster.close()
    }
}
