import Foundation

/// docs/reference/limits.md lists the limits of the outbox and the cache.
enum Limits {
    static let maxSentFrameBytes = 64 << 10
    static let maxReceivedFrameBytes = 1 << 20
    /// On Apple systems, a larger WebSocket message makes the client reconnect.
    static let maxSocketMessageBytes = 4 << 20
    /// With more queued on the socket, requests wait. Signals are dropped at their lower limit.
    static let maxUnsentBytes = 1 << 20
    static let maxUnsentBytesForSignals = 16 << 10
    static let maxOutboxSends = 4096
    static let maxOutboxBytes = 16 << 20
    /// What a subscription holds for its reader. It reads the rest from history later.
    static let maxBufferedEvents = 1000
    static let maxBufferedBytes = 1 << 20
    static let maxBufferedEphemeral = 256
    static let maxPageEvents = 200
    static let maxWatchedUsers = 256
    static let maxObservedConversations = 200
    static let maxProfilesPerRequest = 200
    static let maxAlternates = 8
    static let maxSearchSteps = 16
    static let maxProbeURLs = 8
    static let maxUserIdBytes = 128
    static let maxEphemeralBytes = 512
    static let maxAvatarBytes = 45 << 10
    static let maxStreamTextBytes = 32 << 10
    static let maxStreamReasoningBytes = 8 << 10
    /// Deeper metadata is nil, and a deeper answer to a query fails with `protocol_error`.
    static let maxJSONDepth = 64
    static let maxCachedRooms = 1000
    static let maxCachedRoomBytes = 256 << 10
    static let maxFailedSends = 100
}

/// Validates a user ID as nodes do, for requests in which one bad ID would fail the others.
func checkUserId(_ user: String) throws {
    guard (1...Limits.maxUserIdBytes).contains(user.utf8.count),
        !user.unicodeScalars.contains(where: { $0.properties.generalCategory == .control }),
        user.utf8.elementsEqual(user.precomposedStringWithCanonicalMapping.utf8)
    else {
        let rule = "1 to \(Limits.maxUserIdBytes) bytes in NFC, without control characters"
        throw StarlingError("bad_request", "invalid user ID \"\(user.prefix(Limits.maxUserIdBytes))\": must be \(rule)")
    }
}

/// The schema's numbers are unsigned, so a node would read a negative one as a huge one.
func checkNotNegative(_ values: KeyValuePairs<String, Int>) throws {
    for (name, value) in values where value < 0 {
        throw StarlingError("bad_request", "invalid \(name) \(value): must not be negative")
    }
}
