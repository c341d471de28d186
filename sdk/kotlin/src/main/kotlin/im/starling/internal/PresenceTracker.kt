package im.starling.internal

import im.starling.PresenceState
import im.starling.StarlingError
import im.starling.UserPresence
import kotlinx.coroutines.Job
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.delay
import kotlinx.coroutines.launch
import starling.v1.Frame
import starling.v1.Presence
import starling.v1.State
import starling.v1.UserState

/** Changes within this time share one request, because nodes limit the rate of Presence frames. */
private const val UPDATE_INTERVAL_MS = 200L

/** Merges all watchers into the one list that a session has, and repeats it in each new session. */
internal class PresenceTracker(private val connection: Connection) : Connection.Listener {
    class Watcher(val users: Set<String>, val updates: Channel<Map<String, UserPresence>>)

    private val watchers = LinkedHashSet<Watcher>()
    private var own = State.STATE_UNSPECIFIED
    private var job: Job? = null

    /** The last request of this session. A node sends a user's state only when the user enters the list, and on changes. */
    private var requested = Presence()
    private val states = HashMap<String, UserPresence>()

    fun setOwn(state: State) {
        own = state
        update()
    }

    fun add(watcher: Watcher) {
        val total = (watched() + watcher.users).size
        val refusal = connection.closedWith
            ?: limitError("too_many", "cannot watch $total users: the limit is $MAX_WATCHED_USERS", MAX_WATCHED_USERS).takeIf { total > MAX_WATCHED_USERS }
        if (refusal != null) return end(watcher, refusal)
        watchers += watcher
        notify(watcher)
        update()
    }

    fun remove(watcher: Watcher) {
        if (watchers.remove(watcher)) update()
    }

    override fun onSession(session: Session) {
        session.onPresence = ::receive
        job?.cancel()
        requested = Presence()
        update()
    }

    override fun onClosed(error: StarlingError) = endAll(error)

    private fun endAll(error: StarlingError) {
        for (watcher in watchers) end(watcher, error)
        watchers.clear()
    }

    private fun end(watcher: Watcher, error: StarlingError) {
        watcher.updates.close(error.takeIf { it.code != "closed" })
    }

    private fun watched(): Set<String> = watchers.flatMapTo(LinkedHashSet()) { it.users }

    private fun update() {
        val session = connection.session ?: return
        if (job?.isActive == true) return
        job = connection.loop.scope.launch {
            var failures = 0
            while (session.isOpen) {
                val wanted = Presence(own, watched().toList())
                if (wanted == requested && failures == 0) break
                requested = wanted
                states.keys.retainAll(wanted.watch.toSet())
                try {
                    session.request(Frame(presence = wanted)) { it.answer }
                    failures = 0
                } catch (e: StarlingError) {
                    if (e.retryable) {
                        delay(retryDelay(failures++, e))
                    } else {
                        failures = 0
                        endAll(e)
                    }
                }
                delay(UPDATE_INTERVAL_MS)
            }
        }
    }

    private fun receive(changes: List<UserState>) {
        for (change in changes) {
            if (change.user !in requested.watch) continue
            states[change.user] = UserPresence(change.user, PresenceState.entries.of(change.state), change.last_seen_ms, change.profile_version)
        }
        watchers.forEach(::notify)
    }

    private fun notify(watcher: Watcher) {
        val known = states.filterKeys { it in watcher.users }
        if (known.isNotEmpty() || watcher.users.isEmpty()) watcher.updates.trySend(known)
    }
}
