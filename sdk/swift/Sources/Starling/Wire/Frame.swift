import Foundation

private let version: UInt8 = 1
private let headerBytes = 6
/// The header, and the fields that are set when a frame is sent: its ID and attempt.
private let overheadBytes = 32
private let bodyTypes = Dictionary(uniqueKeysWithValues: Wire.bodies.map { ($0.frameField, $0) })

/// A message that can be the body of a frame.
protocol FrameBody: WireMessage {
    static var frameField: Int { get }
}

extension FrameBody {
    /// An error if a node would end the session for a frame of this size.
    var oversized: StarlingError? {
        let size = encoded.count + overheadBytes
        return size > Limits.maxSentFrameBytes ? .tooLarge("a request", size, limit: Limits.maxSentFrameBytes) : nil
    }
}

struct Frame: WireMessage {
    var id = 0
    /// Nil if this release does not know the frame's type.
    var body: (any FrameBody)?

    mutating func read(_ field: Int, _ reader: inout WireReader) throws {
        if field == 1 { return try reader.int64(&id) }
        guard let type = bodyTypes[field] else { return try reader.skip() }
        let decoded: any FrameBody = try reader.nested(type.init())
        body = decoded
    }

    func write(_ writer: inout WireWriter) {
        writer.int64(1, id)
        if let body { writer.delimited(type(of: body).frameField, body.encoded) }
    }

    var withHeader: [UInt8] {
        let payload = encoded
        return [version, 0] + UInt32(payload.count).bigEndianBytes + payload
    }
}

/// Splits a byte stream into frames.
struct FrameSplitter {
    private var buffer: [UInt8] = []
    private var position = 0

    var isMidFrame: Bool { position < buffer.count }

    mutating func append(_ data: Data) {
        buffer.removeFirst(position)
        position = 0
        buffer += data
    }

    /// Returns the next frame, or nil if it is incomplete.
    mutating func next() throws -> Frame? {
        let start = position + headerBytes
        guard start <= buffer.count else { return nil }
        let length = buffer[position + 2..<start].reduce(0) { $0 << 8 | Int($1) }
        guard buffer[position] == version, buffer[position + 1] == 0, length <= Limits.maxReceivedFrameBytes else {
            let header = "version \(buffer[position]), flags \(buffer[position + 1]), length \(length)"
            throw StarlingError("protocol_error", "invalid frame header: \(header)")
        }
        guard start + length <= buffer.count else { return nil }
        position = start + length
        return try Frame(decoding: Array(buffer[start..<position]))
    }
}
