package router

import (
	"context"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Sends to a moving room wait until it has arrived. Asking the target's leader costs a round trip to its
// quorum, and so does the send after that. This file saves the first of the two.

// expectedStay returns the generation that a room should have in the group to which a send from a location
// was redirected, or 0 if the next send must not rely on that.
func (rt *Router) expectedStay(id room.ID, from Location, to uint32) uint32 {
	c := rt.cfg.Cluster
	_, fromSite := c.State().SiteOfGroup(from.Group)
	_, toSite := c.State().SiteOfGroup(to)
	// A second redirect in a row may be part of a loop, which only awaitArrival repairs.
	if from.Unconfirmed || from.Group == to || fromSite || toSite || !c.HasLocality(id.App) {
		return 0
	}
	return from.Stay + 1
}

// confirmArrival returns the location of a moving room once its queued sends may go there.
func (rt *Router) confirmArrival(ctx context.Context, id room.ID, s *search, loc Location) (Location, error) {
	if loc.expectedStay != 0 {
		expected := Location{Group: loc.Group, Exists: true, Stay: loc.expectedStay}
		if arrived, err := rt.sendAhead(ctx, id, s, expected); arrived || err != nil {
			return expected, err
		}
	}
	type result struct {
		loc Location
		err error
	}
	probed := make(chan result, 1)
	rt.cfg.Tasks.Go(func() {
		// Not ctx, which ends with the search: a cancelled probe would count as a silent leader.
		ctx, cancel := rt.cfg.Peers.WithTimeout(rt.cfg.Tasks.Context(), "", searchTimeout)
		defer cancel()
		found, err := rt.awaitArrival(ctx, id, loc)
		probed <- result{found, err}
	})
	select {
	case found := <-s.arrived:
		return found, nil
	case r := <-probed:
		return r.loc, r.err
	case <-ctx.Done():
		return loc, errInTransit(id, loc.Group)
	}
}

// sendAhead sends the first queued command to the group in which a room is expected, and reports whether
// that group had the room. The source sent the arrival when it began to redirect, so the command usually
// follows it in the target's log, and both commit together.
//
// A group accepts the command only if the room is there, in the expected generation. The other commands wait
// for the outcome, because one could be refused before the arrival and the next accepted after it.
func (rt *Router) sendAhead(ctx context.Context, id room.ID, s *search, expected Location) (arrived bool, _ error) {
	rt.mu.Lock()
	if len(s.queued) == 0 || s.queued[0].command.Kind >= room.Claim { // a group does not check those
		rt.mu.Unlock()
		return false, nil
	}
	first := s.queued[0]
	s.queued = s.queued[1:]
	rt.mu.Unlock()
	if err := rt.inFlight.failedSince(first.generation); err != nil {
		rt.refuse(id, s, wire.AsError(err))
		first.done(nil, err)
		return false, err
	}
	unconfirmed := expected
	unconfirmed.Unconfirmed = true
	rt.replaceExpected(id, movingTo(expected.Group)) // one attempt for each redirect
	_, err := Await(ctx, func(answered Done) {
		_ = rt.sendTo(unconfirmed, first.command, first.generation, func(ack *wire.Ack, err error) {
			if isRetryable(err) {
				rt.refuse(id, s, wire.AsError(err))
			}
			first.done(ack, err)
			answered(ack, err)
		})
	})
	switch {
	case err == nil:
		rt.replaceExpected(id, expected)
		return true, nil
	case ctx.Err() != nil:
		return false, errInTransit(id, expected.Group) // the waiting commands were not sent
	case isRetryable(err):
		return false, err
	}
	return false, nil // a final refusal does not say where the room is
}

// replaceExpected caches a location, if the room is still believed to be on its way to that group.
func (rt *Router) replaceExpected(id room.ID, loc Location) {
	placement := rt.cfg.Cluster.State().Placement()
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if cached, _ := rt.locations.get(id, placement); cached.Unconfirmed && cached.Group == loc.Group {
		rt.locations.put(id, loc)
	}
}

// notifyArrived ends the wait of a room's queued sends.
func (rt *Router) notifyArrived(id room.ID, loc Location) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if s := rt.searches[id]; s != nil {
		select {
		case s.arrived <- loc:
		default:
		}
	}
}
