/// A subscription to a room. It survives reconnects and ``StarlingClient/suspend()``, until you close or release it.
public final class Subscription: Sendable {
    /// The sequence of ``Subscription/events``. It keeps its subscription alive.
    public struct Events: AsyncSequence, AsyncIteratorProtocol, Sendable {
        public typealias Element = Message

        fileprivate let subscription: Subscription

        public func makeAsyncIterator() -> Events { self }

        public func next() async throws -> Message? {
            defer { withExtendedLifetime(subscription) {} }
            do {
                return Message(try await subscription.feed.next(), room: subscription.feed.room)
            } catch let error as StarlingError where error.code == "closed" {
                return nil
            } catch is CancellationError {
                return nil
            }
        }
    }

    private let feed: Feed
    private let signals: RoomSignals

    init(_ connection: Connection, room: String, after: Cursor?) async throws {
        let signals = await RoomSignals(connection)
        feed = try await Feed(connection, room: room, after: after, signals: signals)
        self.signals = signals
    }

    deinit { close() }

    /// Each event once, in `seq` order. A slow reader loses nothing: it catches up from history. There can be one
    /// reader at a time, and the next one continues where the previous one stopped.
    ///
    /// The sequence ends when the subscription or the client is closed, or the reader's task is cancelled. It throws a
    /// ``StarlingError`` if the subscription fails, such as one of the category `cursorInvalid`.
    public var events: Events { Events(subscription: self) }

    /// The position of the last event that ``events`` delivered. Save it to continue after a restart.
    public var cursor: Cursor { feed.cursor.value }

    /// The typing users and the number of subscribers.
    public var activity: Observed<Activity> { signals.activity }

    /// Whether the node lacks the capacity for this room's ``activity`` and ephemeral messages.
    public var signalsUnavailable: Bool { feed.signalsUnavailable.value }

    /// Ephemeral messages and live read receipts from now on. A reader that lags by more than 256 misses the oldest.
    public var ephemeral: AsyncStream<Ephemeral> { signals.ephemeral() }

    /// Ends the subscription.
    public func close() { Loop.post { [feed] in feed.close() } }
}
