package function

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/starling-im/starling/internal/feature/function/deploy"
	"github.com/starling-im/starling/internal/feature/function/journal"
	"github.com/starling-im/starling/room"
)

const (
	// A step, whose effects share one record, ends after stepEvents events, stepBytes of them,
	// stepSends messages or stepLength.
	stepEvents, stepBytes, stepSends = 128, 256 << 10, 16
	stepLength                       = 250 * time.Millisecond
	// maxAttempts is the number of failed runs after which an event is set aside, or a tick is dropped.
	maxAttempts = 3
	// attemptDelay, multiplied by the number of failed runs, is the pause before the next.
	attemptDelay = 500 * time.Millisecond
	// maxErrorBytes limits the error that is stored with a failed event.
	maxErrorBytes = 512
)

// step is the outcome of handling some events.
type step struct {
	done  uint64        // all events up to this seq are handled
	pause time.Duration // before the next step
	err   error
}

// step runs a function on the next events after a seq, and commits their effects.
func (s *Service) step(ctx context.Context, r ledRoom, f *deploy.Function, after uint64) step {
	var triggers []journal.Cursor // not their text, since many steps may be waiting
	var epoch uint64
	last := after
	err := s.read(r, func(v view) {
		epoch = room.Epoch(v.store, v.id)
		for _, b := range room.Read(v.store, v.id, after, stepEvents, stepBytes) {
			e, err := v.decode(b)
			if err != nil {
				return
			}
			runs := v.sequenced(e)
			for i, run := range runs {
				if t, ok := v.triggerOf(f, run); ok {
					t.at.Left = len(runs) - 1 - i
					triggers = append(triggers, t.at)
				}
			}
			if last = e.Seq; len(triggers) >= stepEvents {
				return
			}
		}
	})
	if err != nil || last == after {
		return step{err: cmp.Or(err, errElsewhere(r))}
	}
	if len(triggers) == 0 {
		return step{done: last}
	}
	l, err := s.openLane(ctx, r, f.Key(), false)
	if err != nil {
		return step{err: err}
	}
	defer l.close()
	if err := l.makeRoom(ctx); err != nil {
		return step{err: err}
	}
	if l.epoch != epoch {
		l.epoch, l.handled, l.series = epoch, journal.Cursor{}, series{}
	}
	result := l.runEvents(ctx, f, triggers, last)
	handled := l.change.Cursor
	if err := l.commit(ctx); err != nil {
		return step{err: err}
	}
	if handled != (journal.Cursor{}) {
		l.handled = handled
	}
	result.done = max(result.done, l.handled.Done())
	return result
}

// runEvents collects the effects of triggers, which are those of the events up to last.
func (l *lane) runEvents(ctx context.Context, f *deploy.Function, triggers []journal.Cursor, last uint64) step {
	start := time.Now()
	for _, at := range triggers {
		if l.state.Cursor.Covers(at) || l.handled.Covers(at) {
			continue
		}
		if len(l.change.Send) >= stepSends || time.Since(start) > stepLength {
			return step{done: at.Seq - 1}
		}
		t, due, err := l.triggerAt(f, at)
		if err == nil && due {
			err = l.runEvent(ctx, f, t)
		}
		failure, isGuests := errors.AsType[*guestError](err)
		switch {
		case err == nil:
			l.setAside = false
		case !isGuests:
			return step{done: at.Seq - 1, err: err}
		case l.countFailure(at) < l.allowedAttempts() && l.setAside: // pauses would only grow the backlog
			return step{done: at.Seq - 1}
		case l.attempts < l.allowedAttempts():
			return step{done: at.Seq - 1, pause: time.Duration(l.attempts) * attemptDelay}
		default:
			if err := l.setTriggerAside(f, t, failure); err != nil {
				return step{done: at.Seq - 1, err: err}
			}
		}
		l.change.Cursor = at
	}
	return step{done: last}
}

// countFailure returns how many runs on a trigger have failed, including this one.
func (l *lane) countFailure(at journal.Cursor) int {
	if l.failing != at {
		l.failing, l.attempts = at, 0
	}
	l.attempts++
	return l.attempts
}

// allowedAttempts is 1 in a long series of failures, so that a receiver that is down gets no further load.
func (l *lane) allowedAttempts() int {
	if l.continuesSeries() {
		return 1
	}
	return maxAttempts
}
