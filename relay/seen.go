package relay

import (
	"sync"
	"time"

	"github.com/starling-im/starling/wire"
)

// The inbox of a user knows who sees how they are, and when they were last seen. The node that others
// tell how the user is asks it, has it note what is new, and tells them. Until they know, nobody is
// told that the user is there.

const (
	// seenAgain is how much later somebody must have been seen than is noted for that to be noted:
	// who comes and goes costs an entry a minute at most.
	seenAgain = time.Minute
	// seenThere is the same of who is still there. It is all that stays if the only node dies that
	// knows of them.
	seenThere = time.Hour
	// looksAtOnce bounds the inboxes that are asked at one time. Others wait.
	looksAtOnce = 1024
)

// looks are the users whose inboxes are to be asked, and how many workers ask.
type looks struct {
	next    []*gathering
	busy    int
	running sync.WaitGroup
}

// Look has the inbox of a user asked again, as something of their presence is new there.
func (x *Signals) Look(about Subject) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if g := x.all[about]; g != nil {
		g.looked = time.Time{}
		x.wake(g, 0)
	}
}

// look has the inbox of a user asked if it is time for that; x is locked.
func (x *Signals) look(g *gathering, now time.Time) {
	since := now.Sub(g.looked)
	switch {
	case x.cfg.Seen == nil || g.about.User == "" || g.parent != "" || g.looking || g.gone:
		return
	case g.seen != nil && since < g.crowd.lease.forget && g.unnoted() == 0:
		return
	case since < renewalsWait:
		g.lagging = true
		return
	}
	g.looked, g.looking = now, true
	x.looks.next = append(x.looks.next, g)
	if x.looks.busy < looksAtOnce {
		x.looks.busy++
		x.looks.running.Go(x.ask)
	}
}

// ask asks inboxes until none is left to be asked.
func (x *Signals) ask() {
	x.mu.Lock()
	defer x.mu.Unlock()
	for len(x.looks.next) > 0 {
		g := x.looks.next[0]
		x.looks.next = x.looks.next[1:]
		for at, again := uint64(0), true; again; {
			there := g.crowd.view().sessions > 0
			x.mu.Unlock()
			is, err := x.cfg.Seen(g.about, there, int64(at))
			x.mu.Lock()
			if err == nil {
				x.learn(g, is)
			}
			news := g.unnoted()
			at, again = news, err == nil && news > at
		}
		g.looking = false
		x.wake(g, 0)
	}
	x.looks.busy--
}

// learn takes what the inbox of a user says; x is locked.
func (x *Signals) learn(g *gathering, is *wire.Seen) {
	was := g.seen
	if was == nil || was.Hidden != is.Hidden || was.RoomsOnly != is.RoomsOnly || was.BlocksVersion != is.BlocksVersion {
		g.policy++
		g.untold = true
	} else if was.LastMs == is.LastMs && was.ProfileVersion == is.ProfileVersion {
		return
	}
	if was != nil && (was.Hidden || is.LastMs < was.LastMs) { // what was seen meanwhile is for nobody
		g.crowd.seen = 0
	}
	g.seen = is
	x.wake(g, 0)
}

// unnoted is when a user was last seen, if the inbox is to know that; 0 = it is not.
func (g *gathering) unnoted() uint64 {
	if g.seen == nil || g.seen.Hidden {
		return 0
	}
	later := seenAgain
	if g.crowd.view().sessions > 0 {
		later = seenThere
	}
	if g.crowd.seen < uint64(g.seen.LastMs+later.Milliseconds()) {
		return 0
	}
	return g.crowd.seen
}

// shown is what clients are told: of a user only what others may see.
func (g *gathering) shown() view {
	v := g.crowd.view()
	switch {
	case g.about.User == "":
	case g.seen == nil, g.seen.Hidden:
		v = view{}
	case v.sessions == 0:
		v.seen = max(g.seen.LastMs, int64(g.crowd.seen))
	}
	v.profile = g.seen.GetProfileVersion()
	return v
}
