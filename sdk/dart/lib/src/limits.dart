/// A node ends the session of a client that sends a larger frame.
const maxSentFrameBytes = 64 << 10;
const maxReceivedFrameBytes = 1 << 20;

/// Requests wait and signals are dropped after this much was sent without any message from the node.
const maxUnansweredBytes = 1 << 20;

const maxOutboxSends = 4096;
const maxOutboxBytes = 16 << 20;

/// What a subscription holds for its listener. It reads the rest from history later.
const maxBufferedEvents = 1000;
const maxBufferedChars = 1 << 20;

const maxCachedRooms = 1000;
const maxCachedRoomChars = 256 << 10;
const maxFailedSends = 100;

const maxPageEvents = 200;
const maxWatchedUsers = 256;
const maxObservedConversations = 200;
const maxProfilesPerRequest = 200;
const maxAlternates = 8;
const maxSearchSteps = 16;
const maxProbeUrls = 8;
const maxUserIdBytes = 128;
const maxEphemeralBytes = 512;
const maxAvatarBytes = 45 << 10;
const maxStreamTextBytes = 32 << 10;
const maxStreamReasoningBytes = 8 << 10;

/// The response to a part of an upload. The rest is ignored.
const maxHttpBodyBytes = 16 << 10;
