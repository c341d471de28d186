package pending

import (
	"time"

	"github.com/starling-im/starling/wire"
)

// The bounds of what a node keeps; docs/reference/limits.md has them.
const (
	// SendsPerApp and BytesPerApp bound what is kept for one app.
	SendsPerApp = 100_000
	BytesPerApp = 256 << 20
	// SendsInAll and BytesInAll bound what is kept for all apps together.
	SendsInAll = 400_000
	BytesInAll = 1 << 30
	// Patience is how long a send may be without an end before it is kept. Where others
	// to its room are kept already it does not wait.
	Patience = time.Second
	// RefusalsFor is how long a refusal is kept that nobody was there to hear, and
	// RefusalsPerApp how many of one app are; the oldest go first.
	RefusalsFor    = 7 * 24 * time.Hour
	RefusalsPerApp = 1000
	// ShownAtFirst is how much of what was pending before somebody is told who begins to
	// watch a room: the newest.
	ShownAtFirst = 100
)

const (
	// callsMost and callsBytes bound the sends of one lane that are under way. After a
	// failure it begins with one, and each ack allows one more.
	callsMost  = 512
	callsBytes = 1 << 20
	// retryMin and retryMax bound the wait after a failure.
	retryMin = 50 * time.Millisecond
	retryMax = 2 * time.Second
	// writeBytes is how much is written at once, about.
	writeBytes = 4 << 20
)

var errFull = wire.Errorf(wire.CodePendingFull, "the room is unreachable, and this node's queue of pending sends is full").After(fullPause)

// fullPause is when to ask again for a place.
const fullPause = 2 * time.Second
