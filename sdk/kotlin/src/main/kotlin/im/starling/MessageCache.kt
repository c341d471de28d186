package im.starling

import im.starling.internal.MAX_CACHED_ROOMS
import im.starling.internal.MAX_PAGE_EVENTS
import im.starling.internal.cache.CacheStore
import im.starling.internal.cache.FailedSends
import im.starling.internal.cache.RoomSet
import im.starling.internal.errorOf
import im.starling.internal.json
import im.starling.internal.toMessage
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.StateFlow
import kotlinx.coroutines.flow.asStateFlow
import kotlinx.coroutines.flow.combine
import kotlinx.coroutines.flow.conflate
import kotlinx.coroutines.flow.distinctUntilChanged
import kotlinx.coroutines.flow.emitAll
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.flow.flowOn
import kotlinx.coroutines.flow.transformWhile
import starling.v1.Frame
import kotlin.time.Duration
import kotlin.time.Duration.Companion.days

/**
 * The settings of a [MessageCache]. The constructor throws [StarlingError.InvalidRequest] if they are invalid.
 *
 * @property cluster Any name that tells your clusters apart. Each cluster, app and user has its own cache.
 * @property maxRooms The most stored rooms, up to 1,000. The least recently opened go first.
 * @property maxMessages The most messages of one room, up to 200.
 * @property maxAge Data that no node has confirmed for this long is deleted at the start.
 */
public class CacheOptions(
    public val cluster: String,
    public val maxRooms: Int = 100,
    public val maxMessages: Int = 200,
    public val maxAge: Duration = 30.days,
) {
    init {
        if (cluster.isEmpty()) throw errorOf("bad_request", "cluster is empty: name the cluster")
        if (maxRooms !in 1..MAX_CACHED_ROOMS) throw errorOf("bad_request", "invalid maxRooms $maxRooms: must be from 1 to $MAX_CACHED_ROOMS")
        if (maxMessages !in 1..MAX_PAGE_EVENTS) throw errorOf("bad_request", "invalid maxMessages $maxMessages: must be from 1 to $MAX_PAGE_EVENTS")
        if (!maxAge.isPositive()) throw errorOf("bad_request", "invalid maxAge $maxAge: must be positive")
    }
}

/** The newest messages of a room, as [Room.history] returns them. */
public data class CachedRoom(
    val messages: List<Message>,
    /** The first `seq` that the messages cover. Pass it as `before` to load older ones. */
    val firstSeq: Long,
    /** The last event that was applied. Its `seq` is 0 if nothing is stored. */
    val cursor: Cursor,
    /** The subscription has caught up, and the client is connected. */
    val current: Boolean,
    /** Why the room is not updated. */
    val error: StarlingError?,
)

/** The 200 most recently changed conversations, newest message first. [current] and [error] are as in [CachedRoom]. */
public data class CachedConversations(val conversations: List<Conversation>, val current: Boolean, val error: StarlingError?)

/** A message that a node has rejected. */
public class FailedSend internal constructor(public val message: Message, public val error: StarlingError, internal val key: String, internal val frame: Frame)

/** Keeps a user's conversations and newest messages on the device. It stops when its client closes. */
public class MessageCache private constructor(
    private val client: StarlingClient,
    private val store: CacheStore,
    private val rooms: RoomSet,
    private val failures: FailedSends,
) {
    private val loop = client.connection.loop

    /** The conversation list, which the cache always keeps current. */
    public val conversations: StateFlow<CachedConversations> = rooms.inbox.list.asStateFlow()

    /** The last 100 messages that nodes have rejected, also in earlier runs. */
    public val failed: StateFlow<List<FailedSend>> = failures.list.asStateFlow()

    /** Emits a room's stored messages at once, and again after each change. The flow completes when the client closes. */
    public fun room(id: String): Flow<CachedRoom> {
        if (id.isEmpty() || id.startsWith("inbox/")) throw errorOf("bad_request", "invalid room \"$id\": must be the ID of a room other than an inbox")
        return flow {
            val replica = rooms.acquire(id)
            try {
                val states = combine(replica.state, client.state, ::Pair).transformWhile { (state, connection) ->
                    val page = state.record.page
                    val current = state.current && connection is ConnectionState.Connected
                    emit(CachedRoom(page.events.map { it.toMessage(id) }, page.first_seq, Cursor(page.head_seq, page.epoch), current, state.error))
                    connection !is ConnectionState.Closed
                }
                emitAll(states)
            } finally {
                rooms.release(replica)
            }
        }.distinctUntilChanged().flowOn(loop.dispatcher).conflate()
    }

    /** Sends a failed message again with the same ID, and removes it from [failed]. */
    public fun retry(send: FailedSend): Outgoing = client.sends.enqueue(send.frame).also { if (it.state.value !is SendState.Failed) discard(send) }

    /** Removes a message from [failed]. */
    public fun discard(send: FailedSend): Unit = loop.post { failures.remove(send) }

    /** Waits until the storage has the cache's present state. Throws an error with the code `storage` if a write failed. */
    public suspend fun flush(): Unit = loop.call { store.flush() }

    /** For signing out: closes the client, and deletes the cache, the user's unsent messages and the learned addresses. */
    public suspend fun clear() {
        client.close()
        loop.call {
            try {
                store.clear()
            } finally {
                client.sends.clear()
            }
            client.connection.known.clear()
        }
    }

    public companion object {
        /**
         * Reads the cache of a client's user, and keeps it current. Call it once, right after [StarlingClient.open].
         * It does not wait for the network. The storage can be that of the outbox.
         */
        public suspend fun open(client: StarlingClient, storage: Storage, options: CacheOptions): MessageCache = client.connection.loop.call {
            val owner = json.encodeToString(listOf("cache", options.cluster, client.app, client.user))
            val store = CacheStore(client.serialize(storage), owner, client.connection.loop)
            val values = store.load()
            if (client.sends.failures != null) throw errorOf("bad_request", "the client already has a cache")
            val failures = FailedSends(store, client.user, values.filterKeys(FailedSends::owns))
            client.sends.keepFailuresIn(failures)
            MessageCache(client, store, RoomSet(client, store, options).apply { start(values.filterKeys { !FailedSends.owns(it) }) }, failures)
        }
    }
}
