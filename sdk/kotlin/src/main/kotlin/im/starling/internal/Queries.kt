package im.starling.internal

import kotlinx.serialization.DeserializationStrategy
import kotlinx.serialization.json.Json
import kotlinx.serialization.serializer
import starling.v1.Frame
import starling.v1.Query

/** Nodes omit empty values or send null for them, and newer ones add fields. */
internal val json = Json {
    ignoreUnknownKeys = true
    coerceInputValues = true
    explicitNulls = false
    encodeDefaults = true
}

/** Parses JSON that another user wrote. One bad event must not end a subscription. */
internal inline fun <reified T> parseOrNull(text: String): T? = try {
    if (text.isEmpty()) null else json.decodeFromString<T>(text)
} catch (_: IllegalArgumentException) {
    null
}

/** Runs a query, and returns its JSON response as text. */
internal suspend fun Connection.execute(what: String, vararg args: String): String =
    request(Frame(query = Query(what = what, args = args.toList()))) { it.answer }.json.utf8()

internal suspend inline fun <reified T> Connection.query(what: String, vararg args: String): T = decode(what, serializer<T>(), execute(what, *args))

internal fun <T> decode(what: String, strategy: DeserializationStrategy<T>, text: String): T = try {
    json.decodeFromString(strategy, text)
} catch (e: IllegalArgumentException) {
    throw errorOf("protocol_error", "cannot decode the response to $what", e)
}
