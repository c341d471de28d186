import Foundation
import XCTest

@testable import Starling

#if canImport(FoundationNetworking)
    import FoundationNetworking
#endif

/// Waits for the first element that meets a condition. The deadline only ends a failing test.
@discardableResult
func eventually<S: AsyncSequence & Sendable>(
    _ sequence: S, file: StaticString = #filePath, line: UInt = #line, _ condition: @escaping @Sendable (S.Element) -> Bool
) async throws -> S.Element where S.Element: Sendable {
    let search = Task { try await sequence.first(where: condition) }
    let found = try await SystemTime().timeout(ms: 60_000) { try await search.value }
    return try XCTUnwrap(found ?? nil, "the condition was not met", file: file, line: line)
}

/// Checks that work throws an error with a code, and returns that error.
@discardableResult
func fails<T>(
    _ code: String, file: StaticString = #filePath, line: UInt = #line, _ work: () async throws -> T
) async throws -> StarlingError {
    var thrown: StarlingError?
    do { _ = try await work() } catch let error as StarlingError { thrown = error }
    XCTAssertEqual(thrown?.code, code, thrown?.reason ?? "", file: file, line: line)
    return try XCTUnwrap(thrown, file: file, line: line)
}

/// Like XCTAssertEqual, but the arguments can await.
func expect<T: Equatable>(_ actual: T, _ expected: T, file: StaticString = #filePath, line: UInt = #line) {
    XCTAssertEqual(actual, expected, file: file, line: line)
}

func temporaryFolder(_ test: XCTestCase) throws -> URL {
    let folder = FileManager.default.temporaryDirectory.appendingPathComponent(newId())
    try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
    test.addTeardownBlock { try FileManager.default.removeItem(at: folder) }
    return folder
}

/// Delays under a second take no time. A longer one lasts until the test skips delays of its length.
struct FakeTime: TimeSource {
    let now = Observed(1_000_000)
    private let skipped = Observed<Set<Int>>([])

    var nowMs: Int { now.value }

    func sleep(ms: Int) async throws { try await skipped.wait { ms < 1000 || $0.contains(ms) ? () : nil } }

    func skip(ms: Int) {
        now.update { $0 += ms }
        skipped.update { $0.insert(ms) }
    }
}

struct MemoryStorage: Storage {
    let values = Observed<[String: [String: Data]]>([:])
    let isFull = Observed(false)

    func load(owner: String) -> [String: Data] { values.value[owner] ?? [:] }

    func put(owner: String, key: String, value: Data) throws {
        if isFull.value { throw POSIXError(.ENOSPC) }
        values.update { $0[owner, default: [:]][key] = value }
    }

    func delete(owner: String, key: String) { values.update { $0[owner]?[key] = nil } }

    func contains(_ text: String) -> Bool { values.value.values.flatMap { $0.values }.contains { $0.range(of: Data(text.utf8)) != nil } }
}

/// One connection, on which the test plays the node. It accepts every client as alice.
struct FakeNode: Socket {
    let incoming = Observed<[Result<Data, StarlingError>]>([])
    /// The client's frames that the test has not taken.
    let requests = Observed<[Frame]>([])
    let isClosed = Observed(false)
    private let splitter = Locked(FrameSplitter())

    func send(_ data: Data) {
        splitter.withLock { splitter in
            splitter.append(data)
            while let frame = try? splitter.next() {
                requests.update { $0.append(frame) }
                if frame.body is Wire.Hello { push(Wire.Welcome(app: "shop", user: "alice", limits: Wire.Limits(inFlight: 8)), frame.id) }
            }
        }
    }

    func receive() async throws -> Data {
        let next = try await incoming.wait { $0.first }
        incoming.update { $0.removeFirst() }
        return try next.get()
    }

    func close() {
        isClosed.set(true)
        end("")
    }

    func end(_ reason: String) { incoming.update { $0.append(.failure(StarlingError(closeReason: reason))) } }

    func push(bytes: [UInt8]) { incoming.update { $0.append(.success(Data(bytes))) } }

    func push(_ body: any FrameBody, _ id: Int = 0) { push(bytes: Frame(id: id, body: body).withHeader) }

    /// Waits for the next request of a type that is not about the inbox, and responds to it if there is a response.
    @discardableResult
    func take<T: FrameBody>(
        _: T.Type, _ response: (any FrameBody)? = nil, file: StaticString = #filePath, line: UInt = #line
    ) async throws -> (id: Int, body: T) {
        @Sendable func matches(_ frame: Frame) -> Bool { frame.body is T && (frame.body as? Wire.History)?.room != "inbox/alice" }
        let frame = try await eventually(requests, file: file, line: line) { $0.contains(where: matches) }.filter(matches)[0]
        requests.update { $0.removeAll { $0.id == frame.id } }
        if let response { push(response, frame.id) }
        return (frame.id, try XCTUnwrap(frame.body as? T))
    }
}

/// The host "silent" never completes a handshake, and "foreign" refuses every client.
struct FakeCluster: Transport {
    let time = FakeTime()
    let storage = MemoryStorage()
    private let nodes = Observed<[FakeNode]>([])

    var options: ClientOptions {
        var options = ClientOptions(servers: ["node:1"], storage: storage) { "a.b.c" }
        options.transport = self
        options.time = time
        options.heartbeat = .seconds(3600)
        return options
    }

    func connect(to url: URL, subprotocol: String) async throws -> any Socket {
        if url.host == "silent" { try await Promise<Void>().wait() }
        let node = FakeNode()
        if url.host == "foreign" { node.end("unauthenticated: unknown app") } else { nodes.update { $0.append(node) } }
        return node
    }

    func send(_ request: URLRequest) throws -> (Data, HTTPURLResponse) { throw URLError(.cannotConnectToHost) }

    func nextNode() async throws -> FakeNode {
        let node = try await eventually(nodes) { !$0.isEmpty }[0]
        nodes.update { $0.removeFirst() }
        return node
    }

    func connect() async throws -> (StarlingClient, FakeNode) { try await (StarlingClient.connect(options), nextNode()) }
}

func messages(_ seqs: some Sequence<Int>, text: String = "text") -> [Wire.Event] {
    seqs.map { Wire.Event(seq: $0, user: "bob", kind: .message, content: "\(text) \($0)", msgId: "\(text)-\($0)") }
}
