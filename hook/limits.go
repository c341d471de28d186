package hook

import "time"

// Limits of hooks. docs/reference/limits.md describes what happens when each is reached.
const (
	// RoomsAtOnce is the number of concurrent requests with which a webhook starts. It gets more while it
	// keeps up. Each is for a different room.
	RoomsAtOnce = 8
	// RoomsWaiting limits the rooms queued in memory for one webhook. Further rooms are found later
	// by a scan of the store.
	RoomsWaiting = 4096
	// CallWithin is the timeout of a test request, and DeliverWithin the timeout of a request that
	// delivers events.
	CallWithin    = 10 * time.Second
	DeliverWithin = 15 * time.Second
	// MaxRetryAfter limits the pause that a Retry-After header can request. ThrottlePause is the
	// pause after a 429 response without that header.
	MaxRetryAfter = 24 * time.Hour
	ThrottlePause = 5 * time.Second
	// GonePause is the pause after a 410 response if the cluster cannot store that the webhook is
	// disabled.
	GonePause = time.Hour
	// TripsAfter is the number of rooms that must fail in a row to open a webhook's circuit
	// breaker. The webhook then gets one request at a time, with backoff, until one succeeds.
	TripsAfter = 5
	// RetryFirst and RetryMost are the initial and maximum delays of the exponential backoff after
	// a failed delivery.
	RetryFirst = 50 * time.Millisecond
	RetryMost  = time.Minute
	// KeptEvery is the interval between checkpoints of a busy room's delivery cursors, and
	// KeptAfter the idle time that also triggers one. Events delivered since the last checkpoint
	// may be delivered again after a crash.
	KeptEvery = 10 * time.Second
	KeptAfter = 2 * time.Second
	// AskedAtOnce limits the concurrent requests to one before_send hook. Further messages wait, up
	// to the hook's timeout.
	AskedAtOnce = 64
	// After BreaksAfter consecutive calls without a response, a before_send hook's circuit breaker
	// opens, and the hook is not called for the duration BrokenFor.
	BreaksAfter = 5
	BrokenFor   = 5 * time.Second
)
