import Foundation
import XCTest

@testable import Starling

final class ConnectionTests: XCTestCase {
    private let cluster = FakeCluster()

    func testMalformedFrameClosesTheClientAndKeepsTheOutbox() async throws {
        let cases: [([UInt8], String)] = [
            ([2, 0, 0, 0, 0, 0], "version 2"), ([1, 0, 255, 0, 0, 0], "length 4278190080"), ([1, 0, 0, 0, 0, 1, 8], "truncated"),
            (Frame(id: 2, body: Wire.Pong()).withHeader, "not an ack"),
        ]
        for (bytes, reason) in cases {
            let cluster = FakeCluster()
            let (client, node) = try await cluster.connect()
            let send = client.room("lobby").send("kept")
            try await node.take(Wire.Publish.self)
            node.push(bytes: bytes)
            let error = try await fails("protocol_error") { try await client.room("lobby").history() }
            XCTAssert(error.reason.contains(reason), error.reason)
            XCTAssert(node.isClosed.value)
            expect(try await fails("closed") { try await send.ack() }.outcomeUnknown, true)
            expect(try await cluster.connect().1.take(Wire.Publish.self).body.clientMsgId, send.id)
        }
    }

    func testGuestRenewsItsSession() async throws {
        var options = ClientOptions(servers: ["node:1"], guestOf: "shop")
        options.transport = cluster
        options.time = cluster.time
        let client = try await StarlingClient.connect(options)
        defer { client.close() }
        let node = try await cluster.nextNode()
        node.push(Wire.Expiring())
        expect(try await node.take(Wire.Refresh.self).body.token, "")
    }

    func testSilentNodeDelaysTheNextByOneSecond() async throws {
        var options = cluster.options
        options.servers = ["silent:1", "node:1"]
        cluster.time.skip(ms: 1000)
        expect(try await StarlingClient.connect(options).user, "alice")
    }

    func testOnlyAFatalCloseReasonEndsTheClient() async throws {
        let (client, first) = try await cluster.connect()
        first.end("overloaded: try later")
        try await cluster.nextNode().end("replaced: by: another device")
        expect(try await fails("replaced") { try await client.room("lobby").history() }.reason, "by: another device")
    }

    func testWaitingRequestEndsOnCancellationAndOnClose() async throws {
        let (client, _) = try await cluster.connect()
        client.suspend()
        let requests = (0..<2).map { _ in Task { try await client.room("lobby").history() } }
        requests[0].cancel()
        let cancelled = await requests[0].result
        XCTAssertThrowsError(try cancelled.get()) { XCTAssert($0 is CancellationError) }
        client.close()
        try await fails("closed") { try await requests[1].value }
    }

    func testTokenProviderIsNotCancelled() async throws {
        let (called, response, wasCancelled) = (Promise<Void>(), Promise<Void>(), Promise<Bool>())
        var options = cluster.options
        options.token = {
            called.resolve(())
            try? await response.wait()
            wasCancelled.resolve(Task.isCancelled)
            return "a.b.c"
        }
        let client = Task { [options] in try await StarlingClient.connect(options) }
        try await called.wait()
        cluster.time.skip(ms: 30_000)
        try await fails("unauthenticated") { try await client.value }
        response.resolve(())
        expect(try await wasCancelled.wait(), false)
    }

    func testConnectRetriesAfterAResultThatIsNotAJWT() async throws {
        let results = Locked<[String]>(["a.b.c", "<html>Bad Gateway</html>"])
        var options = cluster.options
        options.token = { results.withLock { $0.popLast() ?? "a.b.c" } }
        expect(try await StarlingClient.connect(options).user, "alice")
        expect(results.withLock { $0.count }, 0)
    }

    func testInvalidSettingsAreRefusedWithoutQuotingSecrets() async throws {
        var options = cluster.options
        for servers in [[], [""], ["a b"], ["node:0"], ["node:99999"], ["ftp://node"], ["node/ws"], ["u:secret@node"], ["node?secret"]] {
            options.servers = servers
            expect(try await fails("bad_request") { try await StarlingClient.connect(options) }.reason.contains("secret"), false)
        }
        expect(Origin("[::1]:7400")?.webSocket.absoluteString, "wss://[::1]:7400/ws?split=true")
        options = cluster.options
        options.token = { "<html>secret</html>" }
        let client = try await StarlingClient.open(options, app: "shop", user: "alice")
        let error: StarlingError = try await client.state.wait { state in
            guard case .connecting(let lastError) = state else { return nil }
            return lastError
        }
        client.close()
        XCTAssertFalse(error.reason.contains("secret"))
    }
}
