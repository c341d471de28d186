package im.starling.internal

import java.text.Normalizer

/** A node ends the session of a client that sends a larger frame. */
internal const val MAX_SENT_FRAME_BYTES = 64 shl 10

/** Checked only after OkHttp has read the message. The client closes with `protocol_error`. */
internal const val MAX_RECEIVED_FRAME_BYTES = 1 shl 20

/** Requests wait while more than this is queued on the socket. OkHttp closes a socket at 16 MiB. */
internal const val MAX_UNSENT_BYTES = 1 shl 20

/** Typing signals and ephemeral messages are dropped while more than this is queued on the socket. */
internal const val MAX_UNSENT_BYTES_FOR_SIGNALS = 16 shl 10
internal const val MAX_UNREAD_SOCKET_MESSAGES = 16

internal const val MAX_OUTBOX_SENDS = 4096
internal const val MAX_OUTBOX_BYTES = 16 shl 20

/** What a subscription holds for its collector. It reads the rest from history later. */
internal const val MAX_BUFFERED_EVENTS = 1000
internal const val MAX_BUFFERED_BYTES = 1 shl 20

/** Beyond this, the oldest ephemeral message is dropped. */
internal const val MAX_BUFFERED_EPHEMERAL = 256

internal const val MAX_CACHED_ROOMS = 1000
internal const val MAX_CACHED_ROOM_BYTES = 256 shl 10
internal const val MAX_FAILED_SENDS = 100

internal const val MAX_PAGE_EVENTS = 200
internal const val MAX_WATCHED_USERS = 256
internal const val MAX_OBSERVED_CONVERSATIONS = 200

/** How often a stale conversation list is read again. */
internal const val STALE_LIST_POLL_MS = 5000L
internal const val MAX_PROFILES_PER_REQUEST = 200
internal const val MAX_ALTERNATES = 8
internal const val MAX_SEARCH_STEPS = 16
internal const val MAX_PROBE_URLS = 8
internal const val MAX_USER_ID_BYTES = 128
internal const val MAX_EPHEMERAL_BYTES = 512
internal const val MAX_AVATAR_BYTES = 45 shl 10
internal const val MAX_STREAM_TEXT_BYTES = 32 shl 10
internal const val MAX_STREAM_REASONING_BYTES = 8 shl 10

/** Validates a user ID as nodes do, for requests in which one bad ID would fail the others. */
internal fun checkUserId(user: String) {
    val valid = user.encodeToByteArray().size in 1..MAX_USER_ID_BYTES &&
        user.none { it.isISOControl() } &&
        Normalizer.isNormalized(user, Normalizer.Form.NFC)
    if (!valid) {
        val rule = "1 to $MAX_USER_ID_BYTES bytes in NFC, without control characters"
        throw errorOf("bad_request", "invalid user ID \"${user.take(MAX_USER_ID_BYTES)}\": must be $rule")
    }
}

/** The schema's numbers are unsigned, so a node would read a negative one as a huge one. */
internal fun checkNotNegative(name: String, value: Long): Long {
    if (value < 0) throw errorOf("bad_request", "invalid $name $value: must not be negative")
    return value
}

/** The page size for read receipts that do not fit into one frame. */
internal const val READERS_PER_PAGE: Int = 250
