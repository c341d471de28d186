package function

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/feature/function/journal"
	"github.com/starling-im/starling/wire"
)

// laneState is what a node remembers of one function in one room, beside the journal. Losing it
// repeats runs and requests, but no effects.
type laneState struct {
	turn chan struct{} // held while the other fields are used

	// handled is the last event that is done, in the room's epoch. The journal lacks it if the
	// last runs had no effects.
	handled journal.Cursor
	epoch   uint64
	// attempts counts the failed runs on the event failing. setAside is set from an event that was set
	// aside until a run succeeds.
	failing  journal.Cursor
	attempts int
	setAside bool
	series   series

	delivery    map[string]delivery  // by the ID of a message in the outbox
	unreachable map[string]time.Time // other rooms, and when to try them again
}

// lane is the turn of one function in one room. It collects the effects of runs until they are committed.
type lane struct {
	*laneState
	s    *Service
	room ledRoom
	key  string

	cached *cachedRoom
	state  journal.State              // as committed
	values map[string]json.RawMessage // after the runs so far; nil if they have changed none
	ranges journal.Ranges             // after the runs so far
	change journal.Change
}

// openLane waits for a function's turn and reads its state. The caller must close the lane.
func (s *Service) openLane(ctx context.Context, r ledRoom, key string, linearizable bool) (*lane, error) {
	cached, isNew := s.rooms.acquire(s.placer, r.id)
	if isNew {
		s.checkPlacementLater(r.id)
	}
	l := &lane{laneState: s.rooms.lane(cached, key), s: s, room: r, key: key, cached: cached}
	select {
	case l.turn <- struct{}{}:
	case <-ctx.Done():
		s.rooms.release(cached)
		return nil, wire.Errorf(wire.CodeOverloaded, "the function is busy in room %q", r.id.Room).After(time.Second)
	}
	if err := cached.journal.Sync(ctx, r.lease, linearizable); err != nil {
		l.close()
		return nil, err
	}
	l.begin()
	return l, nil
}

func (l *lane) close() {
	<-l.turn
	l.s.rooms.release(l.cached)
}

// begin drops the collected effects, and continues from the committed state.
func (l *lane) begin() {
	l.state, l.values, l.change = l.cached.journal.States()[l.key], nil, journal.Change{}
	l.ranges = l.state.Ranges
}

// currentValues returns the state that the next run sees. The caller must not change it.
func (l *lane) currentValues() map[string]json.RawMessage {
	if l.values != nil {
		return l.values
	}
	return l.state.Values
}

// accept adds the effects of a successful run.
func (l *lane) accept(r *run) {
	if r.Changed {
		l.values = r.Values
	}
	l.change.Send = append(l.change.Send, r.Sends...)
}

// hasEffects reports whether there is something to commit.
func (l *lane) hasEffects() bool {
	if l.values != nil {
		l.change.Set, l.change.Delete = map[string]json.RawMessage{}, nil
		for key, value := range l.values {
			if !bytes.Equal(value, l.state.Values[key]) {
				l.change.Set[key] = value
			}
		}
		for key := range l.state.Values {
			if l.values[key] == nil {
				l.change.Delete = append(l.change.Delete, key)
			}
		}
	}
	l.change.AddRanges, l.change.RemoveRanges = l.ranges.Without(l.state.Ranges...), l.state.Ranges.Without(l.ranges...)
	return l.change.HasEffects()
}

// commit writes the collected effects, if there are any, and tries to send their messages.
// Whatever the outcome, the lane then continues from the committed state.
func (l *lane) commit(ctx context.Context) error {
	if !l.hasEffects() {
		l.begin()
		return nil
	}
	if l.change.Cursor == (journal.Cursor{}) && l.handled.After(l.state.Cursor) && l.handled.TS >= l.state.Cursor.TS {
		l.change.Cursor = l.handled // earlier events must not run again on the new state
	}
	sends := l.change.Send
	if err := l.write(ctx); err != nil {
		return err
	}
	for _, m := range sends {
		l.delivery[m.ID] = unsent
	}
	_ = l.flush(ctx) // the consumer of the companion tries again
	return nil
}

// write commits l.change, together with the messages that are known to be sent.
func (l *lane) write(ctx context.Context) error {
	defer l.begin()
	for _, m := range l.state.Outbox {
		if l.delivery[m.ID] == finished {
			l.change.Sent = append(l.change.Sent, m.ID)
		}
	}
	err := l.cached.journal.Commit(ctx, l.key, l.state.Revision, l.change)
	l.s.stats.countCommit(err)
	if errors.Is(err, journal.ErrConflict) {
		return wire.Errorf(wire.CodeStale, "%v", err).After(cluster.RetryDelay)
	}
	return err
}
