package relay

import (
	"sync"
	"time"

	"github.com/starling-im/starling/wire"
)

// A user's inbox stores their presence visibility and last-seen time. The root of the user's signal
// tree reads and updates that record, and passes it down. Until a node has the record, it shows the
// user as offline.

const (
	// lastSeenInterval is how far the last-seen time must advance before it is saved, so that a
	// user who reconnects often costs at most one log entry a minute.
	lastSeenInterval = time.Minute
	// lastSeenOnlineInterval replaces lastSeenInterval while the user is online. The saved time is
	// all that remains if the only node that knows the user's state dies.
	lastSeenOnlineInterval = time.Hour
	// maxConcurrentLookups limits the concurrent inbox lookups. Others wait.
	maxConcurrentLookups = 1024
)

// inboxLookups queues the users whose presence record must be read, and counts the workers.
type inboxLookups struct {
	next    []*subjectState
	busy    int
	running sync.WaitGroup
}

// Look schedules a new read of a user's presence record through SignalsConfig.Seen. Call it when
// the record has changed in the user's inbox.
func (x *Signals) Look(about Subject) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if g := x.find(about); g != nil {
		g.lookupAt = time.Time{}
		x.wake(g, 0)
	}
}

// scheduleLookup queues a read of the user's presence record if one is due. x.mu must be held.
func (x *Signals) scheduleLookup(g *subjectState, now time.Time) {
	since := now.Sub(g.lookupAt)
	switch {
	case x.cfg.Seen == nil || g.about.User == "" || g.parent != "" || g.lookingUp || g.gone:
		return
	case g.seen != nil && since < g.state.lease.ttl && g.unsavedLastSeen() == 0:
		return
	case since < renewalDelay:
		g.lagging = true
		return
	}
	g.lookupAt, g.lookingUp = now, true
	x.lookups.next = append(x.lookups.next, g)
	if x.lookups.busy < maxConcurrentLookups {
		x.lookups.busy++
		x.lookups.running.Go(x.runLookups)
	}
}

// runLookups works on the queue until it is empty.
func (x *Signals) runLookups() {
	x.mu.Lock()
	defer x.mu.Unlock()
	for len(x.lookups.next) > 0 {
		g := x.lookups.next[0]
		x.lookups.next = x.lookups.next[1:]
		for at, again := uint64(0), true; again; {
			online := g.state.view().sessions > 0
			x.mu.Unlock()
			is, err := x.cfg.Seen(g.about, online, int64(at))
			x.mu.Lock()
			if g.lookupFailed = err != nil; err == nil {
				x.applySeen(g, is)
			}
			updates := g.unsavedLastSeen()
			at, again = updates, err == nil && updates > at
		}
		g.lookingUp = false
		x.wake(g, 0)
	}
	x.lookups.busy--
}

// applySeen applies a user's presence record. x.mu must be held.
func (x *Signals) applySeen(g *subjectState, is *wire.Seen) {
	was := g.seen
	if was == nil || was.Hidden != is.Hidden || was.RoomsOnly != is.RoomsOnly || was.BlocksVersion != is.BlocksVersion {
		g.policy++
		g.dirty = true
	} else if was.LastMs == is.LastMs && was.ProfileVersion == is.ProfileVersion {
		return
	}
	if was != nil && (was.Hidden || is.LastMs < was.LastMs) { // do not reveal activity from before this change
		g.state.seen = 0
	}
	g.seen = is
	x.wake(g, 0)
}

// unsavedLastSeen returns the last-seen time to save in the inbox, or 0 if no save is due.
func (g *subjectState) unsavedLastSeen() uint64 {
	if g.seen == nil || g.seen.Hidden {
		return 0
	}
	later := lastSeenInterval
	if g.state.view().sessions > 0 {
		later = lastSeenOnlineInterval
	}
	if g.state.seen < uint64(g.seen.LastMs+later.Milliseconds()) {
		return 0
	}
	return g.state.seen
}

// visibleView returns the view for clients, without any presence that the user hides.
func (g *subjectState) visibleView() view {
	v := g.state.view()
	switch {
	case g.about.User == "":
	case g.seen == nil, g.seen.Hidden:
		v = view{}
	case v.sessions == 0:
		v.seen = max(g.seen.LastMs, int64(g.state.seen))
	}
	v.profile = g.seen.GetProfileVersion()
	return v
}
