package push

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
)

const (
	// storeAfter is the age at which an undelivered alert is written to its inbox, so that one device
	// does not hold the cursor of a whole room.
	storeAfter = onlineDelay + 15*time.Second
	// recheckInterval is how often an inbox looks at something that sends it no signal.
	recheckInterval = time.Second
)

// settle ends the changes that all devices have, advances the cursors, and schedules the next visit.
// It returns the time of that, or zero. st.visiting is held.
func (s *Service) settle(st *inboxState) (next time.Time) {
	now, delivered, bulk := time.Now(), st.head, len(st.changes) > 0
	for _, c := range st.changes {
		at, owed := st.nextDelivery(c, now)
		if !owed {
			st.finish(c)
			continue
		}
		next, bulk = earliest(earliest(next, at), s.releaseRoom(st, c, now)), bulk && c.bulk
		if c.inboxEvent != 0 {
			delivered = min(delivered, c.inboxEvent-1)
		}
	}
	recounting, resting := false, now.Add(pace)
	for _, d := range st.devices {
		resting = earliest(resting, latest(d.notBefore, now))
		if d.recount.event != 0 {
			recounting, delivered = true, min(delivered, d.recount.event-1)
			next = earliest(next, latest(d.notBefore, d.nextBadge, now.Add(recheckInterval)))
		}
	}
	st.deletions = slices.DeleteFunc(st.deletions, func(d deletion) bool { return !recounting || !now.Before(d.expires) })
	if len(st.deletions) > 0 {
		next = earliest(next, st.deletions[0].expires)
	}
	if at := st.nextPresence(now); !at.IsZero() {
		next = earliest(next, latest(at, resting))
	}
	st.delivered = max(st.delivered, delivered)

	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()
	if at := st.confirm(now); !at.IsZero() {
		next = earliest(next, latest(at, resting))
	}
	st.resting, st.visited, st.size, st.busy = resting, now, len(st.topics), recounting || len(st.changes) > 0
	if !next.IsZero() {
		s.wakeAt(st, next, bulk)
	}
	return next
}

// nextDelivery reports whether any device lacks a change, and when the next can get it. It leaves out
// the time of those with a running delivery, whose end settles the inbox again.
func (st *inboxState) nextDelivery(c *change, now time.Time) (at time.Time, owed bool) {
	for _, d := range st.devices {
		from, lacks := c.due(d, now)
		if lacks && !d.running {
			at = earliest(at, latest(from, d.notBefore, now))
		}
		owed = owed || lacks
	}
	return at, owed
}

// releaseRoom moves a slow change from the room's cursor to the inbox's. It returns when to try again, or zero.
func (s *Service) releaseRoom(st *inboxState, c *change, now time.Time) time.Time {
	isStored := !c.clear && c.entry.LastAlert() == lastOf(c.alerts) && c.entry.AlertsChanged > st.delivered
	held := slices.ContainsFunc(st.devices, func(d *deviceState) bool { return !d.running || d.failures > 0 })
	switch storeAt := c.at.Add(storeAfter); {
	case c.roomEvent == 0:
	case isStored:
		c.roomEvent, c.withdrawal, c.inboxEvent = 0, 0, c.entry.AlertsChanged
	case !held: // all devices are at their first attempt, as after a long queue
	case now.Before(storeAt):
		return storeAt
	case c.clear || c.removal: // an entry cannot hold a deletion, so the room does until its next alert
		c.roomEvent = c.withdrawal
	case slices.Contains(c.entry.Alerts, lastOf(c.alerts)):
		c.roomEvent = 0
	default:
		if s.leads(st) {
			s.storeAlert(st.key.ID, c)
		}
		return now.Add(minDeviceBackoff)
	}
	return time.Time{}
}

// storeAlert writes the newest alert of a change to its entry, in the background. The update repeats
// the entry's view of the room, so it changes nothing else.
func (s *Service) storeAlert(inbox room.ID, c *change) {
	if !c.storing.CompareAndSwap(false, true) {
		return
	}
	e, seq := &c.entry, lastOf(c.alerts)
	update := &room.Conversation{
		Room: e.Room, Role: e.Role, Access: e.Access, Epoch: e.Epoch, Head: e.Head, Count: e.Count, Kept: e.Kept, Alerts: []uint64{seq},
		Senders: []room.Sender{{Seq: seq, User: c.last.User, AlertedBy: max(seq, e.Head+1)}}, // the entry's head may have passed the message
	}
	if slices.Contains(c.mentions, seq) { // or the level "mentions" would drop the alert
		update.Mentions = []uint64{seq}
	}
	s.cfg.Tasks.Go(func() {
		defer c.storing.Store(false)
		ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), cluster.RequestTimeout)
		defer cancel()
		command := room.Command{ID: inbox, User: ownerOf(inbox), Kind: room.News, Rank: room.Owner, Detail: &room.Detail{Conversation: update}, Consumers: consumerName}
		if _, err := s.cfg.Router.SendWait(ctx, command); err != nil {
			s.cfg.Log.Debug("cannot store an alert", "app", inbox.App, "err", err)
		}
	})
}
