package im.starling.internal

import im.starling.StarlingError
import okio.Buffer
import okio.ByteString
import starling.v1.Frame
import java.io.IOException

private const val VERSION = 1
private const val HEADER_BYTES = 6

/** The header, and the fields that are set when a frame is sent: its ID and attempt. */
private const val OVERHEAD_BYTES = 32

internal fun encodeFrame(frame: Frame): ByteString {
    val payload = frame.encode()
    return Buffer().writeByte(VERSION).writeByte(0).writeInt(payload.size).write(payload).readByteString()
}

/** Returns an error if a node would end the session for this frame. */
internal fun oversized(frame: Frame): StarlingError? {
    val bytes = Frame.ADAPTER.encodedSize(frame) + OVERHEAD_BYTES
    if (bytes <= MAX_SENT_FRAME_BYTES) return null
    return limitError("too_large", "a request of $bytes bytes exceeds the limit of $MAX_SENT_FRAME_BYTES bytes", MAX_SENT_FRAME_BYTES)
}

/** Takes the complete frames from a buffer, and leaves the rest. */
internal fun decodeFrames(buffer: Buffer): List<Frame> {
    val frames = ArrayList<Frame>()
    try {
        while (buffer.size >= HEADER_BYTES) {
            val header = buffer.peek()
            val version = header.readByte().toInt()
            val flags = header.readByte().toInt()
            val length = header.readInt()
            if (version != VERSION || flags != 0 || length !in 0..MAX_RECEIVED_FRAME_BYTES) {
                throw errorOf("protocol_error", "invalid frame header: version $version, flags $flags, length $length")
            }
            if (buffer.size < HEADER_BYTES + length) break
            buffer.skip(HEADER_BYTES.toLong())
            frames += Frame.ADAPTER.decode(buffer.readByteString(length.toLong()))
        }
    } catch (e: IOException) {
        throw errorOf("protocol_error", "cannot decode a frame: $e", e)
    } catch (e: RuntimeException) {
        throw errorOf("protocol_error", "cannot decode a frame: $e", e)
    }
    return frames
}
