/// The stored conversation list. It also keeps the entries of ended conversations, whose rooms must not be stored.
@Loop
final class InboxReplica: Replica {
    let context: CacheContext
    let view = Observed(CachedConversations(conversations: [], current: false, error: nil))
    var record: CacheRecord
    var status = SyncStatus()
    var onEntry: (@Loop (Wire.Conversation) -> Void)?
    /// The entries of a stale page. They are shown, but neither stored nor used to remove anything.
    private var provisional: [Wire.Conversation] = []

    init(_ context: CacheContext, record: CacheRecord) {
        self.context = context
        self.record = record
        show()
    }

    func entry(_ room: String) -> Wire.Conversation? { record.conversations.first { $0.room == room } }

    func close() {
        stop()
        onEntry = nil
        view.update(final: true) { _ in }
    }

    /// Removes a preview whose message has lost its text. A preview has no TTL of its own.
    func redactPreview(of room: CacheRecord) {
        guard let index = record.conversations.firstIndex(where: { $0.room == room.room }),
            let last = record.conversations[index].last, !(last.text + last.preview).isEmpty,
            room.messages.last(where: { $0.seq == last.seq })?.isDeleted == true
        else { return }
        record.conversations[index].last = Wire.Glimpse(seq: last.seq, user: last.user, tsMs: last.tsMs)
        commit()
    }

    func catchUp() async throws -> Bool {
        var (entries, head) = try await context.client.inbox.load()
        if let nearest = head, needsLeader(after: nearest) { (entries, head) = try await context.client.inbox.load(linearizable: true) }
        guard let head else {
            provisional = entries
            show()
            return false
        }
        provisional = []
        status.known = head
        entries = entries.keepingPreviews(of: record.conversations)
        record = CacheRecord(room: record.room, cursor: head, conversations: entries, syncedMs: context.time.nowMs)
        for entry in entries { onEntry?(entry) }
        commit()
        return true
    }

    func makeList() -> LiveList? {
        LiveList(
            known: { self.record.conversations },
            onChange: { [self] changed in
                record.conversations = (changed + record.conversations).latest
                record.syncedMs = context.time.nowMs
                for entry in changed { onEntry?(entry) }
                commit()
            })
    }

    func apply(_ event: Wire.Event) -> Bool {
        record.cursor.seq = event.seq
        return event.kind != .recall && event.kind != .expire  // They remove previews.
    }

    func commit() {
        for (index, entry) in record.conversations.enumerated() where entry.hasEnded { record.conversations[index].last = nil }
        write()
        show()
    }

    func show() {
        let list = (provisional + record.conversations).latest.visible
        view.set(CachedConversations(conversations: list, current: status.isCurrent, error: status.error))
    }
}
