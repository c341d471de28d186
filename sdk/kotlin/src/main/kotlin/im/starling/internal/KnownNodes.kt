package im.starling.internal

import im.starling.ClientOptions
import im.starling.Storage
import im.starling.internal.cache.CacheStore
import kotlinx.serialization.SerialName
import kotlinx.serialization.Serializable
import okhttp3.HttpUrl
import okio.ByteString.Companion.encodeUtf8
import kotlin.math.abs

/** It names no user, because the record is read before a node has named one. */
private const val OWNER = """["nodes"]"""
private const val VERSION = 1

/** Limits the use of stored addresses, because a name can pass to another owner. */
private const val MAX_AGE_MS = 30 * 24 * 3_600_000L

/** How many learned addresses are tried before the configured ones. */
private const val EARLY_FALLBACKS = 2

/** [last] is the address of the last session. */
@Serializable
private class NodesRecord(val version: Int, @SerialName("saved_ms") val savedMs: Long, val last: String, val nodes: List<String>, val state: String)

/** The origin as `host:port`. */
internal val HttpUrl.address: String get() = if (':' in host) "[$host]:$port" else "$host:$port"

/** Parses an address that a node has sent. Returns null unless it uses TLS. */
internal fun parseLearned(address: String): HttpUrl? = parseOrigin(address)?.takeIf { it.isHttps }

/** The configured addresses, and those that [NearestSearch] has found. */
internal class KnownNodes(options: ClientOptions, storage: Storage?, loop: EventLoop) {
    private val given = options.origins
    private val store = storage?.let { CacheStore(it, OWNER, loop) }
    private val key = given.joinToString(" ").encodeUtf8().sha256().hex()
    private var mustLoad = options.nearest
    private var record: NodesRecord? = null

    val state: String get() = record?.state.orEmpty()

    /** Returns all addresses, in the order to try them. Learned ones come first only if one has worked. */
    fun order(): List<HttpUrl> {
        val known = record ?: return given
        val last = parseLearned(known.last) ?: return given
        val nodes = known.nodes.mapNotNull(::parseLearned)
        return (listOf(last) + nodes.take(if (last in given) 0 else EARLY_FALLBACKS) + given + nodes).distinct()
    }

    /** Reads the stored record once, and deletes expired ones. */
    suspend fun load() {
        if (!mustLoad || store == null) return
        for ((name, value) in store.load()) {
            val stored = parseOrNull<NodesRecord>(value.decodeToString())?.takeIf { it.version == VERSION } ?: continue
            when {
                abs(System.currentTimeMillis() - stored.savedMs) >= MAX_AGE_MS -> store.delete(name)
                name == key -> record = stored
            }
        }
        mustLoad = false
    }

    /** Keeps the advice of the node at [origin]. After a failed write, only this client knows it. */
    suspend fun remember(origin: HttpUrl, nodes: List<String>, state: String) {
        val next = NodesRecord(VERSION, System.currentTimeMillis(), origin.address, nodes.take(MAX_ALTERNATES), state)
        record = next
        store?.put(key) { json.encodeToString(next).encodeToByteArray() }
        catching { store?.flush() }
    }

    /** Deletes the stored records, which show roughly where the user was. */
    suspend fun clear() {
        store?.clear()
    }
}
