package hook

import "time"

// The bounds of hooks; docs/reference/limits.md has them all, with what happens at each.
const (
	// RoomsAtOnce bounds the requests to one endpoint at one time, each of another room.
	RoomsAtOnce = 8
	// RoomsWaiting bounds the rooms that wait in memory for one endpoint; the others are found
	// again in the store.
	RoomsWaiting = 4096
	// CallWithin bounds a test request to a webhook, and DeliverWithin one that delivers events.
	CallWithin    = 10 * time.Second
	DeliverWithin = 15 * time.Second
	// MaxRetryAfter limits the pause that a Retry-After header can ask for. ThrottlePause
	// follows a 429 without that header.
	MaxRetryAfter = 24 * time.Hour
	ThrottlePause = 5 * time.Second
	// GonePause follows a 410 if the cluster cannot store that the webhook is disabled.
	GonePause = time.Hour
	// TripsAfter is after how many rooms that fail in a row a webhook is called once in a while
	// only.
	TripsAfter = 5
	// RetryFirst and RetryMost bound the pause after a failure, which doubles each time.
	RetryFirst = 50 * time.Millisecond
	RetryMost  = time.Minute
	// KeptEvery is how often cursors become durable while events come, and KeptAfter after which
	// silence: so much may come twice after a node has died.
	KeptEvery = 10 * time.Second
	KeptAfter = 2 * time.Second
	// AskedAtOnce bounds the questions to one before_send hook; others wait, within their time.
	AskedAtOnce = 64
	// BreaksAfter is after how many failures in a row a before_send hook is not asked for
	// BrokenFor.
	BreaksAfter = 5
	BrokenFor   = 5 * time.Second
)
