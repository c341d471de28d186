/// The shortest time between two reloads. It is randomized, because an event makes all subscribers reload.
private let reloadDelayMs = 250

/// What the replicas of one cache share.
struct CacheContext {
    let client: StarlingClient
    let store: CacheStore
    let options: CacheOptions

    var time: any TimeSource { client.connection.time }
}

/// The progress of a replica's synchronization.
struct SyncStatus {
    var job: Job?
    var isCurrent = false
    var error: StarlingError?
    /// The latest position that is known to exist. A page before it comes from a node that lags.
    var known = Cursor(seq: 0)
}

/// The device's copy of a room or of the inbox.
@Loop
protocol Replica: AnyObject, Sendable {
    var context: CacheContext { get }
    var record: CacheRecord { get set }
    var status: SyncStatus { get set }
    /// Returns the list of a new subscription. Only the inbox has one.
    func makeList() -> LiveList?
    /// Brings the record up to date. Returns false if the room is unreachable.
    func catchUp() async throws -> Bool
    /// Applies the next event to the record. Returns false if the record must be loaded again.
    func apply(_ event: Wire.Event) -> Bool
    /// Stores and shows the record.
    func commit()
    func show()
}

extension Replica {
    func makeList() -> LiveList? { nil }

    /// Catches up and subscribes, in place of any earlier attempt.
    func start() {
        stop()
        guard context.client.connection.session != nil else { return }
        status.job = Job {
            while let delayMs = try await synchronize() { try await context.time.delay(ms: .random(in: delayMs...2 * delayMs)) }
        }
    }

    func stop() {
        status.job?.cancel()
        setStatus(current: false)
    }

    /// Deletes the record.
    func reset() {
        record = CacheRecord(room: record.room, openedMs: record.openedMs)
        status.isCurrent = false
        commit()
    }

    func write(keep: Bool = true) { context.store.set(SHA256.hex(of: record.room), keep && !record.isEmpty ? record : nil) }

    /// Only the leader can move the cursor back.
    func needsLeader(after head: Cursor) -> Bool { status.known.isAhead(of: head) || record.cursor.isAhead(of: head) }

    /// Returns the time until the next attempt, or nil if that would fail too.
    private func synchronize() async throws -> Int? {
        do {
            guard try await catchUp() else {
                setStatus(current: false)
                return Inbox.stalePollMs
            }
            try await follow()
            return reloadDelayMs
        } catch let error as StarlingError {
            try Task.checkCancellation()  // The error of a closed client says nothing about the room.
            let isInvalid = error.category == .cursorInvalid
            if isInvalid || error.isDenial { reset() }
            setStatus(current: false, error: isInvalid ? nil : error)
            return isInvalid ? reloadDelayMs : error.offlineSite.isEmpty ? nil : Inbox.stalePollMs
        }
    }

    /// Applies events until the record must be loaded again.
    private func follow() async throws {
        let list = makeList()
        let feed = try await Feed(context.client.connection, room: record.room, after: record.cursor, list: list)
        defer { feed.close() }
        var isExact = true
        while isExact {
            if let head = feed.confirmed.value?.headSeq, record.cursor.seq >= head { setStatus(current: true) }
            var next: Wire.Event? = try await feed.next()
            while isExact, let event = next {
                status.known = feed.cursor.value
                list?.apply(event)
                isExact = apply(event)
                next = feed.nextBuffered()
            }
            record.syncedMs = context.time.nowMs
            commit()
        }
    }

    private func setStatus(current: Bool, error: StarlingError? = nil) {
        guard status.isCurrent != current || status.error !== error else { return }
        (status.isCurrent, status.error) = (current, error)
        show()
    }
}

extension StarlingError {
    /// The user cannot read the room.
    var isDenial: Bool { ["not_found", "forbidden", "not_member", "deleted"].contains(code) }
}
