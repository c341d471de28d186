package retention

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// An erasure visits one group after another, so a room could move from a group that it has yet to visit
// to one that it has passed. Therefore an erasure does not end while a moving room concerns its user, and
// the source of a move applies the unfinished erasures to the arrived room before it drops its own copy.

// maxListedMoves limits admin.ErasedInfo.Moving. A restore can have thousands of rooms in transit.
const maxListedMoves = 10

// findMoving lists the rooms that are moving into or out of the group and concern the user.
// They accept no commands, so the erasure must be repeated after the move.
func (e *eraser) findMoving(app string) error {
	var transits []room.Transit
	if err := e.cfg.Replicas.Read(e.group, func(r consensus.Reader) { transits = room.Transits(r, math.MaxInt) }); err != nil {
		return err
	}
	for _, t := range transits {
		if t.ID.App != app || len(e.result.Moving) >= maxListedMoves {
			continue
		}
		found, err := e.hasContent(t.ID)
		leavesWithLocality := t.To != 0 && e.cfg.Cluster.HasLocality(app)
		if err == nil && !found && leavesWithLocality {
			found, err = e.hasMember(t.ID)
		}
		if err != nil {
			return err
		}
		if found {
			e.result.Moving = append(e.result.Moving, t.ID.Room)
			e.cfg.ExpediteDiscard(e.group, t.ID) // the move may have been abandoned
		}
	}
	return nil
}

// hasContent reports whether the group's copy of a room is the user's inbox, or has content of the user.
func (e *eraser) hasContent(id room.ID) (found bool, err error) {
	found = id.Room == room.InboxID(e.user)
	for after, more := uint64(0), true; more && !found && err == nil; {
		err = e.cfg.Replicas.Read(e.group, func(r consensus.Reader) {
			erasures, upto := e.erasing(r, id, after)
			found, more, after = len(erasures) > 0, upto > after, upto
		})
	}
	return found, err
}

// hasMember reports whether the group's copy of a room lists the user.
func (e *eraser) hasMember(id room.ID) (found bool, err error) {
	_, found = room.Private(id.Room, e.user)
	for after, more := "", true; more && !found && err == nil; {
		err = e.cfg.Replicas.Read(e.group, func(r consensus.Reader) {
			people := room.People(r, id, after, replica.ScanPage)
			found = slices.ContainsFunc(people, func(p room.Person) bool { return p.User == e.user })
			if more = len(people) == replica.ScanPage; more {
				after = people[len(people)-1].User
			}
		})
	}
	return found, err
}

// inboxIsLeaving reports whether the user's inbox has departed from the group in an app with locality.
// Removing that copy would hide the move from the erasure.
func (e *eraser) inboxIsLeaving(inbox room.ID) (leaving bool, err error) {
	if !e.cfg.Cluster.HasLocality(inbox.App) {
		return false, nil
	}
	err = e.cfg.Replicas.Read(e.group, func(r consensus.Reader) {
		_, departed := room.Left(r, inbox)
		_, redirects := room.Moved(r, inbox) // a partly removed inbox has no redirect
		leaving = departed && redirects
	})
	return leaving, err
}

// CarryErasures applies an app's unfinished erasures to a room that has arrived in the group to. This
// node must lead the group from, which still has its copy.
func (s *Service) CarryErasures(ctx context.Context, id room.ID, from, to uint32) error {
	log := s.openErasuresOf(id.App)
	reading, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	if err := s.refresh(reading, id.App, log, time.Now()); err != nil {
		return err
	}
	for _, args := range log.unfinished() {
		if !args.OnlyRestored {
			reach := s.reachOf(ctx, id.App, args.User, args.Until, from)
			if err := reach.undecided[from]; err != nil {
				return err
			}
			args.Until, args.Reused = max(args.Until, reach.until[from]), reach.reused
		}
		e := &eraser{Service: s, group: from, user: args.User, until: args.Until}
		concerned, err := e.hasContent(id)
		if err == nil && !concerned {
			concerned, err = e.hasMember(id)
		}
		if err == nil && concerned {
			args.App, args.Room, args.Group = id.App, id.Room, to
			err = s.askToErase(ctx, args)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) askToErase(ctx context.Context, args peerop.EraseInRoomArgs) error {
	ctx, cancel := context.WithTimeout(ctx, finishStepTimeout)
	defer cancel()
	_, err := query.CallLeader(ctx, s.cfg.Registry, args.Group, peerop.EraseInRoom, args)
	return err
}

// unfinished returns the erasures in the view, without a room.
func (o *openErasures) unfinished() (erasures []peerop.EraseInRoomArgs) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for user, job := range o.log.users {
		erasures = append(erasures, peerop.EraseInRoomArgs{User: user, Until: job.until, OnlyRestored: !job.begun})
	}
	return erasures
}

// eraseInRoom handles peerop.EraseInRoom. A room that has moved on is left to that move.
func (s *Service) eraseInRoom(ctx context.Context, _ relay.Peer, a peerop.EraseInRoomArgs) (none struct{}, _ error) {
	if err := checkErasable(a.User); err != nil {
		return none, err
	}
	if err := s.cfg.Replicas.Host().Barrier(ctx, a.Group); err != nil {
		return none, err
	}
	e := &eraser{Service: s, group: a.Group, user: a.User, until: anyTime}
	if err := e.limitTo(admin.EraseUserArgs{App: a.App, User: a.User, Until: a.Until, Reused: a.Reused}); err != nil {
		return none, err
	}
	info, present, newRoomEpoch := room.Info{ID: room.ID{App: a.App, Room: a.Room}}, false, uint64(0)
	err := s.cfg.Replicas.Read(a.Group, func(r consensus.Reader) {
		info.State, present = room.Load(r, info.ID)
		newRoomEpoch = room.Epoch(r, room.ID{})
	})
	switch {
	case err != nil || !present:
		return none, err
	case a.Room == room.InboxID(a.User):
		err = e.eraseInbox(ctx, a.App)
	case a.OnlyRestored && !mayBeRestored(info.State, newRoomEpoch-1):
		return none, nil
	default:
		err = e.eraseRoom(ctx, info)
	}
	if err != nil {
		return none, err
	}
	return none, s.ScheduleScrub(a.Group)
}
