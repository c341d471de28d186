// Applies events to folded messages, with the same result as a node's folded page.
package im.starling.internal.cache

import starling.v1.Detail
import starling.v1.Event
import starling.v1.Fold
import starling.v1.Kind
import starling.v1.Reaction

private const val MAX_REPLIERS = 5
private val NO_DETAIL = Detail()
private val UNCHANGED = Fold()

private val Event.fields get() = detail ?: NO_DETAIL
private val Event.folded get() = fold ?: UNCHANGED
private val Event.targets get() = fields.target_seq..maxOf(fields.target_seq, fields.upto_seq)

internal val Kind.isMessage get() = this == Kind.KIND_MESSAGE || this == Kind.KIND_ACTION

/** When the message's text must be deleted. */
internal val Event.expiryMs get() = if (fields.ttl_s > 0 && !folded.gone) ts_ms + fields.ttl_s * 1000L else Long.MAX_VALUE

/** Whether the event can change which messages the user may read. */
internal fun Event.changesAccess(me: String) = when (kind) {
    Kind.KIND_JOIN, Kind.KIND_LEAVE -> user == me || me in fields.users
    Kind.KIND_KICK, Kind.KIND_BAN -> fields.subject == me
    else -> kind == Kind.KIND_DELETE
}

/** Returns the event without anything that its author wrote. */
internal fun Event.withoutText() = copy(
    type = "",
    content = "",
    detail = detail?.copy(mentions = null, stream = null, metadata = "", attachments = "", forward = null),
    fold = if (kind.isMessage) folded.copy(gone = true) else fold,
)

/** Returns the record after its next event. */
internal fun Record.after(event: Event, me: String): Record {
    val d = event.fields
    val events = page.events.mapTo(ArrayList()) { it.changedBy(event, me) }
    val isListed = event.kind != Kind.KIND_UNSPECIFIED && event.kind != Kind.KIND_DESCRIBE && event.kind != Kind.KIND_COMMIT
    if (isListed && d.target_seq == 0L && (d.thread == 0L || d.also_in_room)) {
        events += if (event.removed.size > 0) event.withoutText() else event
    }
    val cut = if (event.kind == Kind.KIND_EXPIRE) maxOf(page.cut_seq, minOf(event.targets.last, head)) else page.cut_seq
    return copy(page = page.copy(events = events, head_seq = event.seq, cut_seq = cut), inexact = inexact || needsNode(event))
}

/** Whether the event's effect depends on data that the range does not have. */
private fun Record.needsNode(event: Event) = when (event.kind) {
    Kind.KIND_RECALL -> event.fields.subject.isNotEmpty() || page.events.any { it.seq < event.targets.last && event.targets.first <= it.folded.last_reply }
    else -> event.kind == Kind.KIND_UNSPECIFIED || (event.fields.also_in_room && event.fields.thread <= page.cut_seq)
}

private fun Event.changedBy(event: Event, me: String): Event = when {
    event.kind.isMessage && event.fields.thread == seq -> repliedBy(event)
    seq !in event.targets -> this
    event.kind == Kind.KIND_RECALL && isDeletedBy(event.fields) -> deletedBy(event)
    event.kind == Kind.KIND_PIN -> copy(fold = folded.copy(pinned_by = if (event.fields.undo) 0 else event.seq))
    event.kind == Kind.KIND_REACT && event.removed.size == 0 -> reactedBy(event.fields, event.user == me)
    event.kind == Kind.KIND_EDIT -> editedBy(event)
    else -> this
}

private fun Event.repliedBy(reply: Event) =
    copy(fold = folded.copy(replies = folded.replies + 1, last_reply = reply.seq, repliers = (folded.repliers + reply.user).distinct().take(MAX_REPLIERS)))

private fun Event.deletedBy(recall: Event) =
    withoutText().run { copy(fold = fold?.copy(recalled_by = recall.seq, pinned_by = 0, reactions = emptyList(), edited_ms = 0)) }

/** A recall with a subject erases that user. */
private fun Event.isDeletedBy(recall: Detail) = when {
    recall.undo || folded.recalled_by != 0L -> false
    recall.key.isNotEmpty() -> kind == Kind.KIND_SET && fields.key == recall.key && user == recall.subject
    recall.subject.isEmpty() -> kind.isMessage
    else -> kind != Kind.KIND_SET && recall.subject in listOf(user, fields.subject, fields.forward?.user)
}

private fun Event.reactedBy(change: Detail, own: Boolean): Event {
    val reactions = (folded.reactions + Reaction(change.key)).distinctBy { it.key }.map {
        if (it.key != change.key) it else Reaction(it.key, it.count + (if (change.undo) -1 else 1), if (own) !change.undo else it.mine)
    }
    return copy(fold = folded.copy(reactions = reactions.filter { it.count > 0 }))
}

private fun Event.editedBy(edit: Event): Event {
    val counted = copy(fold = folded.copy(versions = folded.versions + 1, edited_ms = edit.ts_ms))
    val changed = fields.copy(mentions = edit.fields.mentions, stream = edit.fields.stream, metadata = edit.fields.metadata)
    return if (folded.gone) counted else counted.copy(content = edit.content, type = edit.type.ifEmpty { type }, detail = changed)
}
