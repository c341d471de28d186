package im.starling

import im.starling.internal.errorOf
import im.starling.internal.parseOrigin
import okhttp3.HttpUrl
import okhttp3.OkHttpClient
import kotlin.time.Duration
import kotlin.time.Duration.Companion.seconds

/**
 * The settings of a [StarlingClient]. The constructor throws [StarlingError.InvalidRequest] if they are invalid.
 *
 * @property servers Node addresses as `host:port` or URLs, in order of preference. An `http:` URL connects without TLS.
 * @property httpClient Supplies the TLS settings, proxy, DNS and interceptors. See [trustCertificates].
 * @property storage Stores unsent messages, so that they survive a restart. By default they are only in memory.
 * @property device Identifies this device among the user's devices. Keep it the same across restarts.
 * @property agent The name and version of your program.
 * @property guestOf The app to join as a guest, instead of [token].
 * @property heartbeat The time between pings, which detect a dead connection.
 * @property nearest Learns the cluster's other addresses, and moves to the nearest healthy node in the background. With
 *   [storage], a later client starts there. Without TLS or behind a proxy, the client stays on [servers].
 * @property token Returns a new token for the user, usually from your backend. The client calls it on `Dispatchers.IO`
 *   to connect, and again before the token expires. It retries if the result is not a JWT.
 */
public class ClientOptions(
    public val servers: List<String>,
    public val httpClient: OkHttpClient? = null,
    public val storage: Storage? = null,
    public val device: String = "",
    public val agent: String = "starling-kotlin",
    public val guestOf: String? = null,
    public val heartbeat: Duration = 10.seconds,
    public val nearest: Boolean,
    public val token: (suspend () -> String)? = null,
) {
    /** The settings of a client with [nearest] off. */
    public constructor(
        servers: List<String>,
        httpClient: OkHttpClient? = null,
        storage: Storage? = null,
        device: String = "",
        agent: String = "starling-kotlin",
        guestOf: String? = null,
        heartbeat: Duration = 10.seconds,
        token: (suspend () -> String)? = null,
    ) : this(servers, httpClient, storage, device, agent, guestOf, heartbeat, false, token)

    internal val origins: List<HttpUrl> = servers.map { server ->
        // Credentials and queries can contain secrets.
        val name = if ('@' in server || '?' in server) "at index ${servers.indexOf(server)}" else "\"$server\""
        parseOrigin(server) ?: throw errorOf("bad_request", "invalid server $name: must be host:port, or a URL without credentials, a path or a query")
    }.distinct()

    init {
        if (servers.isEmpty()) throw errorOf("bad_request", "servers is empty: list at least one address")
        if ((token == null) == guestOf.isNullOrEmpty()) throw errorOf("bad_request", "set either token or guestOf")
        if (heartbeat < 1.seconds) throw errorOf("bad_request", "invalid heartbeat $heartbeat: must be at least 1s")
    }
}
