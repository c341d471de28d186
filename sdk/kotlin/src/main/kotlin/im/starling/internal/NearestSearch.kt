package im.starling.internal

import im.starling.StarlingError
import kotlinx.coroutines.cancelChildren
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.delay
import kotlinx.coroutines.launch
import kotlinx.coroutines.withTimeoutOrNull
import kotlinx.serialization.SerialName
import kotlinx.serialization.Serializable
import okhttp3.HttpUrl
import okhttp3.HttpUrl.Companion.toHttpUrlOrNull
import starling.v1.Frame
import starling.v1.Ping
import starling.v1.Query

private const val QUERY = "nodes.nearest"
private const val STEP_TIMEOUT_MS = 10_000L
private const val MIN_INTERVAL_MS = 1000L
private const val RETRY_DELAY_MS = 60_000L

/** A node that is this many times nearer than the present one ends the other measurements. */
private const val CLEAR_GAIN = 4
private const val UNREACHABLE = -1.0

@Serializable
private class NearestReport(val state: String, val address: String, @SerialName("rtt_ms") val rttMs: Double, val probes: Map<String, Double>)

@Serializable
private class NearestAdvice(
    val state: String = "",
    val nodes: List<String> = emptyList(),
    val probe: List<String> = emptyList(),
    val move: String = "",
    @SerialName("again_ms") val againMs: Long = 0,
)

/** One session's side of "Nearest node" in docs/reference/protocol.md. [moveTo] replaces the session, or throws. */
internal class NearestSearch(
    private val session: Session,
    private val known: KnownNodes,
    private val dialer: Dialer,
    private val moveTo: suspend (HttpUrl) -> Unit,
) {
    /** The shortest round trip of the present search. */
    private var rttMs = Double.MAX_VALUE

    /** Searches now, and again when that is due or requested. */
    suspend fun run() {
        while (true) {
            val waitMs = try {
                search()
            } catch (e: StarlingError) {
                if (!e.retryable) return // such as an older node
                RETRY_DELAY_MS
            }
            delay(withTimeoutOrNull(waitMs) { session.searchRequests.receive() } ?: 0L)
        }
    }

    /** Follows the node's advice, and returns the time until the next search. */
    private suspend fun search(): Long {
        rttMs = Double.MAX_VALUE
        timed(Frame(ping = Ping())) { it.pong }
        var probes = emptyMap<String, Double>()
        repeat(MAX_SEARCH_STEPS) {
            val advice = ask(probes)
            known.remember(session.origin, advice.nodes, advice.state)
            probes = emptyMap()
            when {
                advice.probe.isNotEmpty() -> probes = measureAll(advice.probe.take(MAX_PROBE_URLS))
                advice.move.isEmpty() -> return maxOf(MIN_INTERVAL_MS, advice.againMs)
                else -> parseLearned(advice.move)?.let { target -> catching { moveTo(target) } }
            }
        }
        return RETRY_DELAY_MS
    }

    private suspend fun ask(probes: Map<String, Double>): NearestAdvice {
        val report = json.encodeToString(NearestReport(known.state, session.origin.address, rttMs, probes))
        val answer = timed(Frame(query = Query(what = QUERY, args = listOf(report)))) { it.answer }
        return decode(QUERY, NearestAdvice.serializer(), answer.json.utf8())
    }

    private suspend fun <T : Any> timed(request: Frame, select: (Frame) -> T?): T {
        val began = System.nanoTime()
        val response = withTimeoutOrNull(STEP_TIMEOUT_MS) { session.request(request, select) } ?: throw unavailable("no response within $STEP_TIMEOUT_MS ms")
        rttMs = minOf(rttMs, millisSince(began))
        return response
    }

    /** Measures concurrently. It leaves out the URLs that are unfinished when one is clearly nearer. */
    private suspend fun measureAll(urls: List<String>): Map<String, Double> = coroutineScope {
        val all = coroutineContext
        val times = HashMap<String, Double>()
        for (url in urls) {
            launch {
                val ms = measure(url)
                times[url] = ms ?: UNREACHABLE
                if (ms != null && ms < rttMs / CLEAR_GAIN) all.cancelChildren()
            }
        }
        times
    }

    private suspend fun measure(probe: String): Double? {
        val url = probe.toHttpUrlOrNull()?.takeIf { it.isHttps } ?: return null
        return withTimeoutOrNull(PROBE_TIMEOUT_MS) { catching { dialer.measure(url) }.getOrNull() }
    }
}
