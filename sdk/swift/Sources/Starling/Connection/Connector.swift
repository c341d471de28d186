import Foundation

/// The next node is tried in parallel if the previous one has not connected after this time.
private let headStartMs = 1000
private let dialTimeoutMs = 10_000
private let helloTimeoutMs = 10_000
private let tokenTimeoutMs = 30_000

/// Opens authenticated sessions, with the last resume token or a new token.
@Loop
final class Connector {
    var resumeToken = ""
    private let options: ClientOptions
    private let known: KnownNodes
    /// Until the first session, a failing token provider and untrusted certificates count as configuration errors.
    private var failFast: Bool

    init(options: ClientOptions, known: KnownNodes, failFast: Bool) {
        self.options = options
        self.known = known
        self.failFast = failFast
    }

    /// Whether a session with this node searches for the nearest one.
    func searches(at origin: Origin) -> Bool { options.nearest && origin.isSecure }

    /// Returns a session with the first node that accepts the client.
    func connect(_ origins: [Origin]) async throws -> Session {
        var remaining = origins
        while true {
            var hello = try await hello()
            let session = try await dialAny(remaining)
            hello.nearest = searches(at: session.origin)
            guard let refusal = try await authenticate(session, hello) else { return session }
            var error = refusal
            if known.isLearned(session.origin), !refusal.retryable || refusal.code == "token_expired" {
                error = .unavailable("\(session.origin) refused the session: \(refusal)", cause: refusal)
            }
            if !hello.resume.isEmpty, refusal.category == .unauthenticated {
                resumeToken = ""
            } else if error.code == "token_expired" {
                throw StarlingError("unauthenticated", "the token provider returned an expired token", cause: error)
            } else {
                remaining.removeAll { $0 == session.origin }
                if error.isFatal || remaining.isEmpty { throw error }
            }
        }
    }

    /// Gives a session a new token. A guest sends an empty one.
    func refresh(_ session: Session) async throws {
        let token = try await token() ?? ""
        let response: Wire.Refreshed = try await session.request(Wire.Refresh(token: token))
        resumeToken = response.resumeToken
    }

    private func hello() async throws -> Wire.Hello {
        var hello = Wire.Hello(device: options.device, agent: options.agent, resume: resumeToken)
        if hello.resume.isEmpty {
            hello.token = try await token() ?? ""
            hello.app = options.guestOf ?? ""
        }
        return hello
    }

    /// Returns nil on success. Otherwise the session is closed.
    private func authenticate(_ session: Session, _ hello: Wire.Hello) async throws -> StarlingError? {
        do {
            let welcome = try await options.time.timeout(ms: helloTimeoutMs) { try await session.request(hello) as Wire.Welcome }
            guard let welcome else { throw StarlingError.unavailable("\(session.origin) did not respond within \(helloTimeoutMs) ms") }
            session.welcome = welcome
            resumeToken = welcome.resumeToken
            failFast = false
            return nil
        } catch {
            session.close(.network(error))
            try Task.checkCancellation()
            return session.endedWith
        }
    }

    private func token() async throws -> String? {
        guard let provider = options.token else { return nil }
        // The errors quote neither the result nor the provider's error, which can contain a token.
        let result: String?
        do {
            result = try await options.time.timeout(ms: tokenTimeoutMs) { try await shielded(provider) }
        } catch {
            try Task.checkCancellation()
            throw tokenError("failed: \(type(of: error))", cause: error)
        }
        guard let token = result?.trimmingCharacters(in: .whitespacesAndNewlines) else {
            throw tokenError("returned no token within \(tokenTimeoutMs) ms")
        }
        // A node would reject an error page of the backend for good.
        guard token.range(of: #"^[\w=-]+\.[\w=-]+\.[\w=-]+$"#, options: .regularExpression) != nil else {
            throw StarlingError.unavailable("the token provider returned \(token.utf8.count) bytes that are not a JWT")
        }
        return token
    }

    private func tokenError(_ problem: String, cause: (any Error)? = nil) -> StarlingError {
        let reason = "the token provider \(problem)"
        return failFast ? StarlingError("unauthenticated", reason, cause: cause) : .unavailable(reason, cause: cause)
    }

    /// Races the nodes with staggered starts, as in RFC 8305.
    private func dialAny(_ origins: [Origin]) async throws -> Session {
        let race = DialRace(options: options)
        defer { race.end() }
        for origin in origins where race.winner == nil {
            race.start(origin)
            try await options.time.timeout(ms: headStartMs) { try await race.progress.wait() }
        }
        while race.winner == nil, race.failures.count < origins.count { try await race.progress.wait() }
        if let session = race.winner {
            race.winner = nil
            return session
        }
        let reason = race.failures.map { "cannot connect to \($0.origin): \($0.error.reason)" }.joined(separator: "; ")
        let cause = race.failures.first?.error.cause
        guard race.failures.allSatisfy({ isUntrusted($0.error.cause) }) else { throw StarlingError.unavailable(reason, cause: cause) }
        let hint = "\(reason); for a private CA, see URLSessionTransport"
        // After the first session, the operator may be in the middle of replacing a certificate.
        let retryable = !failFast || origins.allSatisfy { known.isLearned($0) }
        throw StarlingError(Wire.Error(code: "unavailable", message: hint, retryable: retryable), cause: cause)
    }
}

private func isUntrusted(_ error: (any Error)?) -> Bool {
    guard let error = error as? URLError else { return false }
    switch error.code {
    case .serverCertificateUntrusted, .serverCertificateHasUnknownRoot, .serverCertificateHasBadDate, .serverCertificateNotYetValid:
        return true
    default:
        // On Linux, only libcurl's message tells.
        return error.code == .unknown && error.localizedDescription.contains("certificate")
    }
}

/// Parallel attempts to connect. It closes every connection except a winner that the caller has taken.
@Loop
private final class DialRace {
    let progress = Wakeup()
    var winner: Session?
    private(set) var failures: [(origin: Origin, error: StarlingError)] = []
    private let options: ClientOptions
    private var attempts: [Job] = []
    private var hasEnded = false

    init(options: ClientOptions) { self.options = options }

    func start(_ origin: Origin) {
        let attempt = Job {
            do {
                if try await options.time.timeout(ms: dialTimeoutMs, { try await self.dial(origin) }) == nil {
                    throw StarlingError.unavailable("no connection within \(dialTimeoutMs) ms")
                }
            } catch {
                failures.append((origin, .network(error)))
            }
            progress.signal()
        }
        attempts.append(attempt)
    }

    func end() {
        hasEnded = true
        winner?.close(.unavailable("the attempt to connect was cancelled"))
        for attempt in attempts { attempt.cancel() }
    }

    private func dial(_ origin: Origin) async throws {
        let socket = try await options.transport.connect(to: origin.webSocket, subprotocol: "im.1.pb")
        guard winner == nil, !hasEnded else { return socket.close() }
        winner = Session(origin: origin, socket: socket, time: options.time)
    }
}
