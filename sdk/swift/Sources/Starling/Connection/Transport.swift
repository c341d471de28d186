import Foundation

#if canImport(FoundationNetworking)
    import FoundationNetworking
#endif

/// A client's access to the network. Its methods must end when their task is cancelled.
public protocol Transport: Sendable {
    /// Opens a WebSocket, and returns when the handshake is complete.
    func connect(to url: URL, subprotocol: String) async throws -> any Socket
    /// Makes an HTTP request of an upload or a probe. Probes measure round trips, so they should reuse a connection.
    func send(_ request: URLRequest) async throws -> (Data, HTTPURLResponse)
}

/// An open WebSocket. A client has at most one `send` and one `receive` in progress.
public protocol Socket: Sendable {
    /// Sends a binary message.
    func send(_ data: Data) async throws
    /// Returns the next binary message, or a part of it. After a close frame it throws `StarlingError(closeReason:)`.
    func receive() async throws -> Data
    /// Closes the connection, and fails the calls in progress.
    func close()
}

/// The default ``Transport``.
///
/// Create one for the whole app. Its `URLSession` is never invalidated, because releasing one can crash on Linux.
public final class URLSessionTransport: Transport {
    public typealias ChallengeHandler = @Sendable (URLAuthenticationChallenge) -> (URLSession.AuthChallengeDisposition, URLCredential?)

    public static let shared = URLSessionTransport()

    private static let sessions = Locked<[URLSession]>([])
    /// Each WebSocket counts as a connection, and the default of 6 would block further clients and uploads.
    private static let maxConnectionsPerHost = 1024

    private let delegate: SessionDelegate
    private let session: URLSession

    /// - Parameters:
    ///   - configuration: Supplies the proxy, further headers and the use of cellular networks.
    ///   - onChallenge: Evaluates a node's certificate, for a private CA or pinning. Linux uses only the system's CAs.
    public init(configuration: URLSessionConfiguration = .ephemeral, onChallenge: ChallengeHandler? = nil) {
        configuration.httpMaximumConnectionsPerHost = Self.maxConnectionsPerHost
        delegate = SessionDelegate(onChallenge: onChallenge)
        session = URLSession(configuration: configuration, delegate: delegate, delegateQueue: nil)
        Self.sessions.withLock { $0.append(session) }
    }

    public func connect(to url: URL, subprotocol: String) async throws -> any Socket {
        var request = URLRequest(url: url)
        request.setValue(subprotocol, forHTTPHeaderField: "Sec-WebSocket-Protocol")
        #if canImport(FoundationNetworking)
            request.setValue("Upgrade", forHTTPHeaderField: "Connection")  // The default is keep-alive, which nodes refuse.
        #endif
        let task = session.webSocketTask(with: request)
        task.maximumMessageSize = Limits.maxSocketMessageBytes
        let opened = Promise<String?>()
        delegate.handshakes.withLock { $0[task.taskIdentifier] = opened }
        defer { delegate.handshakes.withLock { $0[task.taskIdentifier] = nil } }
        let socket = URLSessionSocket(task: task)
        task.resume()
        do {
            if try await opened.wait() == subprotocol { return socket }
            let status = (task.response as? HTTPURLResponse)?.statusCode ?? 0
            throw StarlingError.unavailable("the server did not accept a WebSocket with \(subprotocol) (HTTP status \(status))")
        } catch {
            socket.close()
            throw error
        }
    }

    public func send(_ request: URLRequest) async throws -> (Data, HTTPURLResponse) {
        let (body, response) = try await shielded { try await self.session.data(for: request) }
        guard let response = response as? HTTPURLResponse else { throw URLError(.badServerResponse) }
        return (body, response)
    }
}

private final class SessionDelegate: NSObject, URLSessionWebSocketDelegate, Sendable {
    /// The handshakes in progress by task ID. Each yields the server's subprotocol.
    let handshakes = Locked<[Int: Promise<String?>]>([:])
    private let onChallenge: URLSessionTransport.ChallengeHandler?

    init(onChallenge: URLSessionTransport.ChallengeHandler?) { self.onChallenge = onChallenge }

    func urlSession(_ session: URLSession, webSocketTask: URLSessionWebSocketTask, didOpenWithProtocol subprotocol: String?) {
        handshakes.withLock { $0[webSocketTask.taskIdentifier] }?.resolve(subprotocol)
    }

    /// Linux requires this method. The socket's `receive` reports the closure.
    func urlSession(_: URLSession, webSocketTask: URLSessionWebSocketTask, didCloseWith: URLSessionWebSocketTask.CloseCode, reason: Data?) {
    }

    func urlSession(_ session: URLSession, task: URLSessionTask, didCompleteWithError error: (any Error)?) {
        handshakes.withLock { $0[task.taskIdentifier] }?.reject(error ?? URLError(.networkConnectionLost))
    }

    /// A probe must measure the node that it names.
    func urlSession(
        _ session: URLSession, task: URLSessionTask, willPerformHTTPRedirection response: HTTPURLResponse, newRequest request: URLRequest,
        completionHandler: @escaping @Sendable (URLRequest?) -> Void
    ) {
        completionHandler(task.originalRequest?.url?.path == "/v1/probe" ? nil : request)
    }

    func urlSession(
        _ session: URLSession, didReceive challenge: URLAuthenticationChallenge,
        completionHandler: @escaping @Sendable (URLSession.AuthChallengeDisposition, URLCredential?) -> Void
    ) {
        let (disposition, credential) = onChallenge?(challenge) ?? (.performDefaultHandling, nil)
        completionHandler(disposition, credential)
    }
}

private struct URLSessionSocket: Socket {
    let task: URLSessionWebSocketTask

    func send(_ data: Data) async throws {
        do { try await task.send(.data(data)) } catch { throw closeError ?? error }
    }

    func receive() async throws -> Data {
        do {
            if case .data(let data) = try await task.receive() { return data }
        } catch {
            throw closeError ?? error
        }
        throw StarlingError("protocol_error", "the node sent a WebSocket message that is not binary")
    }

    func close() { task.cancel(with: .normalClosure, reason: nil) }

    private var closeError: (any Error)? {
        task.closeReason?.nilIfEmpty.map { StarlingError(closeReason: String(decoding: $0, as: UTF8.self)) }
    }
}
