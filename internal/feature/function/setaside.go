package function

import (
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/feature/function/deploy"
	"github.com/starling-im/starling/internal/feature/function/journal"
	"github.com/starling-im/starling/wire"
)

// A function's first journal.MaxFailures failed events in a room are stored with their errors. Later ones
// are stored as ranges, and an unbroken series of failures, as in an outage, takes one range.

// series is the last event that a lane has put into a range, if no run has succeeded since. Under
// another lease, another node may have run the function in between.
type series struct {
	last  uint64
	lease journal.Lease
}

// continuesSeries reports whether the next failure extends a range.
func (l *lane) continuesSeries() bool {
	isCurrent := l.setAside && l.series.lease == l.room.lease
	return isCurrent && slices.ContainsFunc(l.ranges, func(r journal.Range) bool { return r.Last == l.series.last })
}

// setTriggerAside records a failed run. At the limit it returns an error, so that the room's events wait.
// The failed runs of a merged join share a range, so that a replay does not repeat the others.
func (l *lane) setTriggerAside(f *deploy.Function, t trigger, failure *guestError) error {
	at := t.at
	if !t.merged {
		return l.setEventAside(f, at, failure)
	}
	old := journal.Range{First: at.Seq, Last: at.Seq, Since: at.TS, Until: at.TS}
	i := slices.IndexFunc(l.ranges, func(r journal.Range) bool { return r.First == at.Seq && r.Since == at.TS })
	if i >= 0 {
		old = l.ranges[i]
	} else if len(l.ranges) >= journal.MaxRanges {
		return errTooManyRanges(f)
	}
	r := l.failedRange(f, failure, old)
	r.Joins.Add(at.Left)
	l.ranges, l.series = l.ranges.Without(old).With(r), series{}
	l.noteSetAside(f, at, failure)
	return nil
}

// setEventAside is setTriggerAside for an event with one run.
func (l *lane) setEventAside(f *deploy.Function, at journal.Cursor, failure *guestError) error {
	r := l.failedRange(f, failure, journal.Range{First: at.Seq, Last: at.Seq, Since: at.TS, Until: at.TS})
	switch {
	case l.continuesSeries():
		r.First = l.series.last + 1 // the events in between did not concern the function
		l.ranges, l.series.last = l.ranges.Joined(r), at.Seq
		l.s.stats.setAside.Add(1)
		return nil
	case len(l.state.Failures)+len(l.change.Fail) < journal.MaxFailures:
		l.addFailure(f, at, failure, l.attempts)
		l.series = series{}
	case len(l.ranges) >= journal.MaxRanges:
		return errTooManyRanges(f)
	default:
		l.ranges, l.series = l.ranges.With(r), series{at.Seq, l.room.lease}
	}
	l.noteSetAside(f, at, failure)
	return nil
}

func (l *lane) noteSetAside(f *deploy.Function, at journal.Cursor, failure *guestError) {
	l.setAside = true
	l.s.stats.setAside.Add(1)
	l.s.logs.Add(l.room.id.App, logEntry(l.s, f.Name, f.Version, failure.export, l.room.id.Room, "error",
		fmt.Sprintf("event %d is set aside after %d failed runs", at.Seq, l.attempts)))
}

func errTooManyRanges(f *deploy.Function) error {
	const text = "function %q has %d ranges of failed events in this room, which is the limit: fix it and replay them, or discard them"
	return wire.Errorf(wire.CodeTooMany, text, f.Name, journal.MaxRanges).After(time.Minute)
}

func (l *lane) addFailure(f *deploy.Function, event journal.Cursor, err *guestError, attempts int) {
	l.change.Fail = append(l.change.Fail, journal.Failure{
		Event: event, Version: f.Version, Export: err.export, Attempts: attempts, Error: cut(err.message, maxErrorBytes), TS: l.s.cfg.Cluster.Now().UnixMilli(),
	})
}

// failedRange returns r after a failed run.
func (l *lane) failedRange(f *deploy.Function, err *guestError, r journal.Range) journal.Range {
	r.Version, r.Export, r.TS = f.Version, err.export, l.s.cfg.Cluster.Now().UnixMilli()
	return r
}
