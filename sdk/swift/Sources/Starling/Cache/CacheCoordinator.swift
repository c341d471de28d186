/// How long inbox changes are collected before the rooms without a view catch up.
private let sweepDelayMs = 30_000
/// A stored room catches up after this time, even if the inbox reports no change.
private let refreshIntervalMs = 3_600_000

/// Decides which rooms are stored, and when each one synchronizes.
@Loop
final class CacheCoordinator: ConnectionListener {
    let context: CacheContext
    let inbox: InboxReplica
    let failed: FailedSends

    private let startedMs: Int
    private let inboxChanged = Wakeup()
    private var rooms: [String: RoomReplica] = [:]
    private var sessionJobs: [Job] = []
    private var isClosed = false

    init(_ client: StarlingClient, storage: any Storage, options: CacheOptions) async throws {
        guard client.sends.onFinished == nil else { throw StarlingError("bad_request", "the client already has a cache") }
        let identity = client.sends.writes.identity
        let store = CacheStore(storage, owner: identity.owner(options.cluster, "cache"), client: client)
        let failed = FailedSends(store: CacheStore(storage, owner: identity.owner(options.cluster, "failed"), client: client))
        let now = client.connection.time.nowMs
        client.sends.onFinished = { failed.settle($0, $1) }
        await failed.load(user: client.user)
        let records: [String: CacheRecord] = await store.load {
            $0.version == CacheRecord.currentVersion && .milliseconds(now &- $0.syncedMs) < options.maxAge
        }
        if Task.isCancelled {
            client.sends.onFinished = nil
            throw CancellationError()
        }
        for send in client.sends.takeEarlyFailures() { failed.settle(send, send.outgoing.state.value) }
        let inboxId = client.inbox.room.id
        self.failed = failed
        startedMs = now
        context = CacheContext(client: client, store: store, options: options)
        inbox = InboxReplica(context, record: records.values.first { $0.room == inboxId } ?? CacheRecord(room: inboxId))
        for record in records.values where record.room != inboxId {
            rooms[record.room] = RoomReplica(context, record: record, inbox: inbox)
        }
        evict()
        inbox.onEntry = { [self] entry in
            guard let room = rooms[entry.room] else { return }
            room.onEntry(entry)
            inboxChanged.signal()
        }
        client.connection.add(self)
    }

    func addView(_ id: String, _ view: AsyncStream<CachedRoom>.Continuation, room: String) {
        guard !isClosed else { return view.finish() }
        let replica = rooms[room] ?? RoomReplica(context, record: CacheRecord(room: room), inbox: inbox)
        rooms[room] = replica
        // The order of the openings must not depend on the clock.
        replica.addView(id, view, openedMs: rooms.values.reduce(context.time.nowMs) { max($0, $1.record.openedMs &+ 1) })
        evict()
    }

    func removeView(_ id: String, room: String) {
        rooms[room]?.removeView(id)
        evict()
    }

    func clear() async throws {
        let connection = context.client.connection
        let writes = context.client.sends.writes
        connection.close(.clientClosed)
        try await writes.run("clear the storage") { [self] in
            try await connection.options.storage?.deleteAll(owner: writes.identity.owner())
            try await failed.store.clear()
            try await context.store.clear()
            try await connection.known.clear()
        }
    }

    func onSession(_ session: Session) {
        stop()
        inbox.start()
        for room in rooms.values where !room.views.isEmpty { room.start() }
        let watcher = Job {
            _ = try await session.ended.wait()
            try Task.checkCancellation()
            stop()
        }
        sessionJobs = [watcher, Job { try await sweep() }]
    }

    func onClosed(_ error: StarlingError) {
        isClosed = true
        stop()
        for room in rooms.values { room.close() }
        rooms = [:]
        inbox.close()
        failed.close()
        context.store.close()
    }

    private func stop() {
        for job in sessionJobs { job.cancel() }
        inbox.stop()
        for room in rooms.values { room.stop() }
        context.store.startWriting()  // The app may be about to be suspended.
    }

    /// Drops the least recently opened rooms. One that has a view stays in memory.
    private func evict() {
        var kept = 0
        for room in rooms.values.sorted(by: { $0.record.openedMs > $1.record.openedMs }) {
            room.isRecent = kept < context.options.maxRooms && !(room.views.isEmpty && room.record.isEmpty)
            if room.isRecent {
                kept += 1
            } else if room.views.isEmpty {
                rooms.removeValue(forKey: room.record.room)?.close()
            }
        }
    }

    /// Updates the stored rooms without a view, one at a time, so that deletions reach them too.
    private func sweep() async throws {
        try await inbox.view.wait { $0.current || $0.error != nil ? () : nil }
        while true {
            for id in rooms.keys {
                try Task.checkCancellation()
                if let room = rooms[id], room.views.isEmpty, isDue(room.record) { await room.refresh() }
            }
            try await context.time.timeout(ms: refreshIntervalMs) { try await self.inboxChanged.wait() }
            try await context.time.delay(ms: sweepDelayMs)
        }
    }

    private func isDue(_ record: CacheRecord) -> Bool {
        if record.isEmpty { return false }
        if record.isInexact || record.syncedMs < context.time.nowMs - refreshIntervalMs { return true }
        guard let entry = inbox.entry(record.room) else { return record.syncedMs < startedMs }
        return entry.headSeq > record.cursor.seq || entry.epoch > record.cursor.epoch
    }
}
