package push

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/feature/conversations/notify"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

const (
	// onlineDelay is how long a user with a session has to read a message before it is pushed.
	onlineDelay = 30 * time.Second
	// maxAge is how long a notification is worth sending.
	maxAge = hook.OfflineFor
	// freshFor is the age up to which a message is known not to have been pushed by a previous leader.
	freshFor = time.Second
	// rememberFor is how long an inbox recognizes the repeat of a finished notice.
	rememberFor = time.Minute
)

// change is the delivery of a topic's notification. It lasts until all devices have the latest version.
type change struct {
	*topic
	version uint64
	ts      int64
	at      time.Time // ts on the monotonic clock
	// removal reports that the last alert is gone, and clear that none takes its place.
	removal, clear bool
	devices        map[string]progress
	announced      uint64 // all devices were notified up to this message before the change

	// The wait of a user who has a session. Further messages do not extend it.
	waitsFor uint64 // the message that started it; 0 = none
	deadline time.Time
	asked    bool // sessions were looked up for this version

	// The cursors of the room and of the inbox stay before these events; 0 = none.
	roomEvent, inboxEvent uint64
	withdrawal            uint64 // the room's first event that has deleted an alert since the last new one

	from    *notice              // the latest that has led to a version, or nil
	last    peerop.NoticeMessage // the newest message that was handed over
	bulk    bool
	storing atomic.Bool
}

// progress is how far one device has got with a change.
type progress struct {
	version uint64
	retryAt time.Time // when that version is tried again; zero = it is finished
	pushed  uint64    // the message that it last received

	postponements int // how often it has waited for the room's text
}

// begin starts the delivery of a topic's alerts, which have changed at ts. wall is now on that clock.
func (st *inboxState) begin(t *topic, removal bool, ts int64, wall time.Time) *change {
	c, last := st.changes[t.topicKey], lastOf(t.alerts)
	if c == nil {
		c = &change{topic: t, devices: map[string]progress{}, announced: t.sent}
		st.changes[t.topicKey] = c
		if removal {
			c.announced = last
		}
	}
	st.versions++
	c.version, c.removal, c.asked = st.versions, removal, false
	c.ts, c.at = ts, time.Now().Add(-max(0, wall.Sub(time.UnixMilli(ts))))
	switch unsent := t.entry.Read < c.waitsFor && c.waitsFor <= last; {
	case removal && last <= max(c.announced, t.sent):
		c.endWait()
	case removal: // the wait goes on for the earlier message
		c.waitsFor = min(c.waitsFor, last)
	case !unsent:
		c.waitsFor, c.deadline = last, c.at.Add(onlineDelay)
	}
	return c
}

func (c *change) endWait() { c.waitsFor, c.deadline = 0, time.Time{} }

// decide applies the user's present choices, which may be newer than the alert. Devices always get
// the changes that take a read or deleted text off their screens.
func (c *change) decide(p preferences, devices []*deviceState, wall time.Time) {
	c.clear = len(c.alerts) == 0 || c.entry.Quiet(wall.UnixMilli())
	m := notify.Message{Seq: lastOf(c.alerts), Mentions: slices.Contains(c.mentions, lastOf(c.alerts))}
	inQuietHours := p.quiet.Contains(wall) || p.quiet.Contains(time.UnixMilli(c.ts))
	wanted := !inQuietHours && notify.Alerts(&c.entry, notify.Preferences{Level: p.level}, m, wall.UnixMilli())
	if !wanted || c.shownCall().Seq != 0 {
		c.endWait()
	}
	for _, d := range devices {
		if !wanted && !c.clear && !c.quiet(d) {
			c.devices[d.name] = progress{version: c.version, pushed: c.devices[d.name].pushed}
		}
	}
}

// shownCall returns the call that the notification is about, if any.
func (c *change) shownCall() peerop.NoticeMessage {
	if !listed(c.alerts, c.call.Seq) || c.removal && c.call.Call != room.CallStarted {
		return peerop.NoticeMessage{}
	}
	return c.call
}

// quiet reports whether the change only brings back a message of which a device was already notified.
func (c *change) quiet(d *deviceState) bool {
	return c.removal && !c.clear && lastOf(c.alerts) <= max(c.announced, c.devices[d.name].pushed)
}

// noteShown records the message in a browser's notification, or 0. It skips Safari, whose system can
// keep a replaced notification on the screen, next to its replacement.
func (d *deviceState) noteShown(t *topic, seq uint64) {
	if d.Provider != provider.WebPush || strings.Contains(d.Address, ".push.apple.com/") {
		return
	}
	if d.shown == nil {
		d.shown = map[*topic]uint64{}
	}
	d.shown[t] = seq
}

// showsDeleted reports whether a browser is known to have received a message that was deleted unread.
// Each push to a browser must show something, so a guess would announce a deletion out of nowhere.
func (c *change) showsDeleted(d *deviceState) bool {
	seq := d.shown[c.topic]
	return seq > c.entry.Read && (slices.Contains(c.deleted, seq) || slices.Contains(c.entry.Own, seq))
}

// due reports whether a device has yet to receive the change, and from when.
func (c *change) due(d *deviceState, now time.Time) (from time.Time, owed bool) {
	showsRing := c.rung && d.Provider == provider.WebPush
	clearable := c.display != displayBlank && (d.AcceptsClear() || showsRing || c.showsDeleted(d))
	if c.clear && !clearable || now.Sub(c.at) >= maxAge {
		return from, false
	}
	if p := c.devices[d.name]; p.version == c.version {
		return latest(p.retryAt, c.pacedUntil(d)), !p.retryAt.IsZero()
	}
	return latest(c.deadline, c.pacedUntil(d)), true
}

// sending records that a device is about to receive changes. Their badge counts every unread conversation.
func (st *inboxState) sending(due []*change, now time.Time) {
	for _, c := range due {
		c.startRest(now)
		c.waitsFor, c.sent = 0, lastOf(c.alerts)
		if !c.clear {
			c.rung = c.shownCall().Call == room.CallStarted
		}
	}
	for _, c := range st.changes {
		if !c.clear && c.display == displayBlank {
			c.display = displayShown
		}
	}
}

// finish ends a change that all devices have.
func (st *inboxState) finish(c *change) {
	if len(c.alerts) == 0 && c.display == displayShown {
		c.display = displayBlank
	}
	c.rung = c.rung && !c.clear
	delete(st.changes, c.topicKey)
}

// conversation returns the entry as if the inbox had stored all of its alerts.
func (c *change) conversation() room.Conversation {
	e := c.entry
	e.Alerts, e.Own = c.alerts, newest(slices.Concat(e.Own, c.deleted))
	e.Head = max(e.Head, e.Read, c.head, e.LastAlert())
	if c.display == displayUnknown && len(e.Alerts) == 0 && !e.Over() { // devices keep a notification about a later message
		e.Head = max(e.Read, lastOf(e.Own))
	}
	if c.from != nil {
		e.Title = cmp.Or(c.from.Title, e.Title)
	}
	if c.last.Seq > e.Last.Seq {
		e.Last = room.Glimpse{Seq: c.last.Seq, User: c.last.User}
	}
	return e
}
