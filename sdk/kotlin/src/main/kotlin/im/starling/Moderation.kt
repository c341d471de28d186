package im.starling

import im.starling.internal.Connection
import im.starling.internal.execute
import im.starling.internal.query
import kotlinx.serialization.SerialName
import kotlinx.serialization.Serializable

/** An entry of the user's block list. */
@Serializable
public data class Block(val user: String, @SerialName("since_ms") val sinceMs: Long = 0)

@Serializable
private class BlocksResponse(val blocks: List<Block> = emptyList(), val more: Boolean = false)

/** Blocks users and reports messages. */
public class Moderation internal constructor(private val connection: Connection) {
    /** Stops a user's direct messages, invitations and mention alerts. Their messages in shared rooms still arrive. */
    public suspend fun block(user: String) {
        connection.execute("users.block", user)
    }

    public suspend fun unblock(user: String) {
        connection.execute("users.unblock", user)
    }

    /** Returns the whole block list, sorted by user ID. */
    public suspend fun blocks(): List<Block> {
        val all = ArrayList<Block>()
        do {
            val page = connection.query<BlocksResponse>("users.blocks", "", all.lastOrNull()?.user.orEmpty())
            all += page.blocks
        } while (page.more && page.blocks.isNotEmpty())
        return all
    }

    /** Reports a message to the app's moderators. [reason] is a short label that your app defines, such as `spam`. */
    public suspend fun report(message: Message, reason: String, note: String = "") {
        connection.execute("reports.add", message.room, "${message.seq}", reason, note)
    }
}
