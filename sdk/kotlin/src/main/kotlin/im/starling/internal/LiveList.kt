package im.starling.internal

import starling.v1.Conversation
import starling.v1.Event
import starling.v1.Kind
import starling.v1.ListOptions
import starling.v1.ListUpdate
import starling.v1.Role

/** The state of a conversation in an inbox event. A scheduled message only names its room. */
internal val Event.entry: Conversation? get() = detail?.conversation?.takeIf { kind != Kind.KIND_LATER && it.room.isNotEmpty() }

internal val Conversation.isListed: Boolean get() = !deleted && role != Role.ROLE_OUTSIDER && role != Role.ROLE_BANNED

/** Finds the changes to the [known] conversations in a subscription to the inbox. [onChange] gets the latest first. */
internal class LiveList(private val known: () -> List<Conversation>, private val onChange: (List<Conversation>) -> Unit) {
    /** The current node sends ListUpdate frames. */
    var live: Boolean = false

    fun options(): ListOptions = ListOptions(known = known().filter { it.version != 0L && it.isListed }.map { it.version })

    fun onUpdate(update: ListUpdate) {
        val removed = known().filter { it.version in update.removed }.map { it.copy(role = Role.ROLE_OUTSIDER, last = null) }
        onChange(update.events.asReversed().mapNotNull { it.entry }.map(::keepPreview) + removed)
    }

    /** In a live list, an event changes only an entry without a version, whose removal the node cannot report. */
    fun onEvent(event: Event) {
        val thread = event.detail?.thread_state
        val old = find(event.entry?.room ?: thread?.room)
        if (live && old?.version != 0L) return
        val next = event.entry ?: thread?.let { old?.copy(unread_replies = it.room_unread_replies, unread_threads = it.room_unread_threads, version = 0) }
        if (next != null) onChange(listOf(next))
    }

    /** The entry of an unreachable room may lack the text of a preview that the list has. */
    fun keepPreview(entry: Conversation): Conversation {
        if (!entry.stale || entry.last?.seq == 0L) return entry
        val last = find(entry.room)?.last
        return if (last?.seq == entry.last?.seq) entry.copy(last = last) else entry
    }

    private fun find(room: String?): Conversation? = known().find { it.room == room }
}
