package im.starling.internal

import im.starling.ClientOptions
import im.starling.StarlingError
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.async
import kotlinx.coroutines.cancelChildren
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.launch
import kotlinx.coroutines.withTimeoutOrNull
import okhttp3.HttpUrl
import okhttp3.HttpUrl.Companion.toHttpUrlOrNull
import starling.v1.Frame
import starling.v1.Hello
import starling.v1.Refresh
import java.security.cert.CertificateException
import javax.net.ssl.SSLPeerUnverifiedException

/** The next node is tried in parallel if the previous one has not connected after this time. */
private const val HEAD_START_MS = 1000L
private const val DIAL_TIMEOUT_MS = 10_000L
private const val HELLO_TIMEOUT_MS = 10_000L
private const val TOKEN_TIMEOUT_MS = 30_000L
private const val MAX_CAUSE_DEPTH = 16
private val JWT = Regex("""[\w=-]+\.[\w=-]+\.[\w=-]+""")

/** Parses `host:port` or a URL. Returns null if it is invalid, or has more than a scheme, host and port. */
internal fun parseOrigin(server: String): HttpUrl? {
    val url = (if ("://" in server) server.replace(Regex("^ws"), "http") else "https://$server").toHttpUrlOrNull()
    return url?.takeIf { it.encodedPath == "/" && it.query == null && it.fragment == null && it.username.isEmpty() && it.password.isEmpty() }
}

private fun isUntrusted(error: Throwable): Boolean = generateSequence(error) { it.cause }
    .take(MAX_CAUSE_DEPTH)
    .any { it is CertificateException || it is SSLPeerUnverifiedException }

/** Opens authenticated sessions, with the last resume token or a new token. */
internal class Connector(private val options: ClientOptions, private val loop: EventLoop, val dialer: Dialer) {
    private var resumeToken = ""

    /** Until the first session, treat a failing token provider and untrusted certificates as configuration errors. */
    var failFast = false

    fun forgetResumeToken() {
        resumeToken = ""
    }

    /** Whether a session with this node searches for the nearest one. */
    fun searchesAt(origin: HttpUrl): Boolean = options.nearest && origin.isHttps

    /** Returns a session with the first node that accepts the client. An error that is not retryable or [isFatal] ends the client. */
    suspend fun connect(origins: List<HttpUrl>): Session {
        var remaining = origins
        while (true) {
            val hello = hello()
            val session = dialAny(remaining)
            val refusal = authenticate(session, hello.copy(nearest = searchesAt(session.origin))) ?: return session
            val error = if (isLearned(session.origin)) asTemporary(session.origin, refusal) else refusal
            when {
                hello.resume.isNotEmpty() && refusal is StarlingError.Unauthenticated -> forgetResumeToken()
                error.code == "token_expired" -> throw errorOf("unauthenticated", "the token provider returned an expired token", error)
                error.isFatal || remaining.size == 1 -> throw error
                else -> remaining = remaining - session.origin
            }
        }
    }

    /** Gives a session a new token. A guest sends an empty one. */
    suspend fun refresh(session: Session) {
        val token = token().orEmpty()
        resumeToken = session.request(Frame(refresh = Refresh(token))) { it.refreshed }.resume_token
    }

    /** A learned address may have passed to another cluster, so its failures never end the client. */
    private fun isLearned(origin: HttpUrl): Boolean = options.nearest && origin !in options.origins

    private fun asTemporary(origin: HttpUrl, refusal: StarlingError): StarlingError =
        if (refusal.retryable && refusal.code != "token_expired") refusal else unavailable("$origin refused the session: ${refusal.message}", refusal)

    private suspend fun hello(): Hello {
        val hello = Hello(device = options.device, agent = options.agent)
        if (resumeToken.isNotEmpty()) return hello.copy(resume = resumeToken)
        val token = token() ?: return hello.copy(app = options.guestOf.orEmpty())
        return hello.copy(token = token)
    }

    /** Returns null on success. Otherwise the session is closed. */
    private suspend fun authenticate(session: Session, hello: Hello): StarlingError? {
        var accepted = false
        try {
            session.welcome = withTimeoutOrNull(HELLO_TIMEOUT_MS) { session.request(Frame(hello = hello)) { it.welcome } }
                ?: throw unavailable("${session.origin} did not respond within $HELLO_TIMEOUT_MS ms")
            resumeToken = session.welcome.resume_token
            failFast = false
            accepted = true
            return null
        } catch (e: StarlingError) {
            return if (session.isOpen) e else session.ended.await()
        } finally {
            if (!accepted) session.close(unavailable("the node did not accept the session"))
        }
    }

    private suspend fun token(): String? {
        val provider = options.token ?: return null
        // The call is not a child of the caller, so the timeout also holds for a provider that blocks its thread.
        val call = loop.scope.async(loop.io) { catching(provider) }
        val result = try {
            withTimeoutOrNull(TOKEN_TIMEOUT_MS) { call.await() }
        } finally {
            call.cancel()
        }
        result?.onSuccess { return it.trim().takeIf(JWT::matches) ?: throw unavailable("the token provider failed: the result is not a JWT") }
        val cause = result?.exceptionOrNull()
        // The text of the exception can quote a response that contains the token.
        val message = "the token provider failed: ${cause?.javaClass?.name ?: "no token within $TOKEN_TIMEOUT_MS ms"}"
        throw if (failFast) errorOf("unauthenticated", message, cause) else unavailable(message, cause)
    }

    /** Races the nodes with staggered starts, as in RFC 8305. */
    private suspend fun dialAny(origins: List<HttpUrl>): Session {
        val failures = LinkedHashMap<HttpUrl, StarlingError>()
        val opened = ArrayList<Pair<HttpUrl, Socket>>()
        try {
            coroutineScope {
                val finished = CompletableDeferred<Unit>()
                launch {
                    for (origin in origins) {
                        val attempt = launch {
                            try {
                                withTimeoutOrNull(DIAL_TIMEOUT_MS) { opened.add(origin to dialer.dial(origin)) }
                                    ?: throw unavailable("no connection within $DIAL_TIMEOUT_MS ms")
                            } catch (e: StarlingError) {
                                failures[origin] = e
                            }
                            if (opened.isNotEmpty() || failures.size == origins.size) finished.complete(Unit)
                        }
                        withTimeoutOrNull(HEAD_START_MS) { attempt.join() }
                        if (opened.isNotEmpty()) break
                    }
                }
                finished.await()
                coroutineContext.cancelChildren()
            }
            val (origin, socket) = opened.removeFirstOrNull() ?: throw dialError(failures)
            return Session(loop.scope, origin, socket)
        } finally {
            for ((_, socket) in opened) socket.close(graceful = false)
        }
    }

    private fun dialError(failures: Map<HttpUrl, StarlingError>): StarlingError {
        val message = failures.entries.joinToString("; ") { (origin, error) -> "cannot connect to $origin: ${error.reason}" }
        val cause = failures.values.first().let { it.cause ?: it }
        if (!failures.values.all(::isUntrusted)) return unavailable(message, cause)
        val hint = "$message; for a private CA, use OkHttpClient.Builder.trustCertificates"
        // After the first session, the operator may be in the middle of replacing a certificate.
        return if (failFast && !failures.keys.all(::isLearned)) errorOf("unavailable", hint, cause) else unavailable(hint, cause)
    }
}
