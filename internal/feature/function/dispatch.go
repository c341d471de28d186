package function

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/feature/function/deploy"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// turnLength is the time after which a busy room lets other rooms run, if they may be waiting.
	turnLength = 30 * time.Second
	// configWait bounds the wait for this node's copy of an app's functions.
	configWait = 2 * time.Second
	// maxRetryDelay bounds the pause of a function that cannot run while others in its room can.
	maxRetryDelay = 5 * time.Second
	// maxStepFailures is the number of errors in a row, for each function, after which a room gives up its turn.
	maxStepFailures = 4
)

// dispatcher lets the functions of one room work through its events, each at its own pace. The
// consumer's cursor is that of the slowest.
type dispatcher struct {
	s    *Service
	room ledRoom
	tail *consumers.Tail

	cursor, head uint64
	read         uint64             // the last event that the consumer has passed on
	workers      map[string]*worker // by deploy.Function.Key
	results      chan stepResult
	running      sync.WaitGroup
	deadline     time.Time
}

// worker is one function's progress.
type worker struct {
	done     uint64
	started  time.Time // of the running step; zero while none runs
	resumeAt time.Time
	err      error // of the last step
	failures int   // steps in a row with an error
}

type stepResult struct {
	worker   *worker
	function *deploy.Function
	step
}

// handle is the consumer's handler. It returns when all functions have caught up, none can go on,
// or the room's turn is over.
func (s *Service) handle(ctx context.Context, b consumers.Batch) (uint64, error) {
	if parent, ok := room.CompanionOf(b.ID.Room); ok {
		return s.handleCompanion(ctx, b, room.ID{App: b.ID.App, Room: parent})
	}
	r, err := s.lead(b.Group, b.ID)
	if err != nil {
		return 0, err
	}
	d := &dispatcher{
		s: s, room: r, tail: b.Tail, cursor: b.Events[0].Seq - 1, read: b.Events[len(b.Events)-1].Seq,
		workers: map[string]*worker{}, results: make(chan stepResult), deadline: time.Now().Add(turnLength),
	}
	s.turns.add(b.ID.App, 1)
	defer s.turns.add(b.ID.App, -1)
	defer d.running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for wake := b.Tail.Wake(); ; {
		functions, err := d.refresh(ctx)
		if err != nil {
			return d.cursor, err
		}
		resume, over, err := d.startSteps(ctx, functions)
		if over {
			return d.cursor, err
		}
		select {
		case <-wake:
		case <-resume:
		case result := <-d.results:
			if result.worker.finish(result.step); result.worker.failures == maxStepFailures {
				f := result.function
				s.logs.Add(b.ID.App, logEntry(s, f.Name, f.Version, "events", b.ID.Room, "warn", "the room's events are waiting: "+result.err.Error()))
			}
		case <-ctx.Done():
			return d.cursor, ctx.Err()
		}
	}
}

func (w *worker) finish(s step) {
	w.done, w.started, w.err = max(w.done, s.done), time.Time{}, s.err
	if w.failures++; s.err == nil {
		w.failures = 0
	} else {
		s.pause = consumer.RetryDelay(2*cluster.RetryDelay, maxRetryDelay, w.failures)
	}
	w.resumeAt = time.Now().Add(s.pause)
}

// refresh reads the room's head and functions, and advances the consumer's cursor.
func (d *dispatcher) refresh(ctx context.Context) (map[string]*deploy.Function, error) {
	if err := d.s.read(d.room, func(v view) { d.head = v.state.Head }); err != nil || d.head < d.read {
		return nil, cmp.Or(err, errElsewhere(d.room))
	}
	all, err := d.s.currentFunctions(ctx, d.room.id.App)
	if err != nil {
		return nil, err
	}
	functions := map[string]*deploy.Function{}
	for _, f := range all {
		if key := f.Key(); f.HandlesEvents() && f.Covers(d.room.id.Room) && isPublic(d.room.id.Room) {
			if functions[key] = f; d.workers[key] == nil {
				d.workers[key] = &worker{done: d.cursor}
			}
		}
	}
	maps.DeleteFunc(d.workers, func(key string, w *worker) bool { return functions[key] == nil && w.started.IsZero() })
	cursor := d.head
	for _, w := range d.workers {
		cursor = min(cursor, w.done)
	}
	for d.read < cursor { // the consumer accepts only events that it has passed on
		events, err := d.tail.Next()
		if len(events) == 0 {
			return nil, cmp.Or(err, errElsewhere(d.room))
		}
		d.read = events[len(events)-1].Seq
	}
	d.cursor = cursor
	d.tail.Advance(cursor)
	return functions, nil
}

// currentFunctions returns an app's functions once this node's copy is current.
func (s *Service) currentFunctions(ctx context.Context, app string) ([]*deploy.Function, error) {
	if s.cfg.Cluster.State().Rehearsal() {
		return nil, wire.Errorf(wire.CodeConflict,
			"the functions of app %q wait while the cluster rehearses a restore", app)
	}
	if s.cfg.Cluster.State().Restoring(app) {
		return nil, wire.Errorf(wire.CodeUnavailable, "the functions of app %q wait until its restore is complete", app).After(time.Second)
	}
	ctx, cancel := context.WithTimeout(ctx, configWait)
	defer cancel()
	if err := s.cfg.Deployed.Ready(ctx, app); err != nil {
		return nil, err
	}
	return s.cfg.Deployed.Functions(app), nil
}

// startSteps starts each function that has events to handle. resume fires when a pause ends. If over
// is set, nothing runs and the handler must return err.
func (d *dispatcher) startSteps(ctx context.Context, functions map[string]*deploy.Function) (resume <-chan time.Time, over bool, err error) {
	now, workers := time.Now(), slices.Collect(maps.Values(d.workers))
	if total, ofApp := d.s.turns.add(d.room.id.App, 0); total < maxRooms && ofApp < maxRoomsPerApp {
		d.deadline = now.Add(turnLength)
	}
	// After the deadline, functions go on only while the room has to wait for an earlier step anyway.
	inTurn := now.Before(d.deadline) || slices.ContainsFunc(workers, func(w *worker) bool { return !w.started.IsZero() && w.started.Before(d.deadline) })
	stuck := !slices.ContainsFunc(workers, func(w *worker) bool { return w.failures < maxStepFailures })
	var next time.Time
	over = true
	for key, w := range d.workers {
		switch err = cmp.Or(err, w.err); {
		case !w.started.IsZero():
		case !inTurn || stuck || w.done >= d.head:
			continue
		case now.Before(w.resumeAt):
			if next.IsZero() || w.resumeAt.Before(next) {
				next = w.resumeAt
			}
		default:
			w.started = now
			f, after := functions[key], w.done
			d.running.Go(func() {
				select {
				case d.results <- stepResult{w, f, d.s.step(ctx, d.room, f, after)}:
				case <-ctx.Done():
				}
			})
		}
		over = false
	}
	if !next.IsZero() {
		resume = time.After(next.Sub(now))
	}
	if !stuck { // the consumer's backoff would delay the functions that can run
		err = nil
	}
	return resume, over, err
}
