package scan

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/tasks/procs"
	"github.com/starling-im/starling/wire"
)

const (
	// sliceTime is how long a search runs before it gives up its turn.
	sliceTime = 250 * time.Microsecond
	// busyTime is how long a node counts as busy after it has applied an event.
	busyTime = 100 * time.Millisecond
	// A busy node gives searches 1/busyShare of its cores, and never more than one core.
	busyShare = 8
	// maxCredit is how long searches run without a pause on a busy node that has had none for a while.
	// It is short because a core that runs slices back to back does not poll the network.
	maxCredit = 2 * time.Millisecond
	// A slice waits up to maxSendWait for the node's sends to be answered, and looks every sendPoll.
	maxSendWait, sendPoll = 3 * time.Millisecond, 500 * time.Microsecond
)

// pacer lets one search run at a time, and pauses searches while the node applies events.
// Apps take turns, and so do the searches of one app.
type pacer struct {
	sending func() bool // Config.Sending

	created time.Time
	// busyUntil is the time.Duration after created at which the node stops counting as busy.
	busyUntil atomic.Int64

	mu       sync.Mutex
	requests int
	apps     map[string]*appTurn

	turn chan struct{}
	// Only the holder of the turn may use these.
	credit  time.Duration
	updated time.Time
}

type appTurn struct {
	requests int
	turn     chan struct{}
}

func newPacer() *pacer {
	return &pacer{created: time.Now(), apps: map[string]*appTurn{}, turn: make(chan struct{}, 1)}
}

// applied makes the node count as busy for busyTime.
func (p *pacer) applied() { p.busyUntil.Store(int64(time.Since(p.created) + busyTime)) }

// admit registers a request unless there are too many. The caller must then call leave.
func (p *pacer) admit(app string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	a := p.apps[app]
	if p.requests >= maxRequests || a != nil && a.requests >= maxRequests/2 {
		return false
	}
	if a == nil {
		a = &appTurn{turn: make(chan struct{}, 1)}
		p.apps[app] = a
	}
	p.requests++
	a.requests++
	return true
}

func (p *pacer) leave(app string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requests--
	if p.apps[app].requests--; p.apps[app].requests == 0 {
		delete(p.apps, app)
	}
}

// slice waits for the turn and calls work, which should return at the given time.
func (p *pacer) slice(ctx context.Context, app string, work func(end time.Time) error) error {
	p.mu.Lock()
	a := p.apps[app]
	p.mu.Unlock()
	if a != nil {
		if !take(ctx, a.turn) {
			return errCancelled()
		}
		defer func() { <-a.turn }()
	}
	if !take(ctx, p.turn) {
		return errCancelled()
	}
	defer func() { <-p.turn }()
	busy := p.pause(ctx)
	if ctx.Err() != nil {
		return errCancelled()
	}
	start := time.Now()
	err := work(start.Add(sliceTime))
	if busy {
		p.credit -= time.Since(start)
	}
	return err
}

// pause waits until searches are within their share of the processor, and reports whether the node is busy.
func (p *pacer) pause(ctx context.Context) (busy bool) {
	now := time.Now()
	cores := time.Duration(min(procs.Count(), busyShare))
	p.credit = min(maxCredit, p.credit+min(now.Sub(p.updated), time.Minute)*cores/busyShare)
	p.updated = now
	if busy = now.Sub(p.created) < time.Duration(p.busyUntil.Load()); busy && p.credit < 0 {
		backoff.Sleep(ctx, min(-p.credit*busyShare/cores, busyTime))
	} else {
		runtime.Gosched()
	}
	// Run in the gaps between sends. If there are none, the credit grows and searches still get their share.
	for busy && p.sending != nil && p.credit < maxCredit/2 && time.Since(now) < maxSendWait && p.sending() && ctx.Err() == nil {
		backoff.Sleep(ctx, sendPoll)
	}
	return busy
}

func take(ctx context.Context, turn chan struct{}) bool {
	select {
	case turn <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func errCancelled() error { return wire.Errorf(wire.CodeUnavailable, "the search timed out") }
