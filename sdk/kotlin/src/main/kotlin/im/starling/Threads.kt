package im.starling

import im.starling.internal.checkNotNegative
import im.starling.internal.errorOf
import im.starling.internal.toPublish
import im.starling.internal.toThreadState
import starling.v1.Detail
import starling.v1.Frame
import starling.v1.History
import starling.v1.ThreadSelection
import starling.v1.ThreadState as WireThreadState

/** A user's view of a thread. Only [Threads.list] sets [root], [lastReply] and [replies]. */
public data class ThreadState(
    val room: String,
    /** The `seq` of the root message. In an event, 0 means that the user has left the room or that it was deleted: list its threads again. */
    val thread: Long,
    val following: Boolean = false,
    /** The number of replies after [readSeq], at most 1,000. */
    val unread: Long = 0,
    val readSeq: Long = 0,
    /** The newest reply or, if there is none, the root. */
    val lastSeq: Long = 0,
    val lastMs: Long = 0,
    /** Null if the user cannot read the message, or the room is unreachable. */
    val root: MessagePreview? = null,
    val lastReply: MessagePreview? = null,
    val replies: Int = 0,
    /** The current values for the room's [Conversation]. */
    val roomUnreadReplies: Long = 0,
    val roomUnreadThreads: Long = 0,
)

/** One page of followed threads, newest reply first. */
public data class ThreadPage(
    val threads: List<ThreadState>,
    /** Pass it as `pageToken` to get the next page. It is null on the last page. */
    val next: String?,
    /** The sums over all pages, counted as in [Conversation]. */
    val unreadReplies: Long,
    val unreadThreads: Long,
)

/**
 * The threads that the user follows, by writing their root message, replying or being mentioned. In the events of
 * [Inbox.room], [Message.threadState] has each change.
 */
public class Threads internal constructor(private val client: StarlingClient) {
    /** Returns up to 100 threads, by default 25. [room] and [thread] together select one thread, followed or not. */
    public suspend fun list(
        room: String = "",
        thread: Long = 0,
        unread: Boolean = false,
        limit: Int = 0,
        pageToken: String = "",
        linearizable: Boolean = false,
    ): ThreadPage {
        checkNotNegative("thread", thread)
        checkNotNegative("limit", limit.toLong())
        val selection = ThreadSelection(room, thread, unread, pageToken)
        val request = History(client.inbox.room.id, limit = limit, linearizable = linearizable, threads = selection, derived = true)
        val answer = client.connection.request(Frame(history = request)) { it.page }
        val page = answer.threads ?: throw errorOf("unsupported", "this node cannot list threads: upgrade it")
        return ThreadPage(page.threads.map { it.toThreadState() }, page.next_page_token.ifEmpty { null }, page.unread_replies, page.unread_threads)
    }

    /** Makes later replies to the message [root] unread for the user, and notifies the user of them. */
    public fun follow(room: String, root: Long): Outgoing = client.room(room).publish(Draft(Kind.FOLLOW_THREAD, target = root))

    /** Ends a follow, until the user replies or is mentioned again. */
    public fun unfollow(room: String, root: Long): Outgoing = client.room(room).publish(Draft(Kind.FOLLOW_THREAD, target = root, undo = true))

    /** Marks a thread as read on all of the user's devices, up to the reply [upto] or else as far as the inbox has it. */
    public fun markRead(room: String, root: Long, upto: Long = 0): Outgoing {
        val detail = Detail(thread_state = WireThreadState(room, root, read_seq = upto))
        return client.sends.enqueue(Frame(publish = Draft(Kind.READ_THREAD).toPublish(client.inbox.room.id).copy(detail = detail)))
    }

    /** Sends [reply], which must have a [Draft.thread], to its thread and to the room's timeline. */
    public fun replyAlsoInRoom(room: String, reply: Draft): Outgoing {
        val request = reply.toPublish(room)
        return client.sends.enqueue(Frame(publish = request.copy(detail = request.detail?.copy(also_in_room = true))))
    }
}
