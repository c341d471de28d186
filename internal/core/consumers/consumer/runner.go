package consumer

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/starling-im/starling/room"
)

// minRetryDelay and maxRetryDelay bound the pause after a Handler has failed.
const minRetryDelay, maxRetryDelay = time.Second, time.Minute

// RetryDelay returns the pause after a number of consecutive failures. It doubles from first up to
// limit. Up to half of it is random, so that rooms that failed together do not retry together.
func RetryDelay(first, limit time.Duration, failures int) time.Duration {
	d := min(limit, first<<min(failures-1, 20))
	return d/2 + rand.N(d/2)
}

// Range is the undelivered events of a room: those after After, up to and including Head.
type Range struct {
	Key
	After, Head uint64
}

// Result says how far a Handler got and when to call it again.
type Result struct {
	// Delivered is the seq up to which all events are delivered. It counts even with an error.
	Delivered uint64
	// More asks for another call although no new event has arrived.
	More bool
	// Pause delays the call that More or a new event causes. The call before a checkpoint does not
	// wait for it.
	Pause time.Duration
	// Punctual ends the pause on time, at the cost of a timer. Otherwise it lasts until the next poll.
	Punctual bool
	// RetryAt, if not zero, asks for a call at that time to retry part of the range.
	RetryAt time.Time
}

// Handler delivers some or all of a range, which is never empty. Calls for one room do not overlap.
// state starts as the zero value and lives as long as the room is in memory. After an error, the
// handler is called again with exponential backoff, whatever else the Result asks for.
type Handler[S any] func(ctx context.Context, r Range, state *S) (Result, error)

// RunnerConfig configures a Runner.
type RunnerConfig[S any] struct {
	// Limits must have a MaxRooms. IdleCheckpointDelay has no effect.
	Limits
	// MaxConcurrent limits the handler calls that run at once. Other rooms wait their turn.
	MaxConcurrent int
	// MaxPerApp, if not zero, limits the calls for one app. As many of its rooms again wait in
	// memory, and a later scan finds the others.
	MaxPerApp int
	// CancelDropped ends the context of a call when the term ends or the room moves.
	CancelDropped bool
	Store         Store
	Handle        Handler[S]
}

// Runner is a consumer with one cursor per room. S is its handler's state for a room.
type Runner[S any] struct {
	cfg   RunnerConfig[S]
	table *Table[*job[S]]

	mu      sync.Mutex
	ready   []*job[S]        // rooms that wait for a turn, oldest first
	running map[Key]*call[S] // by key, because a call can outlive its entry in the table
	apps    map[string]*appLoad[S]
}

// job is a Runner's entry for a room.
type job[S any] struct {
	Room
	state S // belongs to the handler

	delivered uint64
	seen      uint64 // the head at the last handler call
	scheduled bool   // in Runner.ready, or running
	more      bool
	failures  int
	notBefore time.Time
	punctual  bool   // as in Result, until the timer for notBefore is set
	urgent    uint64 // no pause applies until the handler has seen this event
	retryAt   time.Time
}

// pending reports whether the room has work other than retries.
func (j *job[S]) pending() bool { return j.more || j.Head > j.seen }

// NewRunner returns a Runner that delivers nothing until Run is called.
func NewRunner[S any](cfg RunnerConfig[S]) *Runner[S] {
	r := &Runner[S]{cfg: cfg, running: map[Key]*call[S]{}, apps: map[string]*appLoad[S]{}}
	r.table = NewTable(TableConfig[*job[S]]{
		Limits: cfg.Limits, Store: cfg.Store, Mu: &r.mu,
		Open:  func(b Room) *job[S] { return &job[S]{Room: b, delivered: b.Stored.After} },
		Offer: r.offer,
		Visit: r.schedule,
		Poll:  r.forgetDropped,
	})
	return r
}

// Run delivers until ctx ends. led is as for Table.Run.
func (r *Runner[S]) Run(ctx context.Context, led func() map[uint32]uint64) { r.table.Run(ctx, led) }

// Notify reports a committed event that the consumer must receive. It does no I/O.
func (r *Runner[S]) Notify(group uint32, id room.ID, seq uint64) { r.table.Notify(group, id, seq) }

// Hurry follows Notify for an event that must not wait for the pause of its room.
func (r *Runner[S]) Hurry(key Key, seq uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if j := r.table.rooms[key]; j != nil { // a room that has yet to be loaded has no pause
		j.urgent = seq
		r.schedule(j, time.Now())
	}
}

// Reset reports that a room has entered or left a group.
func (r *Runner[S]) Reset(group uint32, id room.ID) {
	r.table.Reset(group, id)
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.running[Key{group, id}]; c != nil {
		r.cancelIfDropped(c)
	}
}

// EndApp forgets the rooms of a deleted app, and cancels their calls.
func (r *Runner[S]) EndApp(app string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.table.DropApp(app)
	for key, c := range r.running {
		if key.ID.App == app {
			c.cancel()
		}
	}
}

// Delivered returns the seq up to which a room is delivered, which may be ahead of its stored
// record. It returns 0 if the room is not in memory.
func (r *Runner[S]) Delivered(group uint32, id room.ID) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if j := r.table.rooms[Key{group, id}]; j != nil {
		return j.delivered
	}
	return 0
}

// Pause schedules no further turn of a room until resume is called.
func (r *Runner[S]) Pause(key Key) (resume func()) { return r.table.Pause(key) }

// Running reports whether a turn of a room is running.
func (r *Runner[S]) Running(key Key) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.running[key] != nil
}

// schedule gives a room a turn if one is due. A checkpoint needs a turn too: the handler must first
// pass the events that caused no wake-up, or the record would not reach the head and be deleted.
func (r *Runner[S]) schedule(j *job[S], now time.Time) {
	if j.scheduled || r.running[j.Key] != nil || r.table.Paused(j.Key) {
		return
	}
	if j.failures > 0 && now.Before(j.retryAt) {
		r.checkpoint(j, now)
		return
	}
	if r.cfg.AlignCheckpoints && j.delivered > j.Stored.After {
		r.checkpoint(j, now) // turns for all rooms at once would stall the node; the outcome shows who needs one
	}
	pausing := now.Before(j.notBefore) && j.urgent <= j.seen
	retryDue := !j.retryAt.IsZero() && !now.Before(j.retryAt)
	switch {
	case j.pending() && !pausing, retryDue, r.table.CheckpointDue(j, false, now):
		j.scheduled = true
		r.ready = append(r.ready, j)
		r.dispatch()
	case j.pending() && j.punctual:
		j.punctual = false
		time.AfterFunc(j.notBefore.Sub(now), func() { r.endPause(j) })
	}
}

func (r *Runner[S]) endPause(j *job[S]) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.table.Holds(j) && r.table.Running() {
		r.schedule(j, time.Now())
	}
}

// dispatch starts waiting rooms up to MaxConcurrent.
func (r *Runner[S]) dispatch() {
	for len(r.ready) > 0 && len(r.running) < r.cfg.MaxConcurrent {
		j := r.ready[0]
		r.ready[0], r.ready = nil, r.ready[1:]
		if r.table.Paused(j.Key) {
			j.scheduled = false // the end of the pause schedules it again
		} else if r.table.Holds(j) && r.table.Running() && r.admit(j) {
			r.start(j)
		}
	}
}

// turn calls the handler once. It runs without the lock. head is from knownHead.
func (r *Runner[S]) turn(ctx context.Context, j *job[S], after, head uint64) {
	record, ok := room.Owed{}, true
	if head == 0 {
		record, head, ok = r.cfg.Store.Load(j.Group, j.ID)
	}
	after = max(after, record.After)
	var result Result
	var err error
	if ok && after < head {
		result, err = r.cfg.Handle(ctx, Range{j.Key, after, head}, &j.state)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	defer r.dispatch()
	r.finish(j)
	now := time.Now()
	j.scheduled, j.seen = false, max(j.seen, head)
	if result.Delivered > after {
		j.failures = 0
	}
	j.delivered, j.more, j.retryAt = max(j.delivered, after, result.Delivered), result.More, result.RetryAt
	if !j.retryAt.IsZero() && !j.retryAt.After(now) {
		j.retryAt = now.Add(r.cfg.PollInterval) // a handler that keeps returning a past time must not spin
	}
	if ok && after < head {
		j.notBefore, j.punctual = now.Add(result.Pause), result.Punctual
	}
	if err == nil {
		j.failures = 0
	} else {
		j.failures++
		j.more, j.retryAt = false, now.Add(RetryDelay(minRetryDelay, maxRetryDelay, j.failures))
	}

	finished := !ok || record.After >= head
	// Rooms that only wait for a retry must not take all the space that scans may use, or
	// the rooms behind them would never be loaded. A later scan finds them again.
	crowded := !j.retryAt.IsZero() && r.table.Len() >= r.cfg.MaxRooms/2
	if (finished || crowded) && !j.pending() {
		r.table.Evict(j)
	}
	if r.table.Holds(j) {
		r.checkpoint(j, now)
		r.schedule(j, now)
	}
}

// checkpoint saves a room's progress if that is due, and evicts the room if its record is deleted.
func (r *Runner[S]) checkpoint(j *job[S], now time.Time) {
	if !r.table.CheckpointDue(j, false, now) {
		return
	}
	j.checked = now // a write that fails is not repeated before the next interval
	progress := room.Owed{ID: j.ID, After: j.delivered}
	r.table.Checkpoint(j, progress, false, func(head uint64, err error) {
		if r.cfg.AlignCheckpoints && (err != nil || head > j.seen) {
			j.more = true
		}
		// A turn may have handled a later event before this acknowledgement. Eviction would repeat it.
		if err == nil && head == progress.After && j.seen <= head && !j.scheduled && !j.pending() {
			r.table.Evict(j)
		}
	})
}
