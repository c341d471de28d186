import Foundation
import XCTest

@testable import Starling

private let stay: JSON = ["state": "s", "nodes": ["foreign:1", "d:1", "e:1"], "again_ms": 3_600_000]

extension FakeNode {
    /// Answers the next query, and returns its argument.
    @discardableResult
    fileprivate func answer(_ json: JSON, afterPings pings: Int = 0) async throws -> JSON {
        for _ in 0..<pings { try await take(Wire.Ping.self, Wire.Pong()) }
        return JSON(parsing: try await take(Wire.Query.self, Wire.Answer(json: Array(json.text.utf8))).body.args[0]) ?? .null
    }
}

final class NearestTests: XCTestCase {
    private let cluster = FakeCluster()

    private func connect(_ server: String = "node") async throws -> (StarlingClient, FakeNode) {
        var options = cluster.options
        (options.servers, options.nearest) = ([server], true)
        return try await (StarlingClient.connect(options), cluster.nextNode())
    }

    private func settleAtC() async throws -> StarlingClient {
        let (client, node) = try await connect()
        try await node.answer(["move": "c:1"], afterPings: 1)
        try await cluster.nextNode().answer(stay, afterPings: 1)
        try await eventually(cluster.storage.values) { [cluster] _ in cluster.storage.contains("c:1") }
        return client
    }

    private func editRecord(_ old: String, _ new: String) {
        func edit(_ value: Data) -> Data { Data(String(decoding: value, as: UTF8.self).replacingOccurrences(of: old, with: new).utf8) }
        cluster.storage.values.update { owners in owners = owners.mapValues { $0.mapValues(edit) } }
    }

    private func firstAddress() async throws -> JSON {
        let (client, node) = try await connect()
        defer { client.close() }
        try await node.take(Wire.Ping.self, Wire.Pong())
        return JSON(parsing: try await node.take(Wire.Query.self).body.args[0])?["address"] ?? .null
    }

    func testFailedProbesAndMovesKeepTheSession() async throws {
        let (_, node) = try await connect("[::1]:7400")
        expect(try await node.answer(["probe": ["https://c:1/p"]], afterPings: 1)["address"], "[::1]:7400")
        expect(try await node.answer(["move": "foreign:1"])["probes"]["https://c:1/p"].doubleValue, -1)
        try await node.answer(["move": "http://d:1"])
        try await node.answer(stay)
        XCTAssertFalse(node.isClosed.value)
    }

    func testSessionWithoutTLSAnnouncesNoSearch() async throws {
        expect(try await connect("http://node").1.take(Wire.Hello.self).body.nearest, false)
    }

    func testResumeAndGoawaySearchAgainAndAvatarsFollow() async throws {
        let (client, node) = try await connect()
        try await node.answer(stay, afterPings: 1)
        let profiles = client.profiles.observe(["bob"])
        try await node.answer(["profiles": [["user": "bob", "avatar": "/b"]]])
        try await eventually(profiles) { $0["bob"]?.avatar?.absoluteString == "https://node/b" }
        client.resume()
        try await node.answer(stay, afterPings: 2)  // One checks the connection.
        node.push(Wire.Goaway(search: true))
        try await node.answer(["move": "c:1"], afterPings: 1)
        try await eventually(profiles) { $0["bob"]?.avatar?.absoluteString == "https://c:1/b" }
    }

    func testRefusalOfARememberedAddressIsNotFinal() async throws {
        try await settleAtC().close()
        expect(try await firstAddress(), "c:1")
        editRecord("c:1", "foreign:2")
        expect(try await firstAddress(), "d:1")
    }

    func testNewerAndExpiredRecordsAreNotUsed() async throws {
        try await settleAtC().close()
        editRecord(#""version":1"#, #""version":2"#)
        expect(try await firstAddress(), "node:443")
        editRecord(#""version":2"#, #""version":1"#)
        cluster.time.skip(ms: 30 * 24 * 3_600_000)
        expect(try await firstAddress(), "node:443")
    }

    func testSigningOutDeletesTheAddresses() async throws {
        try await MessageCache.open(settleAtC(), storage: cluster.storage, options: CacheOptions(cluster: "c")).clear()
        XCTAssertFalse(cluster.storage.contains("c:1"))
    }
}
