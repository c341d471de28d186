package push

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/room"
)

// storeAfter is the age at which an undelivered alert is written to its inbox, so that one device
// does not hold the cursor of a whole room.
const storeAfter = onlineDelay + 15*time.Second

// settle ends a visit from feature level 4. It retires the overlays that all devices have, tells
// rooms how far they are, and schedules the next visit. It reports whether the inbox is in memory.
func (s *Service) settle(st *inboxState, inbox *snapshot, result *consumer.Result, now time.Time) bool {
	bulk := len(st.active) > 0 && len(st.active) == len(st.alerts)
	for name, o := range st.active {
		a := st.alerts[name]
		if o.shown = a.shown; !slices.ContainsFunc(inbox.devices, func(d device) bool { return a.owed(d, now) }) {
			o.rung = o.rung && !a.clear
			delete(st.active, name)
			delete(st.alerts, name)
			continue
		}
		switch storeAt := a.changed.Add(storeAfter); {
		case o.roomEvent == 0:
		case !a.clear && o.entry.LastAlert() == a.LastAlert() && o.entry.AlertsChanged > inbox.after:
			o.roomEvent, o.withdrawal, o.inboxEvent = 0, 0, o.entry.AlertsChanged
		case now.Before(storeAt):
			visitAt(result, storeAt)
		case a.clear || a.replace: // an entry cannot hold a deletion, so the room does until its next alert
			o.roomEvent = o.withdrawal
		case slices.Contains(o.entry.Alerts, a.LastAlert()):
			o.roomEvent = 0
		default:
			if st.isFailing(inbox.devices) {
				s.storeAlert(st.key.ID, o)
			}
			visitAt(result, now.Add(minDeviceBackoff))
		}
		if bulk = bulk && o.bulk; o.inboxEvent != 0 {
			result.Delivered = min(result.Delivered, o.inboxEvent-1)
		}
	}
	recounting := slices.ContainsFunc(inbox.devices, func(d device) bool { return st.devices[d.name].recount.event != 0 })
	st.deletions = slices.DeleteFunc(st.deletions, func(d deletion) bool { return !recounting || !now.Before(d.expires) })
	if len(st.deletions) > 0 {
		visitAt(result, st.deletions[0].expires)
	}
	if inbox.unlisted {
		visitAt(result, now.Add(collectInterval))
	}
	if result.RetryAt.IsZero() {
		for _, a := range st.alerts { // of threads; no deletion would reach these texts
			a.Last, a.Title, a.Picture = room.Glimpse{}, "", ""
		}
	}
	applied := make([]receipt, len(inbox.notices))
	for i, n := range inbox.notices {
		applied[i] = n.receipt
	}
	s.memory.confirm(st, applied, now)
	return s.schedule(st, result.RetryAt, bulk)
}

// isFailing is false while all devices are at their first attempt, as after a long queue.
func (st *inboxState) isFailing(devices []device) bool {
	return slices.ContainsFunc(devices, func(d device) bool { return st.devices[d.name].running == nil || st.devices[d.name].failures > 0 })
}

// storeAlert writes the newest alert of an overlay to its entry, in the background. The update repeats
// the entry's view of the room, so it changes nothing else.
func (s *Service) storeAlert(inbox room.ID, o *activeOverlay) {
	if !o.storing.CompareAndSwap(false, true) {
		return
	}
	c, seq := &o.entry, lastOf(o.alerts())
	update := &room.Conversation{
		Room: c.Room, Role: c.Role, Access: c.Access, Epoch: c.Epoch, Head: c.Head, Count: c.Count, Kept: c.Kept, Alerts: []uint64{seq},
		Senders: []room.Sender{{Seq: seq, User: o.last.User, AlertedBy: max(seq, c.Head+1)}}, // the entry's head may have passed the message
	}
	if slices.Contains(o.mentions, seq) { // or the level "mentions" would drop the alert
		update.Mentions = []uint64{seq}
	}
	s.cfg.Tasks.Go(func() {
		defer o.storing.Store(false)
		ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), cluster.RequestTimeout)
		defer cancel()
		command := room.Command{ID: inbox, User: ownerOf(inbox), Kind: room.News, Rank: room.Owner, Detail: &room.Detail{Conversation: update}, Consumers: consumerName}
		if _, err := s.cfg.Router.SendWait(ctx, command); err != nil {
			s.cfg.Log.Debug("cannot store an alert", "app", inbox.App, "err", err)
		}
	})
}
