import Foundation

/// It names no user, because the record is read before a node has named one.
private let owner = #"["nodes"]"#
private let version = 1
/// Limits the use of stored addresses, because a name can pass to another owner.
private let maxAgeMs: UInt = 30 * 24 * 3_600_000
/// How many learned addresses are tried before the configured ones.
private let earlyFallbacks = 2

/// The configured addresses, and those that `NearestSearch` has found.
@Loop
final class KnownNodes {
    let given: [Origin]
    private let options: ClientOptions
    private let key: String
    /// All clients share this queue, as they share the owner.
    private let queue = StorageQueue(identity: Identity(app: "", user: ""))
    private var mustLoad: Bool
    private var record = JSON.null

    init(_ options: ClientOptions) throws {
        given = try options.validatedOrigins()
        self.options = options
        key = SHA256.hex(of: given.map { $0.description }.joined(separator: " "))
        mustLoad = options.nearest
    }

    var state: String { record["state"].stringValue }

    /// All addresses, in the order to try them. Learned ones come first only if one has worked.
    var order: [Origin] {
        guard let last = parse(record["last"].stringValue) else { return given }
        let nodes = record["nodes"].strings.compactMap { parse($0) }
        let early = Array(nodes.prefix(isLearned(last) ? earlyFallbacks : 0))
        return [[last], early, given, nodes].joined().distinct { $0 }
    }

    /// A learned address may have passed to another cluster, so its failures never end the client.
    func isLearned(_ origin: Origin) -> Bool { options.nearest && !given.contains(origin) }

    /// Parses an address that a node has sent. Returns nil unless it uses TLS.
    func parse(_ address: String) -> Origin? {
        guard let origin = Origin(address), origin.isSecure else { return nil }
        return given.first { $0.isSecure && $0.address == origin.address } ?? origin
    }

    /// Reads the stored record once, and deletes expired ones. An unreadable storage counts as empty.
    func load() async throws {
        guard mustLoad, let storage = options.storage else { return }
        let values = try? await queue.run("load the nodes' addresses") { try await storage.load(owner: owner) }
        try Task.checkCancellation()
        mustLoad = false
        for (name, value) in values ?? [:] {
            guard let stored = JSON(parsing: String(decoding: value, as: UTF8.self)), stored["version"].intValue == version else {
                continue
            }
            if (options.time.nowMs &- stored["saved_ms"].intValue).magnitude >= maxAgeMs {
                queue.add { try? await storage.delete(owner: owner, key: name) }
            } else if name == key {
                record = stored
            }
        }
    }

    /// Keeps the advice of the node at `origin`. After a failed write, only this client knows it.
    func remember(_ origin: Origin, nodes: [String], state: String) async {
        record = [
            "version": .int(version), "saved_ms": .int(options.time.nowMs), "last": .string(origin.address),
            "nodes": .array(nodes.prefix(Limits.maxAlternates).map(JSON.string)), "state": .string(state),
        ]
        guard let storage = options.storage else { return }
        let value = Data(record.text.utf8)
        try? await queue.run("store the nodes' addresses") { try await storage.put(owner: owner, key: self.key, value: value) }
    }

    /// Deletes the stored records, which show roughly where the user was. The client must be closed.
    func clear() async throws {
        guard let storage = options.storage else { return }
        try await queue.run("delete the nodes' addresses") { try await storage.deleteAll(owner: owner) }
    }
}
