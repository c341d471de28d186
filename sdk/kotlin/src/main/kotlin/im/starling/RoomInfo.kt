package im.starling

import kotlinx.serialization.SerialName
import kotlinx.serialization.Serializable
import kotlinx.serialization.json.JsonObject

/** A room's settings, and one page of its members. */
@Serializable
public data class RoomInfo(
    val access: Access = Access.UNKNOWN,
    @SerialName("seq") val headSeq: Long = 0,
    @SerialName("messages") val messageCount: Long = 0,
    @SerialName("members") val memberCount: Long = 0,
    val settings: List<Setting> = emptyList(),
    /** The `seq` of each pinned message. */
    val pinned: List<Long> = emptyList(),
    @SerialName("people") val members: List<Member> = emptyList(),
    /** Another page of members follows. */
    @SerialName("more") val hasMore: Boolean = false,
)

@Serializable
public data class Setting(val name: String, val value: String = "")

@Serializable
public data class Member(
    val user: String,
    val role: Role = Role.UNKNOWN,
    @SerialName("joined_seq") val joinedSeq: Long = 0,
    @SerialName("muted_until_ms") val mutedUntilMs: Long = 0,
    val metadata: JsonObject? = null,
)

/** How far a member has read, and how far the member's devices have received. */
@Serializable
public data class Reader(val user: String, @SerialName("read_seq") val readSeq: Long = 0, @SerialName("delivered_seq") val deliveredSeq: Long = 0)

/** One reaction of one user. */
@Serializable
public data class UserReaction(val user: String, val reaction: String)
