import Foundation
import XCTest

@testable import Starling

/// An entry of sdk/conformance/vectors/frames.json.
private struct Vector: Decodable {
    let name: String
    let hex: String
    let encoded: String?
    let fields: [String: String]?
    let malformed: Bool?

    var bytes: [UInt8] {
        let digits = hex.compactMap { $0.hexDigitValue }
        return stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] << 4 | digits[$0 + 1]) }
    }
}

private func normalized(_ path: String) -> String { path.lowercased().filter { $0 != "_" } }

/// Records the scalars of a message under their paths. `isPresent` says that a zero is encoded too.
private func flatten(_ value: Any, _ path: String, isPresent: Bool = false, into fields: inout [String: String]) {
    let mirror = Mirror(reflecting: value)
    if type(of: value) == [UInt8].self {
        fields[path] = (value as? [UInt8])?.hex.nilIfEmpty
    } else if let constant = value as? any OpenEnum {
        flatten(constant.rawValue, path, into: &fields)
    } else if let style = mirror.displayStyle {
        for (index, child) in mirror.children.enumerated() {
            let name = style == .struct ? ".\(normalized(child.label ?? ""))" : style == .collection ? ".\(index)" : ""
            flatten(child.value, path + name, isPresent: style != .struct, into: &fields)
        }
    } else if isPresent || !["", "0", "false"].contains("\(value)") {
        fields[path] = "\(value)"
    }
}

final class EncodingTests: XCTestCase {
    private func vectors() throws -> [Vector] {
        let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent().path + "/../../conformance/vectors/frames.json"
        return try JSONDecoder().decode([Vector].self, from: Data(contentsOf: URL(fileURLWithPath: file)))
    }

    func testJoinNamesAllItsUsers() {
        var join = Wire.Event(detail: Wire.Detail(users: ["ann", "ben"]))
        (join.kind, join.user) = (.join, "ann")
        XCTAssertEqual(Message(join, room: "").users, ["ann", "ben"])
        XCTAssertTrue(join.changesAccess(of: "ben"))
        XCTAssertFalse(join.changesAccess(of: "cid"))
    }

    func testFramesThatGoEncoded() throws {
        var types = Set<String>()
        for vector in try vectors() {
            if vector.malformed == true {
                XCTAssertThrowsError(try Frame(decoding: vector.bytes), vector.name)
                continue
            }
            let frame = try Frame(decoding: vector.bytes)
            var actual: [String: String] = [:]
            flatten(frame.id, "id", into: &actual)
            if let body = frame.body {
                flatten(body, types.insert(normalized("\(type(of: body))")).memberAfterInsert, into: &actual)
            }
            var expected: [String: String] = [:]
            for (path, text) in vector.fields ?? [:] { expected[normalized(path)] = UInt(text).map { "\(Int(bitPattern: $0))" } ?? text }
            XCTAssertEqual(actual, expected, vector.name)
            XCTAssertEqual(frame.encoded.hex, vector.encoded ?? "", vector.name)
        }
        expect(types.count, Wire.bodies.count)
    }

    func testDamagedFramesDecodeOrFailWithoutATrap() throws {
        let bytes = try XCTUnwrap(vectors().first { $0.name == "events" }).bytes
        for index in bytes.indices {
            var damaged = bytes
            damaged[index] ^= 0x80
            do {
                _ = (try Frame(decoding: damaged).body as? Wire.Events)?.events.map { Message($0, room: "") }
            } catch {
                expect((error as? StarlingError)?.code, "protocol_error")
            }
        }
    }

    func testFramesCanBeSplitAnywhere() throws {
        var splitter = FrameSplitter()
        var ids: [Int] = []
        for byte in (1...3).flatMap({ Frame(id: $0, body: Wire.Refresh(token: "é")).withHeader }) {
            splitter.append(Data([byte]))
            while let frame = try splitter.next() { ids.append(frame.id) }
        }
        expect(ids, [1, 2, 3])
    }

    func testSHA256MatchesThePublishedVectors() {
        expect(SHA256.hex(of: ""), "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855")
        expect(SHA256.hex(of: "abc"), "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad")
        expect(
            SHA256.hex(of: "abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq"),
            "248d6a61d20638b8e5c026930c3e6039a33ce45964ff2167f6ecedd419db06c1")
    }

    func testJSONRoundTrips() {
        let value: JSON = ["text": "\"\\\n\u{1}é🐦", "list": [1, 1.5, true, .null, .int(.max)], "empty": [:]]
        expect(JSON(parsing: value.text), value)
        expect(JSON(parsing: " [-0.5E+1, 2.0, 9223372036854775808]\n"), [-5, 2, 0x1p63])
        expect(JSON(parsing: #"{"\ud800" : "\ud83d\udc26\t\/\udc26"}"#), ["\u{fffd}": "🐦\t/\u{fffd}"])
        expect(JSON.double(.nan).text, "null")
    }

    func testBadMetadataDoesNotFailAnEvent() {
        let deep = #"{"a":"# + String(repeating: "[", count: 500) + String(repeating: "]", count: 500) + "}"
        for text in ["{", "7", deep, "{}x", #"{"a":1,}"#, #"{"a":01}"#, #"{"a":tru}"#, #"{"a":"\u12"}"#, #"{"a":"\x"}"#, #"{"a"#] {
            let message = Message(Wire.Event(content: "kept", detail: Wire.Detail(metadata: text, attachments: text)), room: "")
            expect(message.content, "kept")
            XCTAssertNil(message.metadata, text)
        }
    }

    func testStreamTextIsCutBetweenCodePointsAndHasNoGaps() {
        var text = StreamText(limit: 6)
        expect([text.merge("aé", at: 0), text.merge("éb", at: 1), text.merge("x", at: 5)], [true, true, false])
        expect([text.append("c🐦".utf8), text.append("d".utf8)], [false, false])
        expect(text.string(), "aébc")
    }

    func testDirectRoomsSortUsersByBytes() { expect(directRoomId("🐦", "～"), "dm/3/～/🐦") }
}
