/// One user's connection to a cluster. It reconnects to any node and refreshes its token, until you ``close()`` it.
///
/// All members of the SDK are safe to call from any thread or actor. Those that are not `async` return at once and
/// take effect in the order of the calls. Requests wait and retry until a node answers or their task is cancelled.
/// They throw only ``StarlingError`` and `CancellationError`.
public final class StarlingClient: Sendable {
    let connection: Connection
    let sends: Outbox
    let signals: SignalSender
    let presenceTracker: PresenceTracker

    /// Connects to the first node that accepts the client. While no node is reachable, it keeps trying. It throws if
    /// the token is invalid, the token provider fails, or no node has a trusted certificate.
    public static func connect(_ options: ClientOptions) async throws -> StarlingClient {
        try await StarlingClient(options, identity: nil)
    }

    /// Returns a client without waiting for the network, for an app that knows who is signed in. It restores the
    /// outbox, and connects in the background. ``state`` reports failures. If the token is for another app or user,
    /// the client closes with `forbidden` and sends nothing.
    public static func open(_ options: ClientOptions, app: String, user: String) async throws -> StarlingClient {
        guard options.token != nil else { throw StarlingError("bad_request", "open requires a token provider: for a guest, use connect") }
        guard !app.isEmpty else { throw StarlingError("bad_request", "app is empty: pass the app that the user's tokens name") }
        try checkUserId(user)
        return try await StarlingClient(options, identity: Identity(app: app, user: user))
    }

    @Loop private init(_ options: ClientOptions, identity: Identity?) async throws {
        connection = try Connection(options: options, identity: identity)
        sends = Outbox(connection)
        signals = SignalSender(connection)
        presenceTracker = PresenceTracker(connection)
        connection.add(presenceTracker)
        connection.resume()
        do {
            if identity == nil { _ = try await connection.awaitSession() }
            try await sends.start(app: app, user: user)
        } catch {
            connection.close(.clientClosed)
            throw error
        }
    }

    /// The user's app.
    public var app: String { connection.identity.value?.app ?? "" }
    /// The ID of the signed-in user.
    public var user: String { connection.user }
    public var state: Observed<ConnectionState> { connection.state }
    /// The unfinished sends of all rooms in order, including those restored from the ``Storage``.
    public var outbox: Observed<[Outgoing]> { sends.pending }

    public var inbox: Inbox { Inbox(client: self) }
    public var threads: Threads { Threads(client: self) }
    public var presence: Presence { Presence(client: self) }
    public var profiles: Profiles { Profiles(client: self) }
    public var search: Search { Search(connection: connection) }
    public var push: Push { Push(connection: connection) }
    public var moderation: Moderation { Moderation(connection: connection) }

    /// Returns the room with this ID. It makes no request.
    public func room(_ id: String) -> Room { Room(client: self, id: id) }

    /// Returns the direct conversation with another user. The first message creates it.
    public func directRoom(_ other: String) -> Room { room(directRoomId(user, other)) }

    /// Closes the connection, and opens none until ``resume()``. Call it when the app goes to the background.
    /// Subscriptions and the outbox remain, and new sends and requests wait.
    public func suspend() { Loop.post { self.connection.suspend() } }

    /// Reconnects after ``suspend()``. Also call it when the network changes: a client that is waiting to retry
    /// connects at once, and a connected client checks its connection and, with ``ClientOptions/nearest``, searches again.
    public func resume() { Loop.post { self.connection.resume() } }

    /// Waits until the ``Storage`` has all unfinished sends. Throws an error with the code `storage` if a write failed.
    public func flush() async throws { try await sends.flush() }

    /// Closes the client for good. Unsent messages stay in the ``Storage``, and the user's next client sends them.
    public func close() { Loop.post { self.connection.close(.clientClosed) } }
}

/// Returns the room ID of the direct conversation between two users, in either order.
public func directRoomId(_ a: String, _ b: String) -> String {
    let (first, second) = a.utf8.lexicographicallyPrecedes(b.utf8) ? (a, b) : (b, a)
    return "dm/\(first.utf8.count)/\(first)/\(second)"
}
