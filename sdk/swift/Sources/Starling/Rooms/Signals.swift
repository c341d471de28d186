/// Nodes repeat the typing users every 4 s, so a list this old is stale.
private let typingExpiresMs = 10_000
private let typingIntervalMs = 3000

/// The users who are currently in a room.
public struct Activity: Equatable, Sendable {
    /// Some of the other users who are typing, sorted.
    public var typing: [String] = []
    /// The number of typing users who are not listed.
    public var moreTyping = 0
    /// The number of subscriptions to the room in the whole cluster.
    public var sessions = 0
    /// The number of users with a subscription. It is an estimate once a node has more than 256 of them.
    public var users = 0
}

/// A notice that is not stored and may be lost.
public enum Ephemeral: Equatable, Sendable {
    /// A message from ``Room/sendEphemeral(_:)``.
    case text(user: String, content: String, timeMs: Int)
    /// A user has read up to `seq`. ``Room/readers()`` returns the stored positions.
    case readReceipt(user: String, seq: Int)
}

/// The signals that one subscription receives.
@Loop
final class RoomSignals {
    let activity = Observed(Activity())
    private let connection: Connection
    private var readers: [String: AsyncStream<Ephemeral>.Continuation] = [:]
    private var edition = 0
    private var expiry: Job?
    private var isFinished = false

    init(_ connection: Connection) { self.connection = connection }

    nonisolated func ephemeral() -> AsyncStream<Ephemeral> {
        let (stream, reader) = AsyncStream<Ephemeral>.makeStream(bufferingPolicy: .bufferingNewest(Limits.maxBufferedEphemeral))
        let id = newId()
        Loop.post { if self.isFinished { reader.finish() } else { self.readers[id] = reader } }
        reader.onTermination = { _ in Loop.post { self.readers[id] = nil } }
        return stream
    }

    func receive(_ signals: Wire.Signals) {
        guard signals.edition >= edition else { return }
        edition = signals.edition
        for reader in readers.values {
            for line in signals.live {
                if !line.content.isEmpty { reader.yield(.text(user: line.user, content: line.content, timeMs: line.tsMs)) }
                if line.readSeq != 0 { reader.yield(.readReceipt(user: line.user, seq: line.readSeq)) }
            }
        }
        let typing = signals.typing.filter { $0 != connection.user }.sorted()
        show(Activity(typing: typing, moreTyping: signals.others, sessions: signals.sessions, users: signals.users))
        guard !signals.typing.isEmpty else { return }
        expiry = connection.time.after(ms: typingExpiresMs) { self.show(Activity(sessions: signals.sessions, users: signals.users)) }
    }

    func reset() {
        edition = 0
        show(Activity())
    }

    func finish() {
        isFinished = true
        activity.set(Activity(), final: true)
        for reader in readers.values { reader.finish() }
    }

    private func show(_ next: Activity) {
        expiry?.cancel()
        if next != activity.value { activity.set(next) }
    }
}

/// Sends signals, which are best-effort.
@Loop
final class SignalSender {
    private let connection: Connection
    /// The rooms that got a typing signal within the interval.
    private var typing: [String: Job] = [:]

    init(_ connection: Connection) { self.connection = connection }

    func setTyping(_ isTyping: Bool, in room: String) {
        if !isTyping {
            typing.removeValue(forKey: room)?.cancel()
            send(Wire.Signal(room: room))
        } else if typing[room] == nil, send(Wire.Signal(room: room, typing: true)) {
            typing[room] = connection.time.after(ms: typingIntervalMs) { self.typing[room] = nil }
        }
    }

    /// Returns false if the signal was dropped.
    @discardableResult
    func send(_ signal: Wire.Signal) -> Bool {
        guard let session = connection.session, session.unsentBytes < Limits.maxUnsentBytesForSignals, signal.oversized == nil else {
            return false
        }
        session.send(signal)
        return true
    }
}
