import Foundation

/// Stores unsent messages and the ``MessageCache``. The SDK makes one call at a time for each user.
///
/// `owner` names a set of values, such as one user's outbox. Keys consist of ASCII letters, digits and hyphens. Values
/// contain message text, but no tokens. The addresses of ``ClientOptions/nearest`` have an owner of their own, whose
/// calls can overlap with a user's.
public protocol Storage: Sendable {
    /// Returns all keys and values of an owner.
    func load(owner: String) async throws -> [String: Data]
    /// Stores a value, either completely or not at all.
    func put(owner: String, key: String, value: Data) async throws
    /// Removes a value, if it exists.
    func delete(owner: String, key: String) async throws
}

/// A ``Storage`` with one file per value. On iOS, pass a folder under Application Support that is excluded from backups.
public struct FileStorage: Storage {
    private static let partialSuffix = ".partial"
    private let directory: URL

    public init(directory: URL) { self.directory = directory }

    public func load(owner: String) async throws -> [String: Data] {
        try await blocking {
            let folder = folder(of: owner)
            guard FileManager.default.fileExists(atPath: folder.path) else { return [:] }
            var values: [String: Data] = [:]
            for name in try FileManager.default.contentsOfDirectory(atPath: folder.path) {
                let file = folder.appendingPathComponent(name)
                if name.hasSuffix(Self.partialSuffix) { try check(unlink(file.path), ignoring: ENOENT) }
                if isKey(name) { values[name] = try Data(contentsOf: file) }
            }
            return values
        }
    }

    public func put(owner: String, key: String, value: Data) async throws {
        try await blocking {
            let file = try file(owner, key)
            try FileManager.default.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
            let partial = file.path + Self.partialSuffix
            let descriptor = creat(partial, 0o600)
            try check(descriptor)
            let handle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
            try handle.write(contentsOf: value)
            try handle.synchronize()
            try handle.close()
            try check(rename(partial, file.path))
        }
    }

    public func delete(owner: String, key: String) async throws {
        try await blocking { try check(unlink(try file(owner, key).path), ignoring: ENOENT) }
    }

    /// User IDs can contain any character, so the name is a hash.
    private func folder(of owner: String) -> URL { directory.appendingPathComponent(SHA256.hex(of: owner), isDirectory: true) }

    private func file(_ owner: String, _ key: String) throws -> URL {
        guard isKey(key) else { throw StarlingError("bad_request", "invalid key \"\(key)\": must consist of letters, digits and hyphens") }
        return folder(of: owner).appendingPathComponent(key, isDirectory: false)
    }

    private func isKey(_ name: String) -> Bool {
        !name.isEmpty && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-") }
    }

    private func check(_ result: Int32, ignoring ignored: Int32 = 0) throws {
        if result < 0, errno != ignored { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
    }
}

/// Runs one user's storage calls in order. The order also holds across clients, so a new client reads what its
/// predecessor was still writing when it closed.
@Loop
struct StorageQueue {
    private static var lastJobs: [Identity: Task<Void, Never>] = [:]
    let identity: Identity

    func add(_ work: @escaping @Loop @Sendable () async -> Void) {
        let previous = Self.lastJobs[identity]
        let job = Task {
            await previous?.value
            await work()
        }
        Self.lastJobs[identity] = job
        Task {
            await job.value
            if Self.lastJobs[identity] == job { Self.lastJobs[identity] = nil }
        }
    }

    /// Queues work and waits for its result. `action` describes it in an error.
    func run<T: Sendable>(_ action: String, _ work: @escaping @Loop @Sendable () async throws -> T) async throws -> T {
        Loop.runPosted()
        let result = Promise<T>()
        add {
            do { result.resolve(try await work()) } catch { result.reject(StarlingError.storage(action, error)) }
        }
        return try await result.wait()
    }
}

extension Identity {
    /// The name of one of the user's sets of values in a ``Storage``. Without a scope, it is the outbox.
    func owner(_ scope: String...) -> String { JSON.array(([app, user] + scope).map(JSON.string)).text }
}
