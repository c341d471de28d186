package im.starling.internal

import okio.Buffer
import okio.ByteString.Companion.encodeUtf8

private fun Byte.isContinuation() = toInt() and 0xc0 == 0x80

/** Converts an offset in bytes of UTF-8, which nodes send, to a string index. */
internal fun utf16Index(text: String, offset: Int): Int {
    val bytes = text.encodeUtf8()
    return bytes.substring(0, offset.coerceIn(0, bytes.size)).utf8().length
}

/** Growing text of at most [limit] bytes, addressed by UTF-8 offsets. */
internal class Utf8Buffer(private val limit: Int) {
    private val bytes = Buffer()

    /** The first half of a surrogate pair, until the second half arrives. */
    private var surrogate = ""
    private var full = false
    val size: Int get() = bytes.size.toInt()

    /** Adds the whole characters that fit, and returns whether that was everything. */
    fun append(text: String): Boolean {
        if (full) return false
        val joined = surrogate + text
        surrogate = if (joined.lastOrNull()?.isHighSurrogate() == true) joined.takeLast(1) else ""
        val encoded = joined.dropLast(surrogate.length).encodeUtf8()
        var end = minOf(encoded.size, limit - size)
        while (end in 1 until encoded.size && encoded[end].isContinuation()) end--
        bytes.write(encoded, 0, end)
        full = end < encoded.size
        return !full
    }

    /** Adds text that starts at [offset], without the part that is already here. Returns false if it would leave a gap. */
    fun merge(offset: Int, text: String): Boolean {
        if (text.isEmpty()) return true
        if (offset !in 0..size) return false
        val encoded = text.encodeUtf8()
        if (size - offset < encoded.size) append(encoded.substring(size - offset).utf8())
        return true
    }

    /** Returns the text from a byte offset on. */
    fun from(offset: Int): String = bytes.copy().apply { skip(offset.toLong().coerceIn(0, size)) }.readUtf8()
}
