/// The settings of a ``MessageCache``.
public struct CacheOptions: Sendable {
    /// A constant name for your cluster, which separates its data from that of others, such as a test cluster.
    public var cluster: String
    /// The number of stored rooms, at most 1,000. The least recently opened one is dropped first.
    public var maxRooms: Int
    /// The number of messages in each room, at most 200.
    public var maxMessages: Int
    /// Opening the cache deletes the rooms that have not been synchronized for this long. The default is 30 days.
    public var maxAge: Duration

    public init(cluster: String, maxRooms: Int = 100, maxMessages: Int = 200, maxAge: Duration = .seconds(30 * 86_400)) {
        self.cluster = cluster
        self.maxRooms = maxRooms
        self.maxMessages = maxMessages
        self.maxAge = maxAge
    }

    fileprivate func validate() throws {
        guard !cluster.isEmpty else { throw StarlingError("bad_request", "cluster is empty: choose a constant name") }
        guard maxAge > .zero else { throw StarlingError("bad_request", "invalid maxAge \(maxAge): must be positive") }
        for (name, value, limit) in [("maxRooms", maxRooms, Limits.maxCachedRooms), ("maxMessages", maxMessages, Limits.maxPageEvents)] {
            if value < 1 || value > limit { throw StarlingError("bad_request", "invalid \(name) \(value): must be between 1 and \(limit)") }
        }
    }
}

/// The newest messages of a room.
public struct CachedRoom: Sendable {
    /// The messages in their current state, oldest first, as in a page of history.
    public let messages: [Message]
    /// Pass it as `before` to load older messages from the room's history.
    public let firstSeq: Int
    /// The last event that the messages reflect. Its `seq` is 0 if nothing is stored.
    public let cursor: Cursor
    /// The client is connected, and has caught up with the room.
    public let current: Bool
    /// Why the room cannot be read.
    public let error: StarlingError?
}

/// The conversation list, newest message first.
public struct CachedConversations: Sendable {
    public let conversations: [Conversation]
    /// The client is connected, and has caught up with the inbox.
    public let current: Bool
    /// Why the inbox cannot be read.
    public let error: StarlingError?
}

/// Keeps a user's conversations and newest messages on the device. It stops when its client closes.
public struct MessageCache: Sendable {
    private let coordinator: CacheCoordinator

    /// Reads the stored data of a client's user, without waiting for the network. Call it once, right after creating
    /// the client. The storage can be that of the outbox.
    public static func open(_ client: StarlingClient, storage: any Storage, options: CacheOptions) async throws -> MessageCache {
        try options.validate()
        guard client.connection.options.token != nil else {
            throw StarlingError("bad_request", "a guest cannot have a cache, because its user ID changes")
        }
        return MessageCache(coordinator: try await CacheCoordinator(client, storage: storage, options: options))
    }

    /// The conversation list, which the cache always keeps current.
    public var conversations: Observed<CachedConversations> { coordinator.inbox.view }

    /// The last 100 messages that could not be sent, also in earlier runs.
    public var failed: Observed<[FailedSend]> { coordinator.failed.list }

    /// Yields a room's stored messages at once, and again after each change. The room is kept current until the
    /// reader's task is cancelled or the sequence is released. A slow reader skips intermediate states.
    public func room(_ id: String) -> AsyncStream<CachedRoom> {
        let (stream, view) = AsyncStream<CachedRoom>.makeStream(bufferingPolicy: .bufferingNewest(1))
        guard !id.isEmpty, !id.hasPrefix("inbox/") else {
            let error = StarlingError("bad_request", "invalid room \"\(id)\": must be the ID of a room other than an inbox")
            view.yield(CachedRoom(messages: [], firstSeq: 0, cursor: Cursor(seq: 0), current: false, error: error))
            view.finish()
            return stream
        }
        let viewId = newId()
        Loop.post { coordinator.addView(viewId, view, room: id) }
        view.onTermination = { _ in Loop.post { coordinator.removeView(viewId, room: id) } }
        return stream
    }

    /// Sends a failed message again with the same ID, and removes it from ``failed``.
    @discardableResult
    public func retry(_ failure: FailedSend) -> Outgoing {
        defer { discard(failure) }
        return coordinator.context.client.sends.enqueue(failure.request)
    }

    /// Removes a message from ``failed``.
    public func discard(_ failure: FailedSend) { Loop.post { coordinator.failed.discard(failure.id) } }

    /// Waits until the storage has the present state. Throws an error with the code `storage` if a write fails.
    public func flush() async throws {
        try await coordinator.failed.store.flush()
        try await coordinator.context.store.flush()
    }

    /// For signing out: closes the client, and deletes the cache, the user's unsent messages and the learned addresses.
    public func clear() async throws { try await coordinator.clear() }
}
