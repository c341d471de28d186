/// Finds the changes to the known conversations in a subscription to the inbox.
@Loop
final class LiveList {
    /// The current node sends ListUpdate frames.
    var isLive = false

    private let known: @Loop () -> [Wire.Conversation]
    private let onChange: @Loop ([Wire.Conversation]) -> Void

    /// `onChange` gets the latest change first.
    init(known: @escaping @Loop () -> [Wire.Conversation], onChange: @escaping @Loop ([Wire.Conversation]) -> Void) {
        self.known = known
        self.onChange = onChange
    }

    var options: Wire.ListOptions {
        Wire.ListOptions(known: known().filter { $0.version != 0 && !$0.hasEnded && $0.role != .banned }.map { $0.version })
    }

    func apply(_ update: Wire.ListUpdate) {
        let old = known()
        var changed = update.events.reversed().compactMap { $0.conversationUpdate }.keepingPreviews(of: old)
        for entry in old where update.removed.contains(entry.version) {
            changed.append(Wire.Conversation(room: entry.room, role: .outsider, headSeq: entry.headSeq))
        }
        onChange(changed)
    }

    /// In a live list, an event changes only an entry without a version, whose removal the node cannot report.
    func apply(_ event: Wire.Event) {
        let thread = event.detail?.threadState
        let room = event.conversationUpdate?.room ?? thread?.room
        let old = known().first { $0.room == room }
        guard !isLive || old?.version == 0 else { return }
        if let entry = event.conversationUpdate {
            onChange([entry])
        } else if let thread, var entry = old {
            entry.version = 0
            entry.unreadReplies = thread.roomUnreadReplies
            entry.unreadThreads = thread.roomUnreadThreads
            onChange([entry])
        }
    }
}
