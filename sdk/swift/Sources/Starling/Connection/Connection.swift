import Foundation

private let pongTimeoutMs = 5000
/// A session that lasts this long resets the backoff.
private let stableAfterMs = 10_000

/// The state of a ``StarlingClient``. Sends and requests wait unless it is connected or closed.
public enum ConnectionState: Sendable {
    /// The client is trying to connect. The error says why the previous connection or attempt failed.
    case connecting(lastError: StarlingError?)
    /// The client has a session with this node.
    case connected(node: String, region: String)
    /// The client has no connection, and opens none until ``StarlingClient/resume()``.
    case suspended
    /// The final state: after ``StarlingClient/close()``, or an error that reconnecting cannot fix.
    case closed(StarlingError)

    var closedWith: StarlingError? { if case .closed(let error) = self { error } else { nil } }
}

struct Identity: Hashable {
    let app: String
    let user: String
}

/// A part of the client that works across sessions.
@Loop
protocol ConnectionListener: AnyObject, Sendable {
    func onSession(_ session: Session)
    func onClosed(_ error: StarlingError)
}

/// Keeps a session open with one of several nodes.
@Loop
final class Connection {
    let options: ClientOptions
    let time: any TimeSource
    let state = Observed(ConnectionState.connecting(lastError: nil))
    /// A session for another user closes the client, so that nothing is sent in the wrong name.
    let identity: Observed<Identity?>
    let known: KnownNodes

    private let connector: Connector
    private let wakeup = Wakeup()
    private var listeners: [any ConnectionListener] = []
    private var alternates: [Origin] = []
    private var backoff = Backoff()
    private var job: Job?
    private var current: Session?
    /// The session that replaces the current one after a Goaway or a search.
    private var successor: Session?

    var session: Session? { current?.isOpen == true ? current : nil }
    nonisolated var user: String { identity.value?.user ?? "" }

    init(options: ClientOptions, identity: Identity?) throws {
        known = try KnownNodes(options)
        self.options = options
        self.identity = Observed(identity)
        time = options.time
        connector = Connector(options: options, known: known, failFast: identity == nil)
    }

    /// Adds a listener, and notifies it of the current state.
    func add(_ listener: any ConnectionListener) {
        if let error = state.value.closedWith { return listener.onClosed(error) }
        listeners.append(listener)
        if let session { listener.onSession(session) }
    }

    func remove(_ listener: any ConnectionListener) { listeners.removeAll { $0 === listener } }

    /// Starts connecting. If already started, it skips the backoff or checks the connection.
    func resume() {
        guard state.value.closedWith == nil else { return }
        session?.requestSearch(afterMs: 0)
        guard job == nil else { return wakeup.signal() }
        backoff = Backoff()
        state.set(.connecting(lastError: nil))
        job = Job {
            try await known.load()
            while !Task.isCancelled { try await connectAndServe() }
        }
    }

    func suspend() {
        disconnect(.unavailable("the client was suspended"))
        state.set(.suspended)
    }

    func close(_ error: StarlingError) {
        disconnect(error)
        for listener in listeners { listener.onClosed(error) }
        listeners = []
        state.set(.closed(error), final: true)
    }

    /// Waits for a session, also while the client is suspended.
    func awaitSession() async throws -> Session {
        Loop.runPosted()  // The caller may just have suspended or closed the client.
        if let session { return session }
        for await state in state {
            if let error = state.closedWith { throw error }
            if let session { return session }
        }
        throw CancellationError()
    }

    /// Waits before a retry, but throws as soon as the client is closed.
    func pause(ms: Int) async throws {
        if let error = try await time.timeout(ms: ms, { try await self.state.wait { $0.closedWith } }) { throw error }
    }

    /// Repeats an idempotent request until a node answers it.
    func request<Response: FrameBody>(_ request: any FrameBody) async throws -> Response {
        var backoff = Backoff()
        while true {
            let session = try await awaitSession()
            do {
                return try await session.request(request)
            } catch let error as StarlingError {
                // The quotas of functions last until the next UTC day.
                if !error.retryable || error.quota.hasPrefix("function_") { throw error }
                try await pause(ms: backoff.beforeRetry(error))
            }
        }
    }

    @discardableResult
    nonisolated func query(_ what: String, _ args: [String] = []) async throws -> JSON {
        let answer: Wire.Answer = try await request(Wire.Query(what: what, args: args))
        guard let json = answer.json.isEmpty ? .null : JSON(parsing: String(decoding: answer.json, as: UTF8.self)) else {
            throw StarlingError("protocol_error", "cannot decode the response to \(what)")
        }
        return json
    }

    /// Resolves a link that is relative to a node.
    func resolve(_ link: String) async throws -> URL {
        guard let url = URL(string: link, relativeTo: try await awaitSession().origin.http) else {
            throw StarlingError("protocol_error", "the node sent an invalid link")
        }
        return url.absoluteURL
    }

    private func disconnect(_ reason: StarlingError) {
        job?.cancel()
        current?.close(reason, graceful: true)
        successor?.close(reason)
        (job, current, successor) = (nil, nil, nil)
    }

    private func connectAndServe() async throws {
        let reason: StarlingError
        do {
            let next = if let successor { successor } else { try await connect(known.order + alternates) }
            reason = try await serve(next)
        } catch {
            reason = .network(error)
        }
        try Task.checkCancellation()
        if reason.isFatal || (reason.code == "unavailable" && !reason.retryable) { return close(reason) }
        if successor != nil { return }
        if reason.code == "conflict" || reason.code == "token_expired" { connector.resumeToken = "" }
        state.set(.connecting(lastError: reason))
        try await time.timeout(ms: backoff.beforeReconnect(reason)) { try await self.wakeup.wait() }
    }

    private func connect(_ candidates: [Origin]) async throws -> Session {
        try await connector.connect(candidates.distinct { $0 })
    }

    /// Uses a session until it ends, and returns the reason.
    private func serve(_ session: Session) async throws -> StarlingError {
        successor = nil
        let actual = Identity(app: session.welcome.app, user: session.welcome.user)
        // A guest gets a new name whenever its session cannot be resumed.
        if let expected = identity.value, expected != actual, options.token != nil {
            let names = "user \(actual.user) of app \(actual.app), not user \(expected.user) of app \(expected.app)"
            let error = StarlingError("forbidden", "the token is for \(names): create a new client for another user")
            session.close(error)
            return error
        }
        identity.set(actual)
        current = session
        for listener in listeners where session.isOpen { listener.onSession(session) }
        state.set(.connected(node: session.welcome.node, region: session.welcome.region))
        let jobs = [
            Job { try await keepAlive(session) },
            Job { try await refreshTokens(session) },
            Job { try await migrate(session) },
            Job { if connector.searches(at: session.origin) { try await NearestSearch(self, session).run() } },
            time.after(ms: stableAfterMs) { self.backoff = Backoff() },
        ]
        defer { for job in jobs { job.cancel() } }
        return try await session.ended.wait()
    }

    private func keepAlive(_ session: Session) async throws {
        while session.isOpen {
            let earlier = session.messagesReceived
            try await time.timeout(ms: Int(options.heartbeat / .milliseconds(1))) { try await self.wakeup.wait() }
            let before = session.messagesReceived
            _ = try? await time.timeout(ms: pongTimeoutMs) { try await session.request(Wire.Ping()) as Wire.Pong }
            // On a slow link, the pong can be behind other messages, and a frame can pause for a lost packet.
            if session.messagesReceived == (session.isMidFrame ? earlier : before) {
                session.close(.unavailable("the node did not answer a ping within \(pongTimeoutMs) ms"))
            }
        }
    }

    private func refreshTokens(_ session: Session) async throws {
        while true {
            try await session.expiring.wait()
            try await retrying { try await connector.refresh(session) }
        }
    }

    /// Handles a Goaway: connects to another node within the given time, and only then leaves this one.
    private func migrate(_ session: Session) async throws {
        let goaway = try await session.goaway.wait()
        alternates = goaway.alternates.prefix(Limits.maxAlternates).compactMap { options.nearest ? known.parse($0) : Origin($0) }
        let others = (alternates + known.order).filter { $0 != session.origin }
        try await time.delay(ms: goaway.randomDelayMs())
        try await retrying { try await move(session, to: others.nilIfEmpty ?? known.given, because: "the node is shutting down") }
    }

    /// Ends a session once one of the targets has accepted its successor.
    func move(_ session: Session, to targets: [Origin], because reason: String) async throws {
        let next = try await connect(targets)
        if current === session, successor == nil { successor = next } else { next.close(.unavailable("the client has moved on")) }
        session.close(.unavailable(reason), graceful: true)
    }

    /// Repeats work until it succeeds or the session's end cancels it.
    private func retrying(_ work: @Loop () async throws -> Void) async throws {
        var backoff = Backoff()
        while true {
            do {
                return try await work()
            } catch let error as StarlingError {
                try await time.delay(ms: backoff.beforeReconnect(error))
            }
        }
    }
}
