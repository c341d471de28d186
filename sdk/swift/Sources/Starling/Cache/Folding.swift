// Applies events to folded messages, with the same result as a node's folded page.

private let maxRepliers = 5

extension CacheRecord {
    /// Applies the event after the cursor. `user` is the client's user.
    mutating func apply(_ event: Wire.Event, user: String) {
        let detail = event.detail ?? Wire.Detail()
        isInexact = isInexact || needsNode(event.kind, detail)
        if event.kind == .recall {
            for index in messages.indices where detail.deletes(messages[index]) { messages[index].recall(by: event.seq) }
        } else if event.kind == .expire {
            cutSeq = max(cutSeq, min(detail.lastTarget, cursor.seq))
        } else if let index = messages.lastIndex(where: { $0.seq == (event.isMessage ? detail.thread : detail.targetSeq) }) {
            messages[index].absorb(event, detail, isOwn: event.user == user)
        }
        if event.kind != .describe, event.kind != .commit, detail.targetSeq == 0, detail.thread == 0 || detail.alsoInRoom {
            var entry = event
            if event.isMessage { entry.fold = Wire.Fold(gone: event.isDeleted) }
            messages.append(entry)
        }
        cursor.seq = event.seq
    }

    /// Whether an event's effect depends on data that the range does not have.
    private func needsNode(_ kind: Kind, _ detail: Wire.Detail) -> Bool {
        switch kind {
        case .recall:  // It may erase a user's reactions, or delete a reply.
            !detail.subject.isEmpty || messages.contains { $0.seq < detail.lastTarget && detail.targetSeq <= $0.fold?.lastReply ?? 0 }
        case .edit:
            detail.stream == nil && messages.contains { $0.seq == detail.targetSeq && $0.detail?.stream != nil }
        default:
            Kind.names[kind.rawValue] == nil || (detail.alsoInRoom && detail.thread <= cutSeq)
        }
    }
}

extension Wire.Detail {
    fileprivate var lastTarget: Int { max(targetSeq, uptoSeq) }

    /// Whether a recall with this detail deletes a message's text. A recall with a subject erases that user.
    fileprivate func deletes(_ message: Wire.Event) -> Bool {
        guard (targetSeq...lastTarget).contains(message.seq), message.fold?.recalledBy ?? 0 == 0, !undo else { return false }
        if !key.isEmpty { return message.kind == .set && message.detail?.key == key && message.user == subject }
        if subject.isEmpty { return message.isMessage }
        return message.kind != .set && [message.user, message.detail?.subject, message.detail?.forward?.user].contains(subject)
    }
}

extension Wire.Event {
    var isMessage: Bool { kind == .message || kind == .action }

    /// When the text must be deleted.
    var expiryMs: Int? {
        guard let seconds = detail?.ttlS, seconds > 0, isMessage, fold?.gone != true else { return nil }
        return tsMs &+ seconds * 1000
    }

    /// Whether the event can change which messages a user may read.
    func changesAccess(of reader: String) -> Bool {
        switch kind {
        case .join, .leave: user == reader || detail?.users.contains(reader) == true
        case .kick, .ban: detail?.subject == reader
        default: kind == .delete
        }
    }

    /// Removes everything that the author wrote.
    mutating func removeText() {
        (type, content) = ("", "")
        if var rest = detail {
            (rest.metadata, rest.attachments, rest.mentions, rest.stream, rest.forward) = ("", "", nil, nil, nil)
            detail = rest
        }
        if isMessage, fold == nil { fold = Wire.Fold() }
        fold?.gone = true
    }

    fileprivate mutating func recall(by seq: Int) {
        removeText()
        removed = [0]
        guard var state = fold else { return }
        (state.recalledBy, state.pinnedBy, state.editedMs, state.reactions) = (seq, 0, 0, [])
        fold = state
    }

    /// Applies a reply, pin, reaction or edit.
    fileprivate mutating func absorb(_ event: Wire.Event, _ change: Wire.Detail, isOwn: Bool) {
        var state = fold ?? Wire.Fold()
        switch event.kind {
        case .message, .action:
            state.replies += 1
            state.lastReply = event.seq
            if state.repliers.count < maxRepliers, !state.repliers.contains(event.user) { state.repliers.append(event.user) }
        case .pin:
            state.pinnedBy = change.undo ? 0 : event.seq
        case .react where !event.isDeleted:
            let index = state.reactions.firstIndex { $0.key == change.key } ?? state.reactions.count
            if index == state.reactions.count { state.reactions.append(Wire.Reaction(key: change.key)) }
            state.reactions[index].count += change.undo ? -1 : 1
            if isOwn { state.reactions[index].mine = !change.undo }
            state.reactions.removeAll { $0.count <= 0 }
        case .edit:
            (state.versions, state.editedMs) = (state.versions + 1, event.tsMs)
            if state.gone { break }
            var edited = detail ?? Wire.Detail()
            (edited.mentions, edited.stream, edited.metadata) = (change.mentions, change.stream, change.metadata)
            (detail, content, type) = (edited, event.content, event.type.nilIfEmpty ?? type)
        default:
            return
        }
        fold = state
    }
}
