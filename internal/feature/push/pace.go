package push

import (
	"time"

	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/room"
)

// Only repeats wait. A topic rests after a notification, and its changes meanwhile share the next one.
// Other topics of the user are not affected, unless they exceed the limit of a device. The start and the
// end of a ring wait for neither.

const (
	// pace is the shortest time between two notifications of a topic, and between two questions about a
	// user's sessions for it. A push that only sets the badge also waits that long after any other.
	pace = hook.OfflineEvery
	// A device gets deviceBurst notifications at once, and then one per deviceInterval on average. That
	// stays below the 240 a minute that FCM allows.
	deviceBurst, deviceInterval = 20, 300 * time.Millisecond
	// unfinishedDelay follows a delivery that has stopped before a request, so that its repeats do not spin.
	unfinishedDelay = 250 * time.Millisecond
)

// rest is what the last notification of a topic means for the next.
type rest struct {
	version uint64    // that was sent; devices that lack it do not wait
	until   time.Time // when later versions may follow
	ring    uint64    // the call that it rang for, or 0
	urgent  bool      // it started or ended a ring
}

// ring returns the call that the notification rings for, or 0.
func (c *change) ring() uint64 {
	if call := c.shownCall(); !c.clear && call.Call == room.CallStarted {
		return call.Seq
	}
	return 0
}

// urgent reports whether the change starts or ends a ring.
func (c *change) urgent() bool {
	return c.ring() != c.rest.ring || c.version == c.rest.version && c.rest.urgent
}

// pacedUntil returns the earliest time at which a device may get the change.
func (c *change) pacedUntil(d *deviceState) time.Time {
	switch {
	case c.urgent():
		return time.Time{}
	case c.version == c.rest.version:
		return d.limitedUntil()
	}
	return latest(c.rest.until, d.limitedUntil())
}

// startRest records that the first device is about to get the change. A clear starts no rest, because
// the message after it is the first that the user has not seen.
func (c *change) startRest(now time.Time) {
	if c.version == c.rest.version && c.ring() == c.rest.ring {
		return
	}
	endsRing := c.rest.ring != 0 && c.ring() == 0
	c.rest = rest{version: c.version, until: c.rest.until, ring: c.ring(), urgent: c.urgent()}
	if endsRing { // a device that misses this version rings until it gets the next
		c.rest.until = now
	} else if !c.clear {
		c.rest.until = now.Add(pace)
	}
}

// limitedUntil returns when a device is below its limit again. That is usually in the past.
func (d *deviceState) limitedUntil() time.Time {
	return d.refilled.Add(-(deviceBurst - 1) * deviceInterval)
}

// allowance returns how many notifications a device may get now.
func (d *deviceState) allowance(now time.Time) int {
	return int((deviceBurst*deviceInterval - max(0, d.refilled.Sub(now))) / deviceInterval)
}

// spend counts a delivery against the limit of a device.
func (d *deviceState) spend(notifications int, now time.Time) {
	d.refilled = latest(d.refilled, now).Add(time.Duration(notifications) * deviceInterval)
	d.nextBadge = now.Add(pace)
}

// refund undoes spend for notifications that were not sent.
func (d *deviceState) refund(notifications int) {
	d.refilled = d.refilled.Add(-time.Duration(notifications) * deviceInterval)
}

// nextPresence returns when to ask whether the user has a session, or zero if no change waits for that.
func (st *inboxState) nextPresence(now time.Time) (at time.Time) {
	for _, c := range st.changes {
		if now.Before(c.deadline) && !c.asked {
			at = earliest(at, latest(c.askedAt.Add(pace), c.rest.until, now))
		}
	}
	return at
}

// notePresence records the answer to that question.
func (st *inboxState) notePresence(online bool, now time.Time) {
	for _, c := range st.changes {
		if !c.asked {
			c.asked, c.askedAt = true, now
		}
		if !online {
			c.deadline = time.Time{}
		}
	}
}
