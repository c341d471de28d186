package function

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/function/deploy"
	"github.com/starling-im/starling/internal/feature/function/journal"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// replaying is one step of a replay in one room. Its effects share one record.
type replaying struct {
	*lane
	function *deploy.Function
	only     uint64 // a seq, or 0 for all
	discard  bool
	start    time.Time
	skipped  bool // a task is left for the next step
	result   admin.FunctionReplay
}

// replayAtLeader handles peerop.ReplayFunction. An event leaves the failures in the record that commits its effects.
func (s *Service) replayAtLeader(ctx context.Context, _ relay.Peer, a peerop.ReplayFunctionArgs) (none admin.FunctionReplay, _ error) {
	f, err := s.current(ctx, a.App, a.Name)
	if err != nil {
		return none, err
	}
	r, err := s.lead(a.Group, room.ID{App: a.App, Room: a.Room})
	if err != nil {
		return none, err
	}
	l, err := s.openLane(ctx, r, f.Key(), true)
	if err != nil {
		return none, err
	}
	defer l.close()
	if err := l.makeRoom(ctx); err != nil && !a.Discard {
		return none, err
	}
	p := &replaying{lane: l, function: f, only: a.Seq, discard: a.Discard, start: time.Now()}
	tasks := p.tasks()
	if a.Seq != 0 && len(tasks) == 0 {
		return none, wire.Errorf(wire.CodeNotFound, "event %d of room %q is not set aside for function %q", a.Seq, a.Room, a.Name)
	}
	for i := 0; i < len(tasks) && err == nil && !p.stepEnds(); i++ {
		err = tasks[i].run(ctx)
	}
	p.result.More = p.result.More || p.skipped
	if failed := l.commit(ctx); failed != nil { // also after an error, or the completed runs would repeat
		return none, failed
	}
	if err != nil && p.result.Replayed+p.result.Discarded > 0 { // the next step reports it, if it lasts
		p.result.More, err = true, nil
	}
	return p.result, err
}

// replayTask replays one failed event or one range.
type replayTask struct {
	lastAttempt int64
	run         func(context.Context) error
}

// tasks starts with what was tried longest ago, so that events that keep failing do not hold up the others.
func (p *replaying) tasks() (all []replayTask) {
	for _, failure := range p.state.Failures {
		if p.only == 0 || p.only == failure.Event.Seq {
			all = append(all, replayTask{failure.TS, func(ctx context.Context) error { return p.replayFailure(ctx, failure) }})
		}
	}
	for _, r := range p.ranges {
		if p.only == 0 || r.First <= p.only && p.only <= r.Last {
			all = append(all, replayTask{r.TS, func(ctx context.Context) error { return p.replayRange(ctx, r) }})
		}
	}
	slices.SortStableFunc(all, func(a, b replayTask) int { return cmp.Compare(a.lastAttempt, b.lastAttempt) })
	return all
}

// stepEnds reports whether the rest must wait for another step. Call it only if there is a rest.
func (p *replaying) stepEnds() bool {
	p.result.More = len(p.change.Send) >= stepSends || time.Since(p.start) > replayLength
	return p.result.More
}

// attempt runs the function on one event, and counts the outcome. An event that no longer concerns
// it, for example because its text is gone, is discarded.
func (p *replaying) attempt(ctx context.Context, at journal.Cursor) (again *guestError, _ error) {
	t, due, err := p.triggerAt(p.function, at)
	if err != nil {
		return nil, err
	}
	if !due || p.discard {
		p.result.Discarded++
		return nil, nil
	}
	err = p.runEvent(ctx, p.function, t)
	if again, failed := errors.AsType[*guestError](err); failed {
		p.result.Failed++
		return again, nil
	}
	if err == nil {
		p.result.Replayed++
	}
	return nil, err
}

func (p *replaying) replayFailure(ctx context.Context, failure journal.Failure) error {
	again, err := p.attempt(ctx, failure.Event)
	if again != nil {
		p.addFailure(p.function, failure.Event, again, failure.Attempts+1)
	} else if err == nil {
		p.change.Resolve = append(p.change.Resolve, failure.Event.Seq)
	}
	return err
}

// replayRange replaces a range with its parts that fail again or are not reached.
func (p *replaying) replayRange(ctx context.Context, whole journal.Range) error {
	if !slices.Contains(p.ranges, whole) { // it has been joined with an earlier task's failures
		p.skipped = true
		return nil
	}
	if whole.OfJoins() {
		return p.replayJoins(ctx, whole)
	}
	next, last := cmp.Or(p.only, whole.First), cmp.Or(p.only, whole.Last)
	p.ranges = p.ranges.Without(whole).With(whole.Part(whole.First, next-1))
	defer func() { p.ranges = p.ranges.With(whole.Part(next, whole.Last)) }()
	for next <= last && !p.stepEnds() {
		events, upto, err := p.eventsIn(whole.Part(next, last))
		if err != nil {
			return err
		}
		for _, at := range events {
			if p.stepEnds() {
				return nil
			}
			again, err := p.attempt(ctx, at)
			if err != nil {
				return err
			}
			if again != nil {
				more := p.ranges.Joined(p.failedRange(p.function, again, whole.Part(next, at.Seq)))
				if len(more) > len(p.ranges) && len(more) >= journal.MaxRanges { // the event stays in the rest
					whole = p.failedRange(p.function, again, whole)
					return nil
				}
				p.ranges = more
			}
			next = at.Seq + 1
		}
		next = upto + 1
	}
	return nil
}

// replayJoins leaves in a range the runs of a merged join that fail again or are not reached.
func (p *replaying) replayJoins(ctx context.Context, whole journal.Range) error {
	rest := whole
	defer func() {
		if p.ranges = p.ranges.Without(whole); rest.OfJoins() {
			p.ranges = p.ranges.With(rest)
		}
	}()
	for left := room.MergedUsers - 1; left >= 0; left-- {
		if !whole.Joins.Has(left) {
			continue
		}
		if p.stepEnds() {
			return nil
		}
		switch again, err := p.attempt(ctx, journal.Cursor{Seq: whole.First, TS: whole.Since, Left: left}); {
		case err != nil:
			return err
		case again != nil:
			rest = p.failedRange(p.function, again, rest)
		default:
			rest.Joins.Remove(left)
		}
	}
	return nil
}

// eventsIn returns those of the first events of a range that concern the function, or did before
// their content was deleted. It has read the events up to upto.
func (p *replaying) eventsIn(r journal.Range) (events []journal.Cursor, upto uint64, err error) {
	upto, found := r.Last, false
	readErr := p.s.read(p.room, func(v view) {
		found = v.state.Head > 0
		for _, b := range room.Read(v.store, v.id, r.First-1, int(min(stepEvents, r.Last-r.First+1)), stepBytes) {
			var e room.Event
			if e, err = v.decode(b); err != nil {
				return
			}
			_, due := v.triggerOf(p.function, e)
			wasDue := e.Removed != "" && e.Kind == room.Message
			if inTime := r.Since <= e.TS && e.TS <= r.Until; inTime && (due || wasDue) {
				events = append(events, journal.Cursor{Seq: e.Seq, TS: e.TS})
			}
			upto = e.Seq
		}
	})
	if readErr == nil && !found {
		readErr = errElsewhere(p.room)
	}
	return events, upto, cmp.Or(readErr, err)
}
