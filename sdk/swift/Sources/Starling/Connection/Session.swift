import Foundation

/// Frames can be split anywhere. URLSession on Linux mishandles a partial write, so a message fits one TLS record.
private let maxWriteBytes = 16_000
private let closeTimeoutMs = 1000

extension Wire.Goaway {
    func randomDelayMs() -> Int { .random(in: afterMinMs...max(afterMinMs, afterMaxMs)) }
}

/// Matches requests with responses on one connection. It does not reconnect.
@Loop
final class Session {
    typealias Handler = @Loop (Result<any FrameBody, StarlingError>) -> Void

    let origin: Origin
    /// Set once the node has accepted the client.
    var welcome = Wire.Welcome()
    var onPresence: (@Loop ([Wire.UserState]) -> Void)?
    /// Yields the reason that the session ended.
    let ended = Promise<StarlingError>()
    let goaway = Promise<Wire.Goaway>()
    let expiring = Wakeup()
    private(set) var endedWith: StarlingError?
    private(set) var messagesReceived = 0

    private let socket: any Socket
    private let time: any TimeSource
    private let searchRequested = Wakeup()
    private var searchDelayMs = 0
    private var handlers: [Int: Handler] = [:]
    private var splitter = FrameSplitter()
    private var lastId = 0
    private var unsent: ArraySlice<UInt8> = []

    var isOpen: Bool { endedWith == nil }
    var isMidFrame: Bool { splitter.isMidFrame }
    var unsentBytes: Int { unsent.count }

    init(origin: Origin, socket: any Socket, time: any TimeSource) {
        self.origin = origin
        self.socket = socket
        self.time = time
        Task { await read() }
    }

    /// Asks for a search for the nearest node.
    func requestSearch(afterMs: Int) {
        searchDelayMs = afterMs
        searchRequested.signal()
    }

    /// Waits for `requestSearch`, and returns its delay.
    func nextSearchRequest() async throws -> Int {
        try await searchRequested.wait()
        return searchDelayMs
    }

    /// Sends a frame that has no response.
    func send(_ body: any FrameBody) {
        guard isOpen else { return }
        lastId += 1
        if unsent.isEmpty { Task { await write() } }
        unsent += Frame(id: lastId, body: body).withHeader
    }

    /// Sends a request on an open session and returns its ID. The handler gets each response and the pushes of a
    /// subscription, but never before this returns. A failure ends the request, and comes also when the session ends.
    @discardableResult
    func call(_ request: any FrameBody, handler: @escaping Handler) -> Int {
        assert(isOpen, "the session has ended")
        send(request)
        handlers[lastId] = handler
        return lastId
    }

    func request<Response: FrameBody>(_ request: any FrameBody) async throws -> Response {
        try Task.checkCancellation()
        if let error = request.oversized { throw error }
        if let endedWith { throw lost(endedWith) }
        // Pings and new tokens keep the session open, so a backlog must not block them.
        guard unsentBytes <= Limits.maxUnsentBytes || request is Wire.Ping || request is Wire.Refresh else {
            throw StarlingError.unavailable("the send buffer is full (\(unsentBytes) bytes)")
        }
        let promise = Promise<Result<any FrameBody, StarlingError>>()
        let id = call(request) { promise.resolve($0) }
        defer { handlers[id] = nil }
        let result = try await promise.wait()
        try Task.checkCancellation()
        guard let response = try result.get() as? Response else {
            throw StarlingError("protocol_error", "the response to \(type(of: request)) is not \(Response.self)")
        }
        return response
    }

    /// Ends a subscription, or the read of a streamed message.
    func unfollow(_ id: Int) {
        if handlers.removeValue(forKey: id) != nil { send(Wire.Unfollow(follow: id)) }
    }

    /// Ends the session. Open requests fail with `unavailable`, because their outcome is unknown.
    /// If `graceful`, the queued frames are sent first.
    func close(_ reason: StarlingError, graceful: Bool = false) {
        guard isOpen else { return }
        endedWith = reason
        onPresence = nil
        if graceful, !unsent.isEmpty {
            time.after(ms: closeTimeoutMs) { self.socket.close() }
        } else {
            socket.close()
        }
        let open = handlers.values
        handlers = [:]
        for handler in open { handler(.failure(lost(reason))) }
        ended.resolve(reason)
    }

    private func lost(_ reason: StarlingError) -> StarlingError { .unavailable("connection lost: \(reason.reason)", cause: reason) }

    private func write() async {
        do {
            while !unsent.isEmpty {
                let message = Data(unsent.prefix(maxWriteBytes))
                try await socket.send(message)
                unsent.removeFirst(message.count)
            }
            unsent = []  // A slice keeps its whole buffer.
            if !isOpen { socket.close() }
        } catch {
            close(.network(error))
        }
    }

    private func read() async {
        do {
            while isOpen {
                splitter.append(try await socket.receive())
                messagesReceived += 1
                while isOpen, let frame = try splitter.next() {
                    if let body = frame.body { dispatch(frame.id, body) }
                }
            }
        } catch {
            close(.network(error))
        }
    }

    private func dispatch(_ id: Int, _ body: any FrameBody) {
        switch body {
        case let events as Wire.Events: handlers[events.follow]?(.success(body))
        case let update as Wire.ListUpdate: handlers[update.follow]?(.success(body))
        case let signals as Wire.Signals where signals.follow == 0: onPresence?(signals.states)
        case let signals as Wire.Signals: handlers[signals.follow]?(.success(body))
        case let error as Wire.Error where id == 0: close(StarlingError(error))
        case let error as Wire.Error: handlers.removeValue(forKey: id)?(.failure(StarlingError(error)))
        case let notice as Wire.Goaway where notice.search: requestSearch(afterMs: notice.randomDelayMs())
        case let notice as Wire.Goaway: goaway.resolve(notice)
        case is Wire.Expiring: expiring.signal()
        default:
            let continues = body is Wire.Followed || (body as? Wire.Ack)?.level == .accepted || (body as? Wire.Delta)?.last == false
            (continues ? handlers[id] : handlers.removeValue(forKey: id))?(.success(body))
        }
    }
}
