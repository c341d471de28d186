package push

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

// firstVersion is above all seqs, so the version of an overlay can stand in for AlertsChanged.
const firstVersion = 1 << 62

// An overlay adds the alerts that a room has handed over to those in its stored entry. Alerts are
// identified by their message, so one that arrives both ways notifies once.
type overlay struct {
	// view is the result. Deliveries read it for their final check.
	view atomic.Pointer[overlayView]

	epoch    uint64
	head     uint64   // notices are applied up to this event
	stored   []uint64 // the alerts of the entry when it was last read
	deleted  []uint64 // the newest deleted messages, which a stored entry may still list
	deletion uint64   // the event that has deleted the last of them
	mentions []uint64 // the newest mentions of everyone that the entry does not store
	// unsure reports that an earlier leader may have sent a notification that is still shown.
	unsure bool
	shown  bool // as in alert
	// sent is the message in the last notification, or 0. Quiet hours keep newer alerts from replacing it.
	sent uint64
	// call is a ringing call, or one that was missed in the last notice with messages.
	call peerop.NoticeMessage
	rung bool // the last notification was a ring, and is not yet cleared
}

type overlayView struct {
	version uint64
	alerts  []uint64
}

// activeOverlay is an overlay whose latest change has not reached all devices.
type activeOverlay struct {
	*overlay
	entry   room.Conversation // as stored
	changes uint32            // as in records, for entry
	ts      int64
	removal bool
	// The cursors of the room and of the inbox stay before these events; 0 = none.
	roomEvent, inboxEvent uint64
	withdrawal            uint64 // the room's first event that has deleted an alert since the last new one

	last    peerop.NoticeMessage // the newest message that was handed over
	title   string               // replaces the entry's, if set
	bulk    bool
	storing atomic.Bool
}

func (o *overlay) alerts() []uint64 { return o.view.Load().alerts }

// merged returns the alerts that follow from a stored entry and from more messages.
func (o *overlay) merged(c *room.Conversation, more []uint64) []uint64 {
	all := slices.Concat(o.alerts(), more)
	if c.Epoch == o.epoch {
		all = append(all, c.Alerts...)
	}
	return newest(slices.DeleteFunc(all, func(seq uint64) bool {
		return c.Over() || seq <= c.Read || slices.Contains(o.deleted, seq) || slices.Contains(c.Own, seq) ||
			slices.Contains(o.stored, seq) && !listed(c.Alerts, seq)
	}))
}

// listed reports whether alerts has a message, or has dropped it for newer ones.
func listed(alerts []uint64, seq uint64) bool {
	return slices.Contains(alerts, seq) || len(alerts) == room.MaxAlerts && seq < alerts[0]
}

// newest sorts seqs, and returns a copy of the room.MaxAlerts highest.
func newest(seqs []uint64) []uint64 {
	slices.Sort(seqs)
	seqs = slices.Compact(seqs)
	return slices.Clone(seqs[max(0, len(seqs)-room.MaxAlerts):])
}

func lastOf(seqs []uint64) uint64 {
	if len(seqs) == 0 {
		return 0
	}
	return seqs[len(seqs)-1]
}

// overlayOf returns the overlay of an entry whose room has at least the given epoch.
func (st *inboxState) overlayOf(c *room.Conversation, epoch uint64) (o *overlay, isNew bool) {
	if o = st.overlays[c.Room]; o != nil && o.epoch >= epoch {
		return o, false
	}
	o = &overlay{epoch: epoch, unsure: !st.sure || o != nil, shown: len(c.Alerts) > 0, stored: c.Alerts} // a new epoch reuses seqs
	o.view.Store(&overlayView{})
	o.view.Store(&overlayView{alerts: o.merged(c, nil)})
	st.overlays[c.Room] = o
	delete(st.active, c.Room)
	return o, true
}

// setAlerts replaces the alerts of an overlay. If the newest has changed at ts, or force is set, it
// starts a delivery. Otherwise it returns nil.
func (st *inboxState) setAlerts(o *overlay, c *room.Conversation, alerts []uint64, ts int64, force bool) *activeOverlay {
	was, a := o.view.Load(), st.active[c.Room]
	if o.stored = c.Alerts; a != nil {
		a.entry, a.changes = *c, st.records.changes
	}
	if !force && lastOf(alerts) == lastOf(was.alerts) {
		o.view.Store(&overlayView{was.version, alerts})
		return nil
	}
	if a == nil {
		a = &activeOverlay{overlay: o, entry: *c, changes: st.records.changes}
		st.active[c.Room] = a
	}
	st.versions++
	o.view.Store(&overlayView{firstVersion + st.versions, alerts})
	a.ts, a.removal = ts, lastOf(alerts) < lastOf(was.alerts)
	return a
}

// change returns the entry as if the inbox had stored all of its alerts.
func (a *activeOverlay) change() change {
	c, view := a.entry, a.view.Load()
	c.Alerts, c.AlertsChanged, c.Title = view.alerts, view.version, cmp.Or(a.title, c.Title)
	c.Head, c.Own = max(c.Head, c.Read, a.head, c.LastAlert()), newest(slices.Concat(c.Own, a.deleted))
	c.Mentions = slices.Concat(c.Mentions, a.mentions)
	if a.unsure && len(c.Alerts) == 0 && !c.Over() { // devices keep a notification about a later message
		c.Head = max(c.Read, lastOf(c.Own))
	}
	if a.last.Seq > c.Last.Seq {
		c.Last = room.Glimpse{Seq: a.last.Seq, User: a.last.User}
	}
	return change{room.AlertChange{Conversation: c, TS: a.ts}, a.removal}
}

// overlayChanges returns the changes of the active overlays, and gives each an alert.
func (st *inboxState) overlayChanges() (changes []change) {
	for name, o := range st.active {
		c, a := o.change(), st.alerts[name]
		if a == nil {
			a = &alert{pushed: map[string]uint64{}}
			if st.alerts[name] = a; c.removal {
				a.assumed = c.LastAlert()
			}
		}
		a.overlay, a.shown = o.overlay, a.shown || o.shown
		if a.call = o.call; !listed(c.Alerts, o.call.Seq) || c.removal && o.call.Call != room.CallStarted {
			a.call = peerop.NoticeMessage{}
		}
		changes = append(changes, c)
	}
	return changes
}
