package im.starling.internal

import im.starling.ClientOptions
import im.starling.ConnectionState
import im.starling.StarlingError
import kotlinx.coroutines.Job
import kotlinx.coroutines.cancel
import kotlinx.coroutines.cancelChildren
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.MutableStateFlow
import kotlinx.coroutines.flow.combine
import kotlinx.coroutines.flow.filterNotNull
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.flow.takeWhile
import kotlinx.coroutines.launch
import kotlinx.coroutines.withTimeoutOrNull
import okhttp3.HttpUrl
import starling.v1.Frame
import starling.v1.Ping

private const val PONG_TIMEOUT_MS = 5000L

/** A session that lasts this long resets the backoff. */
private const val STABLE_AFTER_MS = 10_000L

/** Keeps a session open with one of several nodes. */
internal class Connection(private val options: ClientOptions, val loop: EventLoop, private val connector: Connector, val known: KnownNodes) {
    /** A part of the client that works across sessions. */
    interface Listener {
        fun onSession(session: Session)

        fun onClosed(error: StarlingError)
    }

    val listeners = LinkedHashSet<Listener>()
    val state = MutableStateFlow<ConnectionState>(ConnectionState.Connecting(null))

    /** The app and user. A session for another user closes the client, so that nothing is sent in the wrong name. */
    @Volatile
    var identity: Pair<String, String>? = null

    private val current = MutableStateFlow<Session?>(null)
    private val wake = Channel<Unit>(Channel.CONFLATED)
    private var job: Job? = null
    private var alternates = emptyList<HttpUrl>()
    private var failures = 0

    /** The session that replaces the current one after a Goaway or a search. */
    private var successor: Session? = null

    val session: Session? get() = current.value?.takeIf { it.isOpen }
    val closedWith: StarlingError? get() = (state.value as? ConnectionState.Closed)?.error

    /** The address of the current node and of each later one, until the client closes. Collect it on any thread. */
    val origins: Flow<HttpUrl> = combine(current, state) { open, _ -> open?.origin }.takeWhile { closedWith == null }.filterNotNull()

    /** Starts connecting. If already started, it skips the backoff or checks the connection. */
    fun resume() {
        if (closedWith != null) return
        if (job != null) {
            wake.trySend(Unit)
            session?.searchRequests?.trySend(0)
            return
        }
        failures = 0
        state.value = ConnectionState.Connecting(null)
        job = loop.scope.launch {
            catching { while (true) connectAndServe() }
                .onFailure { close(it as? StarlingError ?: errorOf("internal", "the connection failed unexpectedly: $it", it)) }
        }
    }

    fun suspend() {
        if (closedWith != null) return
        disconnect(unavailable("the client was suspended"))
        state.value = ConnectionState.Suspended
    }

    fun close(error: StarlingError) {
        if (closedWith != null) return
        disconnect(error)
        for (listener in listeners.toList()) listener.onClosed(error)
        listeners.clear()
        state.value = ConnectionState.Closed(error)
        loop.scope.cancel()
    }

    /** Waits for a session, also while the client is suspended. */
    suspend fun awaitSession(): Session = session ?: combine(current, state) { _, _ ->
        closedWith?.let { throw it }
        session
    }.filterNotNull().first()

    /** Repeats an idempotent request until a node answers it. Call it from any thread. */
    suspend fun <T : Any> request(request: Frame, select: (Frame) -> T?): T = loop.call {
        var attempts = 0
        var response: T? = null
        while (response == null) {
            try {
                response = awaitSession().request(request, select)
            } catch (e: StarlingError) {
                // The quotas of functions last until the next UTC day.
                if (!e.retryable || e.details.quota.startsWith("function_")) throw e
                withTimeoutOrNull(retryDelay(attempts++, e)) { state.first { it is ConnectionState.Closed } }
            }
        }
        response
    }

    /** Resolves a link that is relative to a node. Call it from any thread. */
    suspend fun resolve(link: String): HttpUrl = loop.call { awaitSession() }.origin.resolve(link)
        ?: throw errorOf("protocol_error", "the node sent an invalid link")

    private fun disconnect(reason: StarlingError) {
        job?.cancel()
        job = null
        current.value?.close(reason, graceful = true)
        current.value = null
        successor?.close(reason, graceful = true)
        successor = null
    }

    private suspend fun connectAndServe() {
        known.load()
        val error = try {
            serve(successor ?: connector.connect((known.order() + alternates).distinct()))
        } catch (e: StarlingError) {
            if (e.code == "unavailable" && !e.retryable) throw e
            e
        }
        if (error.isFatal) throw error
        if (successor != null) return
        state.value = ConnectionState.Connecting(error)
        withTimeoutOrNull(reconnectDelay(failures++, error)) { wake.receive() }
    }

    /** Uses a session until it ends, and returns the reason. */
    private suspend fun serve(session: Session): StarlingError {
        successor = null
        current.value = session
        checkIdentity(session.welcome.app to session.welcome.user)
        for (listener in listeners.toList()) if (session.isOpen) listener.onSession(session)
        state.value = ConnectionState.Connected(session.welcome.node, session.welcome.region)
        val error = coroutineScope {
            launch { keepAlive(session) }
            launch { refreshTokens(session) }
            launch { migrate(session) }
            if (connector.searchesAt(session.origin)) launch { search(session) }
            launch {
                delay(STABLE_AFTER_MS)
                failures = 0
            }
            session.ended.await().also { coroutineContext.cancelChildren() }
        }
        current.value = null
        if (error.code == "conflict" || error.code == "token_expired") connector.forgetResumeToken()
        return error
    }

    private fun checkIdentity(actual: Pair<String, String>) {
        val expected = identity
        // A guest gets a new name whenever its session cannot be resumed.
        if (expected != null && expected != actual && options.token != null) {
            val names = "user ${actual.second} of app ${actual.first}, not user ${expected.second} of app ${expected.first}"
            throw errorOf("forbidden", "the token is for $names: create a new client for another user")
        }
        identity = actual
    }

    private suspend fun keepAlive(session: Session) {
        while (true) {
            val earlier = session.messagesReceived
            withTimeoutOrNull(options.heartbeat) { wake.receive() }
            val before = session.messagesReceived
            catching { withTimeoutOrNull(PONG_TIMEOUT_MS) { session.request(Frame(ping = Ping())) { it.pong } } }
            // On a slow link, the pong can be behind other messages, and a frame can pause for a lost packet.
            val silent = session.messagesReceived == (if (session.isMidFrame) earlier else before)
            if (silent) session.close(unavailable("the node did not answer a ping within $PONG_TIMEOUT_MS ms"))
        }
    }

    private suspend fun refreshTokens(session: Session) {
        while (true) {
            session.expiring.receive()
            retrying { connector.refresh(session) }
        }
    }

    /** Handles a Goaway: connects to another node within the given time, and only then leaves this one. */
    private suspend fun migrate(session: Session) {
        val goaway = session.goaway.await()
        alternates = goaway.alternates.take(MAX_ALTERNATES).mapNotNull { if (options.nearest) parseLearned(it) else parseOrigin(it) }
        val others = (alternates + known.order()).distinct() - session.origin
        delay(goaway.randomDelayMs())
        retrying { move(session, others.ifEmpty { options.origins }, "the node is shutting down") }
    }

    private suspend fun search(session: Session) {
        NearestSearch(session, known, connector.dialer) { move(session, listOf(it), "another node suits the client better") }.run()
    }

    /** Ends a session once one of the targets has accepted its successor. */
    private suspend fun move(session: Session, targets: List<HttpUrl>, reason: String) {
        val next = connector.connect(targets)
        if (successor == null) successor = next else next.close(unavailable("the client has moved on"))
        session.close(unavailable(reason), graceful = true)
    }

    /** Repeats a block until it succeeds or the session's end cancels it. */
    private suspend fun retrying(block: suspend () -> Unit) {
        var attempts = 0
        while (true) {
            try {
                return block()
            } catch (e: StarlingError) {
                delay(reconnectDelay(attempts++, e))
            }
        }
    }
}
