package im.starling

import im.starling.internal.MAX_EPHEMERAL_BYTES
import im.starling.internal.READERS_PER_PAGE
import im.starling.internal.StreamReader
import im.starling.internal.Uploader
import im.starling.internal.checkNotNegative
import im.starling.internal.execute
import im.starling.internal.limitError
import im.starling.internal.newId
import im.starling.internal.of
import im.starling.internal.query
import im.starling.internal.toPage
import im.starling.internal.toPublish
import kotlinx.coroutines.flow.Flow
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonNull
import kotlinx.serialization.json.JsonObject
import starling.v1.CancelStream
import starling.v1.Create
import starling.v1.Detail
import starling.v1.Frame
import starling.v1.History
import starling.v1.Signal
import java.io.File
import java.io.InputStream
import starling.v1.Access as WireAccess
import starling.v1.Conversation as WireConversation
import starling.v1.Visibility as WireVisibility

/**
 * A room, as the client's user sees it. Get one with [StarlingClient.room]. Methods that return an [Outgoing] queue an
 * event in the outbox and return at once, also while the client is offline.
 */
public class Room internal constructor(internal val client: StarlingClient, public val id: String) {
    private val connection get() = client.connection

    /**
     * Subscribes to the events after a cursor, or to new events if it is null. `Cursor(0)` starts at the beginning.
     * It returns when a node confirms. Close the subscription when you no longer need it.
     */
    public suspend fun subscribe(after: Cursor? = null): Subscription {
        checkNotNegative("seq", after?.seq ?: 0)
        return Subscription(connection, id, after, withSignals = true).start()
    }

    /**
     * Returns messages in their current state, with edits and reactions applied, and membership changes. By default it
     * returns the newest page between [after] and [before].
     *
     * @param oldest If the range exceeds [limit], return its oldest messages instead of its newest.
     * @param thread Read the thread under the message with this `seq`.
     * @param limit The page size, at most 200.
     * @param fromMs Start at this Unix time instead of [after].
     * @param linearizable Include every event acknowledged before the request. By default the nearest replica answers.
     */
    public suspend fun history(
        after: Long = 0,
        before: Long = 0,
        oldest: Boolean = false,
        thread: Long = 0,
        pinned: Boolean = false,
        limit: Int = 0,
        fromMs: Long = 0,
        linearizable: Boolean = false,
    ): Page = read(
        History(
            room = id,
            after_seq = after,
            before_seq = checkNotNegative("before", before),
            folded = true,
            newest = !oldest,
            thread = checkNotNegative("thread", thread),
            pinned = pinned,
            limit = limit,
            from_ms = fromMs,
            linearizable = linearizable,
        ),
    )

    /** Returns up to 200 raw events after a `seq`. Edits and reactions are separate events. */
    public suspend fun events(after: Long = 0, limit: Int = 0, linearizable: Boolean = false): Page =
        read(History(room = id, after_seq = after, limit = limit, linearizable = linearizable))

    /** Sends a message. To reply in a thread, pass its root as [thread]. [publish] has more options. */
    public fun send(
        content: String,
        replyTo: Long = 0,
        thread: Long = 0,
        mentions: List<String> = emptyList(),
        attachments: List<FileInfo> = emptyList(),
        metadata: JsonObject? = null,
    ): Outgoing = publish(
        Draft(content = content, replyTo = replyTo, thread = thread, mentions = Mentions(mentions), attachments = attachments, metadata = metadata),
    )

    /** Sends an event of any kind. Most other methods are shortcuts for this one. */
    public fun publish(draft: Draft): Outgoing = client.sends.enqueue(Frame(publish = draft.toPublish(id)))

    /** Creates the room, with the user as its owner. */
    public fun create(access: Access): Outgoing =
        client.sends.enqueue(Frame(create = Create(room = id, client_msg_id = newId(), access = WireAccess.entries[access.ordinal])))

    /** Replaces the text of the user's message. Null [mentions] and [metadata] stay as they are, and empty ones are cleared. */
    public fun edit(seq: Long, content: String, mentions: Mentions? = null, metadata: JsonObject? = null): Outgoing =
        publish(Draft(Kind.EDIT, content, target = seq, mentions = mentions, metadata = metadata))

    /** Deletes a message for everyone, or all messages from [seq] to [upto]. */
    public fun delete(seq: Long, upto: Long = 0): Outgoing = publish(Draft(Kind.RECALL, target = seq, upto = upto))

    /** Copies a message of another room into this one, with its attachments and the name of its author. */
    public fun forward(message: Message): Outgoing = publish(Draft(forward = Forward(message.room, message.seq)))

    /** Schedules a message for a Unix time, at most a year ahead. It waits in the user's inbox until then. */
    public fun schedule(content: String, atMs: Long): Outgoing = toInbox(Draft(Kind.LATER, content, untilMs = atMs), WireConversation())

    public fun react(seq: Long, reaction: String): Outgoing = publish(Draft(Kind.REACT, target = seq, key = reaction))

    public fun unreact(seq: Long, reaction: String): Outgoing = publish(Draft(Kind.REACT, target = seq, key = reaction, undo = true))

    public fun pin(seq: Long): Outgoing = publish(Draft(Kind.PIN, target = seq))

    public fun unpin(seq: Long): Outgoing = publish(Draft(Kind.PIN, target = seq, undo = true))

    /** Joins the room, or accepts an invitation. */
    public fun join(): Outgoing = publish(Draft(Kind.JOIN))

    /**
     * Makes another user a member. It needs a backend's token that may manage the room. [historyVisibility] overrides
     * the group's setting `history_visibility` for this member.
     */
    public fun addMember(user: String, historyVisibility: HistoryVisibility? = null): Outgoing {
        val visibility = WireVisibility.entries[historyVisibility?.ordinal?.plus(1) ?: 0]
        return client.sends.enqueue(Frame(publish = Draft(Kind.JOIN).toPublish(id).copy(act_as = user, detail = Detail(visibility = visibility))))
    }

    /** Leaves the room, or declines an invitation. */
    public fun leave(): Outgoing = publish(Draft(Kind.LEAVE))

    public fun invite(user: String): Outgoing = publish(Draft(Kind.INVITE, subject = user))

    /** Removes a user. Unlike a ban, this does not stop the user from joining again. */
    public fun kick(user: String): Outgoing = publish(Draft(Kind.KICK, subject = user))

    public fun ban(user: String): Outgoing = publish(Draft(Kind.BAN, subject = user))

    public fun unban(user: String): Outgoing = publish(Draft(Kind.BAN, subject = user, undo = true))

    /** Stops a user from sending until a Unix time. */
    public fun mute(user: String, untilMs: Long): Outgoing = publish(Draft(Kind.MUTE, subject = user, untilMs = untilMs))

    public fun setRole(user: String, role: Role): Outgoing = publish(Draft(Kind.APPOINT, subject = user, role = role))

    /** Changes a room setting, such as `title`. An empty value removes it. */
    public fun setSetting(name: String, value: String): Outgoing = publish(Draft(Kind.SET, value, key = name))

    /** Marks the room as read up to a message on all of the user's devices, and notifies the current subscribers. */
    public fun markRead(upto: Message): Outgoing {
        client.signals.send(Signal(room = id, read_seq = upto.seq))
        return mark("read", readUpto(upto))
    }

    /** Reports that this device has received the messages up to this one. */
    public fun markDelivered(upto: Message): Outgoing = mark("delivered", WireConversation(delivered_seq = upto.seq))

    /** Hides the messages from [fromSeq] to [upto] on all of the user's devices. Other users still see them. */
    public fun hide(upto: Message, fromSeq: Long = upto.seq): Outgoing = mark("hidden", readUpto(upto).copy(hidden = listOf(fromSeq, upto.seq)))

    /** Sets [Conversation.markedUnread]. */
    public fun markUnread(unread: Boolean = true): Outgoing = mark("unread", WireConversation(unread = unread))

    /** Sets [Conversation.pinned]. */
    public fun pinConversation(pinned: Boolean = true): Outgoing = mark("pinned", WireConversation(pinned = pinned))

    /** Sets [Conversation.archived]. */
    public fun archiveConversation(archived: Boolean = true): Outgoing = mark("archived", WireConversation(archived = archived))

    /** Turns off the user's notifications for this room until a Unix time. 0 turns them on. */
    public fun muteConversation(untilMs: Long): Outgoing = mark("muted", WireConversation(muted_until_ms = untilMs))

    /** Sets [Conversation.notify]. Null returns to the user's default. */
    public fun setNotify(level: NotifyLevel?): Outgoing = mark("notify", WireConversation(notify = level?.name.orEmpty().lowercase()))

    /** Reports whether the user is typing. Call it with true on each keystroke: the SDK limits the rate, and the state expires. */
    public fun setTyping(typing: Boolean): Unit = client.signals.setTyping(id, typing)

    /** Sends a message of at most 512 bytes to the current subscribers. It is not stored and may be lost. */
    public fun sendEphemeral(content: String) {
        val bytes = content.encodeToByteArray().size
        if (bytes > MAX_EPHEMERAL_BYTES) {
            throw limitError("too_large", "an ephemeral message of $bytes bytes exceeds the limit of $MAX_EPHEMERAL_BYTES bytes", MAX_EPHEMERAL_BYTES)
        }
        client.signals.send(Signal(room = id, live = content))
    }

    /** Returns the room's settings, and up to 200 members whose IDs sort after [afterUser]. */
    public suspend fun info(afterUser: String = ""): RoomInfo =
        if (afterUser.isEmpty()) connection.query("rooms.show", id) else connection.query("rooms.show", id, afterUser)

    /** Returns each member's read and delivery positions. The room must have at most 1,000 members. */
    public suspend fun readers(): List<Reader> {
        try {
            return connection.query<List<Reader>?>("rooms.readers", id).orEmpty()
        } catch (e: StarlingError) {
            if (e.code != "too_large") throw e
        }
        val all = ArrayList<Reader>()
        do {
            val page = connection.query<List<Reader>?>("rooms.readers", id, "$READERS_PER_PAGE", all.lastOrNull()?.user.orEmpty()).orEmpty()
            all += page
        } while (page.size >= READERS_PER_PAGE)
        return all
    }

    /** Returns up to 200 reactions to a message. Pass the last one as [after] to get the next page. */
    public suspend fun reactions(seq: Long, after: UserReaction? = null): List<UserReaction> =
        connection.query<List<UserReaction>?>("rooms.reactions", id, "$seq", after?.user.orEmpty(), after?.reaction.orEmpty()).orEmpty()

    /** Calls a deployed function in this room. Retries use the same [callId], so its effects happen once. */
    public suspend fun call(function: String, input: JsonElement = JsonNull, callId: String = newId()): JsonElement =
        connection.query<JsonObject>("functions.call", id, function, callId, input.toString())["output"] ?: JsonNull

    /**
     * Uploads a file, and resumes after a lost connection. To attach it, pass the result to [send].
     *
     * @param onProgress Gets the bytes that the node has received, and the total.
     * @param open Returns a new stream of the same content on each call, such as `ContentResolver.openInputStream`.
     */
    public suspend fun upload(name: String, mime: String = "", onProgress: (Long, Long) -> Unit = { _, _ -> }, open: () -> InputStream): FileInfo =
        Uploader(client, id, name, mime, open).upload(onProgress)

    /** Uploads a file from the file system. */
    public suspend fun upload(file: File, mime: String = "", onProgress: (Long, Long) -> Unit = { _, _ -> }): FileInfo =
        upload(file.name, mime, onProgress, file::inputStream)

    /** Returns download URLs for a file of this room. They expire after a few minutes. */
    public suspend fun fileLinks(fileId: String): FileLinks {
        val links = connection.query<FileLinks>("files.show", id, fileId)
        return FileLinks(connection.resolve(links.url).toString(), links.thumbnail?.let { connection.resolve(it).toString() }, links.expiresMs)
    }

    /** Opens a streamed message, whose text readers see while it is written. Cancelling the call ends the message as cancelled. */
    public suspend fun openStream(replyTo: Long = 0, thread: Long = 0): StreamWriter = StreamWriter.open(this, replyTo, thread)

    /**
     * Emits a streamed message as it grows, and completes after its final state. It resumes after a reconnect. A slow
     * collector skips intermediate states. A message that is not being streamed is emitted once.
     */
    public fun readStream(message: Message): Flow<StreamSnapshot> = StreamReader.read(this, message)

    /** Ends a streamed message with its text so far, and returns its final state. */
    public suspend fun cancelStream(seq: Long): StreamState =
        StreamState.entries.of(connection.request(Frame(cancel_stream = CancelStream(room = id, seq = seq))) { it.appended }.state)

    /** Allows or denies a tool call that awaits approval in a bot's answer. Only the user who asked may decide. */
    public suspend fun approveToolCall(seq: Long, callId: String, approved: Boolean) {
        connection.execute("bots.approve", id, "$seq", callId, "$approved")
    }

    override fun toString(): String = "Room($id)"

    /** Reads one message from the room's leader. */
    internal suspend fun fetch(seq: Long, thread: Long): Page = history(after = seq - 1, before = seq + 1, thread = thread, linearizable = true)

    private suspend fun read(request: History): Page {
        checkNotNegative("after", request.after_seq)
        checkNotNegative("limit", request.limit.toLong())
        return connection.request(Frame(history = request)) { it.page }.toPage(id)
    }

    private fun readUpto(message: Message) = WireConversation(read_seq = message.seq, read_messages = message.seq - message.uncounted)

    private fun mark(key: String, fields: WireConversation) = toInbox(Draft(Kind.MARK, key = key), fields)

    private fun toInbox(draft: Draft, fields: WireConversation) =
        client.sends.enqueue(Frame(publish = draft.toPublish(client.inbox.room.id, fields.copy(room = id))))
}
