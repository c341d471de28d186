package router

import (
	"cmp"
	"context"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// search is a running lookup of a room or, if err is set, a short period in
// which every send to the room fails with err.
type search struct {
	queued  []queuedSend
	arrived chan Location // receives when this node learns by itself where the room has moved
	err     error
}

// queuedSend is a send that waits for its room to be found.
type queuedSend struct {
	command    room.Command
	generation uint64
	done       Done
}

// outstanding counts the unanswered sends to a room and records the location
// that the first of them used.
type outstanding struct {
	location Location
	sends    int
}

// Send sends a command to the group of its room, bypassing the pre-send steps.
// Sends that arrive during a lookup of the room are queued and keep their order.
func (rt *Router) Send(c room.Command, generation uint64, done Done) {
	rt.dropReturnAfter(&c)
	err := rt.cfg.Keys.Require(&c)
	if rt.cfg.Cluster.State().Deleted(c.ID.App) {
		err = cluster.NoApp(c.ID.App)
	}
	if err == nil {
		err = rt.cfg.Keys.CheckPlain(&c)
	}
	if err == nil {
		err = cmp.Or(rt.resolveVisibility(&c), rt.resolveArchive(&c))
	}
	if err == nil {
		err = rt.checkDefaultLevel(&c)
	}
	if err == nil && c.SetsNotifications() {
		err = rt.requireLifecycle("setting notification levels or quiet hours")
	}
	if err == nil && c.UsesThreads() && c.Kind != room.ThreadUpdate { // only a room of that level has updates
		err = rt.RequireThreads()
	}
	if err == nil {
		err = rt.checkE2EELevel(&c)
	}
	if err == nil && c.Extended() {
		err = rt.cfg.Cluster.Require(directory.LevelConsumers, "using metadata, attachments, forwarding, profiles, blocking or push devices")
	}
	if err != nil {
		done(nil, ofCommand(err))
		return
	}
	rt.restrictDirect(&c)
	state := rt.cfg.Cluster.State()
	id, placement := c.ID, state.Placement()
	rt.preferOwnRoom(state, id)
	var loc Location
	if placement == 0 {
		group, err := rt.Home(id)
		if err != nil {
			done(nil, err)
			return
		}
		loc = Location{Group: group}
	}
	rt.mu.Lock()
	if s := rt.searches[id]; s != nil {
		err := s.err
		if err == nil {
			s.queued = append(s.queued, queuedSend{c, generation, done})
		}
		rt.mu.Unlock()
		if err != nil {
			done(nil, err)
		}
		return
	}
	located := placement == 0
	if cached, ok := rt.locations.get(id, placement); ok {
		loc, located = cached, !cached.Unconfirmed
	}
	if !located || mayCreateAgainstRule(state, id, loc) {
		s := &search{queued: []queuedSend{{c, generation, done}}, arrived: make(chan Location, 1)}
		rt.searches[id] = s
		rt.mu.Unlock()
		rt.cfg.Tasks.Go(func() { rt.runSearch(id, s) })
		return
	}
	rt.mu.Unlock()
	_ = rt.sendTo(loc, c, generation, done) // done has received the error
}

// SendWait sends a command of the cluster's own and waits for the outcome.
func (rt *Router) SendWait(ctx context.Context, c room.Command) (*wire.Ack, error) {
	if rt.cfg.Cluster.AtSite() {
		rt.awaitDemandedLink(ctx, rt.LikelyGroup(c.ID))
	}
	return Await(ctx, func(done Done) { rt.Send(c, rt.Generation(), done) })
}

// runSearch finds a room and then drains its queue. Sends that arrive meanwhile
// join the queue, so none overtakes another.
func (rt *Router) runSearch(id room.ID, s *search) {
	ctx, cancel := rt.cfg.Peers.WithTimeout(rt.cfg.Tasks.Context(), "", searchTimeout)
	defer cancel()
	loc, err := rt.findForWrite(ctx, id)
	if err == nil && loc.Unconfirmed {
		loc, err = rt.confirmArrival(ctx, id, s, loc)
	}
	if err != nil {
		rt.refuse(id, s, wire.AsError(err))
		return
	}
	for {
		rt.mu.Lock()
		batch := s.queued
		s.queued = nil
		if len(batch) == 0 && rt.searches[id] == s {
			delete(rt.searches, id)
		}
		rt.mu.Unlock()
		if len(batch) == 0 {
			return
		}
		for i, q := range batch {
			err := rt.inFlight.failedSince(q.generation)
			if err != nil {
				rt.refuse(id, s, wire.AsError(err))
				q.done(nil, err)
			} else {
				err = rt.sendTo(loc, q.command, q.generation, q.done)
			}
			if err != nil {
				for _, later := range batch[i+1:] { // these would overtake the failed send
					later.done(nil, err)
				}
				return
			}
		}
	}
}

// refuse fails a room's queued sends, and new ones for cluster.RetryDelay. A
// sender restarts from its refused send, and its later sends must not succeed
// in between. If from is not nil, refuse acts only while that search is current.
func (rt *Router) refuse(id room.ID, from *search, err *wire.Error) {
	rt.mu.Lock()
	current := rt.searches[id]
	if from != nil && from != current {
		rt.mu.Unlock()
		return
	}
	s := &search{err: err}
	rt.searches[id] = s
	var queued []queuedSend
	if current != nil {
		queued, current.queued = current.queued, nil
	}
	rt.mu.Unlock()
	for _, q := range queued {
		q.done(nil, err)
	}
	time.AfterFunc(cluster.RetryDelay, func() {
		rt.mu.Lock()
		defer rt.mu.Unlock()
		if rt.searches[id] == s {
			delete(rt.searches, id)
		}
	})
}

// sendTo proposes a command at a location and updates the cache from the answer.
// While a send to the room is unanswered, none uses another group or placement:
// the first could be refused and the second accepted. An error means that the
// command was refused, done was called, and the room briefly refuses all sends.
func (rt *Router) sendTo(found Location, c room.Command, generation uint64, done Done) error {
	id := c.ID
	loc, ok := rt.beginSend(id, found)
	if !ok {
		err := retryable(wire.CodeStale, "room %q has just moved to another group", id.Room)
		rt.refuse(id, nil, err)
		done(nil, err)
		return err
	}
	rt.cfg.Keys.Encrypt(&c)
	rt.addSalt(&c)
	rt.askForImportTime(&c)
	rt.deriveLists(&c)
	c.Placement = loc.Placement
	if loc.Exists {
		c.Placement = room.Staying(loc.Stay)
	}
	rt.Propose(loc.Group, generation, c.Append(nil), func(ack *wire.Ack, err error) {
		switch {
		case err == nil && ack.GetSeq() == 0: // leaving a room does not create the user's inbox, so there is no location to remember
		case err == nil && loc.Placement > 0 && !loc.Exists:
			rt.Remember(id, Location{Group: loc.Group, Exists: true})
		case wire.Code(err) == wire.CodeMoved, wire.Code(err) == wire.CodeStale:
			err = rt.correctLocation(id, loc, wire.AsError(err))
		case isRetryable(err):
			rt.recheck(id, loc.Group)
		}
		done(ack, err)
		rt.endSend(id)
	})
	return nil
}

// Sending reports whether any send of this node is unanswered.
func (rt *Router) Sending() bool {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	return len(rt.outstanding) > 0
}

// beginSend counts a send and returns the location to use, which is that of the
// room's other unanswered sends. It returns false if those went to another group.
func (rt *Router) beginSend(id room.ID, loc Location) (Location, bool) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	o := rt.outstanding[id]
	if o.sends == 0 {
		o.location = loc
	}
	if o.location.Group != loc.Group {
		return loc, false
	}
	rt.outstanding[id] = outstanding{o.location, o.sends + 1}
	return o.location, true
}

// endSend undoes beginSend. It must be called after the sender knows the outcome.
func (rt *Router) endSend(id room.ID) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	o := rt.outstanding[id]
	if o.sends--; o.sends > 0 {
		rt.outstanding[id] = o
	} else {
		delete(rt.outstanding, id)
	}
}

// correctLocation updates the cache after a group answered moved or stale, and
// returns the error for the sender.
func (rt *Router) correctLocation(id room.ID, used Location, e *wire.Error) error {
	moved := Location{Group: e.Group, Exists: true, Stay: e.Stay, Unconfirmed: e.Group != used.Group}
	moved.expectedStay = rt.expectedStay(id, used, e.Group)
	rt.mu.Lock()
	switch {
	case e.Code == wire.CodeMoved:
		rt.locations.put(id, moved)
	case used.Unconfirmed: // the next send asks that group, which also repairs a dead redirect
		rt.locations.put(id, movingTo(used.Group))
	default:
		rt.locations.remove(id)
	}
	rt.mu.Unlock()
	retry := retryable(e.Code, "%s", e.Message)
	rt.refuse(id, nil, retry)
	return retry
}
