package push

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

const (
	// onlineDelay is how long a user with a session has to read a message before it is pushed.
	onlineDelay = 30 * time.Second
	// pace is the shortest time between two deliveries to a device, and between two questions about a
	// user's sessions.
	pace = hook.OfflineEvery
	// maxAge is how long a notification is worth sending.
	maxAge = hook.OfflineFor
	// freshFor is the age up to which a change is known not to have been pushed by a previous leader.
	freshFor = time.Second
	// rememberFor is how long a finished alert stays in the memory of a busy inbox.
	rememberFor = time.Minute
)

// change is a conversation whose alerts have changed.
type change struct {
	room.AlertChange
	// removal reports that the change only removed the newest alert. It is false if that is unknown.
	removal bool
}

// alert is the delivery state of the latest change to one conversation's alerts.
type alert struct {
	room.AlertChange
	overlay *overlay             // nil for a thread, and below feature level 4
	changed time.Time            // TS on the monotonic clock
	open    bool                 // the consumer's cursor has not passed it
	call    peerop.NoticeMessage // as in overlay
	done    map[string]bool
	held    map[string]time.Time // by device, when its provider accepts a repeat of this change

	// The wait of a user who has a session. Further messages do not extend it.
	waitsFor uint64 // the message that started it; 0 = none
	deadline time.Time
	asked    bool // sessions were looked up after the change

	// shown reports that devices may show the conversation or count it in their badge. Otherwise
	// there is nothing to clear.
	shown bool
	// clear removes the notification, and replace puts an earlier message in place of a deleted one.
	clear, replace bool
	// pushed holds, by device, the message that it last received. assumed stands in for all devices
	// if the first known change was a removal.
	pushed  map[string]uint64
	assumed uint64
}

// topic names what one notification is about: a conversation or, if thread is not 0, a thread in it.
func topic(conversation string, thread uint64) string {
	if thread == 0 {
		return conversation
	}
	return conversation + "\n" + strconv.FormatUint(thread, 10) // no room ID has a control character
}

// alerts holds the alerts of an inbox by topic.
type alerts map[string]*alert

// update applies the changes after the consumer's cursor. wall is now on the clock of their TS.
func (all alerts) update(changes []change, now, wall time.Time) {
	for _, a := range all {
		a.open = false
	}
	for _, c := range changes {
		age := max(0, wall.Sub(time.UnixMilli(c.TS)))
		a := all[topic(c.Room, c.Thread)]
		if a == nil { // what was sent for earlier changes is unknown
			a = &alert{shown: len(c.Alerts) != 1 || age > freshFor || c.removal, pushed: map[string]uint64{}}
			if c.removal {
				a.assumed = c.LastAlert()
			}
			all[topic(c.Room, c.Thread)] = a
		}
		if a.AlertsChanged != c.AlertsChanged {
			a.restart(c, now.Add(-age))
		}
		a.AlertChange, a.open = c.AlertChange, true
		if a.clear = len(c.Alerts) == 0 || c.Quiet(wall.UnixMilli()); a.clear || a.call.Seq != 0 {
			a.waitsFor, a.deadline = 0, time.Time{}
		}
	}
	maps.DeleteFunc(all, func(_ string, a *alert) bool { return !a.open && now.Sub(a.changed) > rememberFor })
}

// restart begins the delivery of a new change.
func (a *alert) restart(c change, at time.Time) {
	unsent := c.Read < a.waitsFor && a.waitsFor <= c.LastAlert()
	a.changed, a.done, a.held, a.asked = at, map[string]bool{}, map[string]time.Time{}, false
	a.replace = c.removal || c.LastAlert() < a.LastAlert()
	announced := a.assumed
	for _, seq := range a.pushed {
		announced = max(announced, seq)
	}
	switch {
	case a.replace && c.LastAlert() <= announced:
		a.waitsFor, a.deadline = 0, time.Time{}
	case a.replace: // the wait goes on for the earlier message
		a.waitsFor = min(a.waitsFor, c.LastAlert())
	case !unsent:
		a.waitsFor, a.deadline = c.LastAlert(), at.Add(onlineDelay)
	}
}

// quiet reports whether the change only brings back a message of which a device was already notified.
func (a *alert) quiet(d device) bool {
	return a.replace && !a.clear && a.LastAlert() <= max(a.assumed, a.pushed[d.name])
}

// waiting reports whether the user still has time to read the message.
func (a *alert) waiting(now time.Time) bool { return a.open && now.Before(a.deadline) }

// owed reports whether a device has yet to receive the change.
func (a *alert) owed(d device, now time.Time) bool {
	showsRing := a.overlay != nil && a.overlay.rung && d.Provider == provider.WebPush
	if a.clear && !(a.shown && (d.AcceptsClear() || showsRing)) {
		return false
	}
	return a.open && !a.done[d.name] && now.Sub(a.changed) < maxAge
}

// suppress ends the alerts that the user's preferences exclude. Devices still get the changes that
// take a read or deleted text off their screens.
func (all alerts) suppress(p preferences, devices []device, wall time.Time) {
	for _, a := range all {
		if !a.open || a.clear || !p.suppresses(a, wall) {
			continue
		}
		a.waitsFor, a.deadline = 0, time.Time{}
		for _, d := range devices {
			if !a.quiet(d) {
				a.done[d.name] = true
			}
		}
	}
}

// needPresence reports whether an alert waits although the user may have no session.
func (all alerts) needPresence(now time.Time) bool {
	for _, a := range all {
		if a.waiting(now) && !a.asked {
			return true
		}
	}
	return false
}

// setPresence ends all waits if the user has no session.
func (all alerts) setPresence(online bool) {
	for _, a := range all {
		if a.asked = true; !online {
			a.deadline = time.Time{}
		}
	}
}

// due returns what a device should receive now, oldest first.
func (all alerts) due(d device, now time.Time) (due []*alert) {
	for _, a := range all {
		if a.owed(d, now) && !a.waiting(now) && !now.Before(a.held[d.name]) {
			due = append(due, a)
		}
	}
	slices.SortFunc(due, func(a, b *alert) int {
		return cmp.Or(cmp.Compare(a.TS, b.TS), cmp.Compare(a.AlertsChanged, b.AlertsChanged))
	})
	return due
}

// sending records that a device is about to receive alerts. Their badge counts every unread conversation.
func (all alerts) sending(due []*alert) {
	for _, a := range due {
		if a.waitsFor = 0; a.overlay != nil {
			a.overlay.sent = a.LastAlert()
			if !a.clear {
				a.overlay.rung = a.call.Call == room.CallStarted
			}
		}
	}
	for _, a := range all {
		a.shown = a.shown || a.open && !a.clear
	}
}

// finished returns the seq up to which all devices have all changes, at most head.
func (all alerts) finished(devices []device, head uint64, now time.Time) uint64 {
	for _, a := range all {
		if slices.ContainsFunc(devices, func(d device) bool { return a.owed(d, now) }) {
			head = min(head, a.AlertsChanged-1)
		} else if a.open && len(a.Alerts) == 0 {
			a.shown = false
		}
	}
	return head
}
