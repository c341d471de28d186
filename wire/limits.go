package wire

import "time"

// The protocol's limits. docs/reference/limits.md describes what happens when each is reached.
const (
	// ClientFrame is the largest payload of a frame from or to a client, in bytes.
	ClientFrame = 64 << 10
	// ClientText is the largest JSON frame from a client, in bytes. ClientFrame also applies to it
	// after decoding.
	ClientText = 256 << 10
	// BulkFrame is the largest payload of an operator's backup or restore frame, in bytes.
	// CopyBytes limits the events and room states in one such frame.
	BulkFrame = 1 << 20
	CopyBytes = 512 << 10
	// NodeFrame is the largest payload of a frame between nodes, in bytes.
	NodeFrame = 4 << 20
	// Content is the largest content of a message, in bytes.
	Content = 32 << 10
	// ZstdWindow is the largest zstd window that is accepted, in bytes.
	ZstdWindow = 8 << 20
	// CompressAbove is the size in bytes from which link frames are compressed.
	CompressAbove = 256
	// CompressBeyond is the minimum round-trip time of a link that uses compression. Closer nodes
	// share a data center or city, where bandwidth is nearly free.
	CompressBeyond = 2 * time.Millisecond
	// PageEvents and PageBytes bound one page of history.
	PageEvents = 200
	PageBytes  = 1 << 20
	// Follows limits the subscriptions of one session.
	Follows = 1000
	// FollowsBack is the maximum number of events by which a user's new subscription may lag behind
	// the room.
	FollowsBack = 50_000
	// InFlight bounds the unanswered sends of one session.
	InFlight = 64
	// SessionUnsent bounds the bytes that wait in a session's writers.
	SessionUnsent = 256 << 10
	// AuthenticateWithin is the time that a client has to send Hello after it connects.
	AuthenticateWithin = 5 * time.Second
	// IdleTimeout is the time without traffic after which a connection is closed.
	IdleTimeout = 60 * time.Second
	// WriteStall is how long a write may make no progress before the peer is disconnected.
	WriteStall = 10 * time.Second
	// TypingFor is the lifetime of a typing indicator. TypingAgain is the interval at which a
	// client repeats it.
	TypingFor   = 6 * time.Second
	TypingAgain = 3 * time.Second
	// AggregateEvery is the minimum interval between a room's Aggregate frames on one link, and
	// between the Signals frames of one subscription.
	AggregateEvery = 250 * time.Millisecond
	// TypingNames limits the typing users that are listed by name. The rest are only counted.
	TypingNames = 8
	// LineBytes is the maximum size of an ephemeral message, in bytes.
	LineBytes = 512
	// Watches limits the users whose presence one session can watch.
	Watches = 256
	// TokenLife is the maximum lifetime of an app's token. ClockSkew is the tolerated clock
	// difference between a token's issuer and a node.
	TokenLife = time.Hour
	ClockSkew = 30 * time.Second
	// TokenWarning is how long before a session expires the node asks the client for a new token.
	// The notice is at most half of the session's remaining time.
	TokenWarning = 2 * time.Minute
)

// nodeBuffer and clientBuffer are a Reader's buffer sizes in bytes. Clients are numerous and send
// little.
const (
	nodeBuffer   = 4 << 10
	clientBuffer = 128
)

// initialPayloadBytes limits the memory allocated for a payload before any of it has arrived, so
// that a six-byte header cannot reserve the whole size that it declares.
const initialPayloadBytes = 4 << 10
