import Foundation

#if canImport(FoundationNetworking)
    import FoundationNetworking
#endif

private let stepTimeoutMs = 10_000
private let minIntervalMs = 1000
private let retryDelayMs = 60_000
/// The first request of a measurement also opens the connection.
private let probeRequests = 3
private let probeTimeoutMs = 3000
private let probeStatus = 204
/// A node that is this many times nearer than the present one ends the other measurements.
private let clearGain = 4.0
private let unreachable = -1.0

/// One session's side of "Nearest node" in docs/reference/protocol.md.
@Loop
final class NearestSearch {
    private let connection: Connection
    private let session: Session
    /// The shortest round trip of the present search.
    private var rttMs = Double.infinity

    init(_ connection: Connection, _ session: Session) {
        self.connection = connection
        self.session = session
    }

    /// Searches now, and again when that is due or requested.
    func run() async throws {
        while true {
            var waitMs = retryDelayMs
            do {
                waitMs = try await search()
            } catch let error as StarlingError {
                if !error.retryable { return }  // such as an older node
            }
            let delayMs = try await connection.time.timeout(ms: waitMs) { try await self.session.nextSearchRequest() }
            if let delayMs { try await connection.time.delay(ms: delayMs) }
        }
    }

    /// Follows the node's advice, and returns the time until the next search.
    private func search() async throws -> Int {
        rttMs = .infinity
        let _: Wire.Pong = try await timed(Wire.Ping())
        var probes: [String: JSON] = [:]
        for _ in 0..<Limits.maxSearchSteps {
            let advice = try await ask(probes)
            guard session.isOpen else { break }  // A sign-out may have cleared the storage.
            await connection.known.remember(session.origin, nodes: advice["nodes"].strings, state: advice["state"].stringValue)
            try Task.checkCancellation()
            probes = [:]
            if let urls = advice["probe"].strings.nilIfEmpty {
                probes = await measureAll(urls.prefix(Limits.maxProbeURLs))
            } else if advice["move"].stringValue.isEmpty {
                return max(minIntervalMs, advice["again_ms"].intValue)
            } else if let target = connection.known.parse(advice["move"].stringValue) {
                try? await connection.move(session, to: [target], because: "another node suits the client better")
            }
        }
        return retryDelayMs
    }

    private func ask(_ probes: [String: JSON]) async throws -> JSON {
        let report: JSON = [
            "state": .string(connection.known.state), "address": .string(session.origin.address),
            "rtt_ms": .double(rttMs), "probes": .object(probes),
        ]
        let query = Wire.Query(what: "nodes.nearest", args: [report.text])
        let answer: Wire.Answer = try await timed(query)
        guard let advice = JSON(parsing: String(decoding: answer.json, as: UTF8.self))?.nilUnlessObject else {
            throw StarlingError("protocol_error", "cannot decode the response to \(query.what)")
        }
        return advice
    }

    private func timed<Response: FrameBody>(_ request: any FrameBody) async throws -> Response {
        let began = ContinuousClock.now
        let response = try await connection.time.timeout(ms: stepTimeoutMs) { try await self.session.request(request) as Response }
        guard let response else { throw StarlingError.unavailable("no response within \(stepTimeoutMs) ms") }
        rttMs = min(rttMs, millis(since: began))
        return response
    }

    /// Measures concurrently. It leaves out the URLs that are unfinished when one is clearly nearer.
    private func measureAll(_ urls: ArraySlice<String>) async -> [String: JSON] {
        let (results, output) = AsyncStream<(String, Double)>.makeStream()
        let options = connection.options
        let jobs = urls.map { url in
            Job {
                let ms = try? await options.time.timeout(ms: probeTimeoutMs) { try await measure(url, options.transport) }
                output.yield((url, ms ?? unreachable))
            }
        }
        defer { for job in jobs { job.cancel() } }
        var times: [String: JSON] = [:]
        for await (url, ms) in results.prefix(urls.count) {
            times[url] = .double(ms)
            if ms != unreachable, ms < rttMs / clearGain { break }
        }
        return times
    }
}

/// Returns the shortest round trip to a probe URL in milliseconds.
private func measure(_ probe: String, _ transport: any Transport) async throws -> Double {
    guard let url = URL(string: probe), url.scheme == "https" else { return unreachable }
    var request = URLRequest(url: url, cachePolicy: .reloadIgnoringLocalCacheData)
    request.timeoutInterval = Double(probeTimeoutMs) / 1000
    request.httpShouldHandleCookies = false
    var least = Double.infinity
    for _ in 0..<probeRequests {
        let began = ContinuousClock.now
        guard try await transport.send(request).1.statusCode == probeStatus else { return unreachable }
        least = min(least, millis(since: began))
    }
    return least
}

private func millis(since began: ContinuousClock.Instant) -> Double { began.duration(to: .now) / .milliseconds(1) }
