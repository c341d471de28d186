package im.starling

/** The state of a [StarlingClient]. Sends and requests wait unless it is [Connected] or [Closed]. */
public sealed interface ConnectionState {
    /** The client is trying to connect. [lastError] says why the previous connection or attempt failed. */
    public data class Connecting(val lastError: StarlingError?) : ConnectionState

    /** The client has a session with this node. */
    public data class Connected(val node: String, val region: String) : ConnectionState

    /** The client has no connection, and opens none until [StarlingClient.resume]. */
    public data object Suspended : ConnectionState

    /** The final state: after [StarlingClient.close], or an error that reconnecting cannot fix. */
    public data class Closed(val error: StarlingError) : ConnectionState
}
