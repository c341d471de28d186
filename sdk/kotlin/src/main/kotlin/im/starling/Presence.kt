package im.starling

import im.starling.internal.PresenceTracker
import im.starling.internal.checkUserId
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.distinctUntilChanged
import kotlinx.coroutines.flow.emitAll
import kotlinx.coroutines.flow.flow
import starling.v1.State

/** A user's presence. [lastSeenMs] is set for an offline user who does not hide it. [profileVersion] changes with the profile. */
public data class UserPresence(val user: String, val state: PresenceState, val lastSeenMs: Long = 0, val profileVersion: Long = 0)

/** Reports the user's presence, and watches that of others. */
public class Presence internal constructor(private val client: StarlingClient) {
    private val loop = client.connection.loop
    internal val tracker = PresenceTracker(client.connection)

    /** Sets the user's state for this client, also after reconnects. Until then, the client does not affect the user's presence. */
    public fun set(state: PresenceState): Unit = loop.post { tracker.setOwn(State.entries[state.ordinal]) }

    /** Sets who can see the user's presence, for all devices. */
    public fun setVisibility(visibility: Visibility): Outgoing = client.inbox.room.publish(Draft(Kind.SEEN, key = visibility.name.lowercase()))

    /**
     * Emits the known states of these users by ID, and again after each change. All collectors of a client together can
     * watch 256 users. The flow completes when the client is closed.
     */
    public fun watch(users: Collection<String>): Flow<Map<String, UserPresence>> = flow {
        users.forEach(::checkUserId)
        val watcher = PresenceTracker.Watcher(users.toSet(), Channel(Channel.CONFLATED))
        loop.post { tracker.add(watcher) }
        try {
            emitAll(watcher.updates)
        } finally {
            loop.post { tracker.remove(watcher) }
        }
    }.distinctUntilChanged()
}
