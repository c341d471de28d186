package im.starling.internal.cache

import im.starling.CachedConversations
import im.starling.internal.Connection
import im.starling.internal.LiveList
import im.starling.internal.MAX_OBSERVED_CONVERSATIONS
import im.starling.internal.entry
import im.starling.internal.toConversation
import kotlinx.coroutines.flow.MutableStateFlow
import starling.v1.Access
import starling.v1.Conversation
import starling.v1.Detail
import starling.v1.Event
import starling.v1.Kind
import starling.v1.Page
import starling.v1.Role

/** Whether the user is no longer in the room. A blocked user can still read a direct conversation. */
internal val Conversation.hasLeft get() = deleted || role == Role.ROLE_OUTSIDER || (role == Role.ROLE_BANNED && access != Access.ACCESS_DIRECT)

/** The stored conversation list. Its events are the latest entries, newest first, including rooms that were left. */
internal class InboxReplica(connection: Connection, room: String, private val store: CacheStore, private val onEntry: (Conversation) -> Unit) :
    Replica(connection, Record(room)) {
    val list = MutableStateFlow(CachedConversations(emptyList(), false, null))

    /** The entries of a stale page, which are shown but not stored. */
    private var provisional = emptyList<Conversation>()
    private val entries get() = record.page.events.mapNotNull { it.entry }

    override val liveList: LiveList = LiveList({ entries }) { changed ->
        update(record.page, changed + entries)
        changed.forEach(onEntry)
    }

    fun entry(room: String): Conversation? = record.page.events.find { it.entry?.room == room }?.entry

    /** Removes a preview whose message has lost its text. A preview has no TTL of its own. */
    fun redact(source: Record) {
        val last = entry(source.room)?.last ?: return
        if ((last.text + last.preview).isEmpty() || source.page.events.none { it.seq == last.seq && it.fold?.gone == true }) return
        update(record.page, entries.map { if (it.room == source.room) it.copy(last = last.copy(text = "", preview = "")) else it }, record.syncedMs)
    }

    override suspend fun catchUp(): Boolean {
        val first = read(MAX_OBSERVED_CONVERSATIONS)
        val events = first.events.asReversed().toMutableList()
        var page = first
        while (!page.stale && page.events.isNotEmpty() && page.first_seq > page.cut_seq + 1 && events.size < MAX_OBSERVED_CONVERSATIONS) {
            page = read(MAX_OBSERVED_CONVERSATIONS - events.size, page.first_seq) // The frame was full.
            events += page.events.asReversed()
        }
        val loaded = events.mapNotNull { it.entry }.map(liveList::keepPreview)
        provisional = if (page.stale) loaded else emptyList()
        if (page.stale) return false
        update(first, loaded)
        entries.forEach(onEntry)
        return true
    }

    override fun onEvent(event: Event): Boolean {
        liveList.onEvent(event)
        update(Page(head_seq = event.seq, epoch = known.epoch), entries)
        return event.kind != Kind.KIND_RECALL && event.kind != Kind.KIND_EXPIRE // They remove previews.
    }

    override fun set(next: Record) {
        publish(state.value.copy(record = next))
        store.put(keyOf(room)) { next.encode() }
    }

    override fun publish(next: State) {
        super.publish(next)
        val listed = (provisional + entries).distinctBy { it.room }.filterNot { it.hasLeft }.sortedByDescending { it.last?.ts_ms ?: 0 }
        list.value = CachedConversations(listed.map { it.toConversation() }, next.current, next.error)
    }

    private fun update(cursor: Page, all: List<Conversation>, syncedMs: Long = System.currentTimeMillis()) {
        val events = all.distinctBy { it.room }.take(MAX_OBSERVED_CONVERSATIONS).map { Event(detail = Detail(conversation = it)) }
        set(Record(room, Page(events, cursor.head_seq, cursor.epoch), syncedMs))
    }
}
