package im.starling.internal

import im.starling.StarlingError
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.ensureActive
import starling.v1.Error as WireError

/** The codes of errors that would end the next session too. Their close codes start at 3500. */
private val FATAL_CODES = setOf("unauthenticated", "protocol_error", "too_large", "bad_request", "unsupported", "forbidden", "replaced")

internal val StarlingError.isFatal: Boolean get() = code in FATAL_CODES

internal fun WireError.toError(cause: Throwable? = null): StarlingError = when (code) {
    "bad_request" -> StarlingError.InvalidRequest(this, cause)
    "unauthenticated", "token_expired" -> StarlingError.Unauthenticated(this, cause)
    "forbidden", "not_member", "muted", "too_late" -> StarlingError.Forbidden(this, cause)
    "not_found", "deleted" -> StarlingError.NotFound(this, cause)
    "conflict", "exists", "already_member" -> StarlingError.Conflict(this, cause)
    "rejected" -> StarlingError.Rejected(this, cause)
    "too_large", "too_many", "rate_limited" -> StarlingError.LimitExceeded(this, cause)
    "too_far", "epoch_changed" -> StarlingError.CursorInvalid(this, cause)
    "region" -> StarlingError.WrongRegion(this, cause)
    "closed", "replaced" -> StarlingError.Closed(this, cause)
    else -> if (retryable || code == "unavailable") StarlingError.Unavailable(this, cause) else StarlingError.Other(this, cause)
}

internal fun errorOf(code: String, message: String, cause: Throwable? = null): StarlingError = WireError(code, message).toError(cause)

internal fun unavailable(message: String, cause: Throwable? = null): StarlingError = WireError("unavailable", message, retryable = true).toError(cause)

internal fun limitError(code: String, message: String, limit: Int): StarlingError = WireError(code, message, limit = limit.toLong()).toError()

/** Converts a WebSocket close frame, whose reason is "code: message". */
internal fun closeError(closeCode: Int, reason: String): StarlingError {
    val match = Regex("([a-z_]+): (.*)", RegexOption.DOT_MATCHES_ALL).matchEntire(reason)
    if (match == null || closeCode !in 3000..3999) return unavailable("the node closed the connection with code $closeCode $reason".trim())
    return WireError(match.groupValues[1], match.groupValues[2], retryable = closeCode < 3500).toError()
}

/**
 * Runs the application's code and captures its failure. A cancellation propagates only if it is that of the caller,
 * so a timeout inside the application's code is an ordinary failure.
 */
internal suspend fun <T> catching(block: suspend () -> T): Result<T> = try {
    Result.success(block())
} catch (e: Exception) {
    currentCoroutineContext().ensureActive()
    Result.failure(e)
}
