package access

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access/accessend"
)

// A Column is a feature's registration for one kind of credential. Only Kind is required.
type Column struct {
	Kind accessend.Kind
	// Steps run when a user's access ends in one of the ways that Service.End handles.
	Steps Steps

	// Undated and Unsalted are for released formats without Stamp.Seen or Stamp.Salt. Nothing but its steps
	// ends an undated credential, so it needs one for each cell that says so.
	Undated, Unsalted bool

	// Revoked receives revocations as each node learns of them, and returns the number of sessions that it has
	// closed. It must not block.
	Revoked func(app string, revoked []directory.Expelled) (closed int)
	// Life returns how long a user's revocation must be kept, if that is longer than a token lives.
	Life func(ctx context.Context, app, user string) time.Duration
	// Unfinished returns the time of a user's ending whose step still waits on this node's disk, or 0. The ending
	// then stays in force, even if the node no longer has its revocation.
	Unfinished func(app, user string) int64
}

// A Step does one column's part of an Ending, on the node that was asked. It runs concurrently with the others,
// and may be repeated.
type Step func(ctx context.Context, e *Ending) error

// Steps are a column's steps, by row of the table.
type Steps map[accessend.Way]Step

// ByErasure is the Step for what the erasure itself deals with, as it works through the user's inbox and rooms.
func ByErasure(context.Context, *Ending) error { return nil }

// endedWays are the ways that End handles. A transfer disconnects its user, and the other ways end no user's access.
var endedWays = []accessend.Way{accessend.Disconnect, accessend.Suspension, accessend.Erasure}

// Register makes a feature the owner of a column of the table. Call it before the node runs.
func (s *Service) Register(c Column) {
	s.columns = append(s.columns, c)
	for way, step := range c.Steps {
		s.AddStep(way, c.Kind, step)
	}
}

// AddStep adds a step to a column that another feature owns. Call it before the node runs.
func (s *Service) AddStep(way accessend.Way, kind accessend.Kind, step Step) {
	at := cell{way, kind}
	s.steps[at] = append(s.steps[at], step)
}

func (s *Service) column(kind accessend.Kind) Column {
	for _, c := range s.columns {
		if c.Kind == kind {
			return c
		}
	}
	return Column{}
}

// ends reports whether the table says that End changes something in a cell.
func (c cell) ends() bool {
	spared := []accessend.Effect{"", accessend.Kept, accessend.Paused}
	return slices.Contains(endedWays, c.way) && !slices.Contains(spared, c.way.Effect(c.kind))
}

// checkColumns returns an error if the registrations and the table disagree.
func (s *Service) checkColumns() error {
	var errs []error
	owners := map[accessend.Kind]int{}
	for _, c := range s.columns {
		owners[c.Kind]++
		if !slices.Contains(accessend.Kinds[:], c.Kind) {
			errs = append(errs, fmt.Errorf("the table in package accessend has no column %q", c.Kind))
		}
	}
	for _, kind := range accessend.Kinds {
		if owners[kind] != 1 {
			errs = append(errs, fmt.Errorf("the column %q has %d registrations: must have one", kind, owners[kind]))
		}
		for _, way := range endedWays {
			if at := (cell{way, kind}); at.ends() && s.column(kind).Undated && len(s.steps[at]) == 0 {
				errs = append(errs, fmt.Errorf("the undated column %q has no step for the row %q", kind, way))
			}
		}
	}
	for at := range s.steps {
		if !at.ends() {
			errs = append(errs, fmt.Errorf("the table allows no step in column %q, row %q", at.kind, at.way))
		}
	}
	return errors.Join(errs...)
}
