package router

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/wire"
)

const (
	// leaderCheckInterval is how often the router checks that remote proposals
	// still went to the current leader. After two failed checks in a row it
	// stops waiting: a nearby former leader has answered by then, and otherwise
	// the senders learn that the outcome is unknown and retry.
	leaderCheckInterval = 25 * time.Millisecond
	// seekAfter is how long a leader may be silent before other voters are asked.
	seekAfter = time.Second
)

// inFlight tracks the unanswered proposals of this node. It keeps each sender's
// commands in order when a group's leader, or the link to it, changes:
//
//   - No proposal takes a new link while one is unanswered on the old link,
//     because the earlier one could arrive second.
//   - Once a proposal has failed in transit, all proposals to its group fail
//     until their senders have been notified. The leader enforces this for
//     those already sent: each carries the group's attempt number, and
//     relay.Session accepts no more of a failed attempt. The number rises when
//     every proposal of the attempt has been answered.
//   - A command that its sender released just before being notified is
//     recognized by its failure generation, which rises with each notification.
//   - The local replica refuses commands while it reports a failure. The report
//     therefore waits for those that are started and not yet submitted.
type inFlight struct {
	generation atomic.Uint64
	wake       chan struct{} // holds a token after a proposal went to another node

	mu     sync.Mutex
	groups map[uint32]*groupProposals
}

// groupProposals is the in-flight state of one group.
type groupProposals struct {
	link         *peer.Link // nil means this node
	attempt      uint64
	open         map[*proposal]struct{}
	failed       bool      // a proposal of this attempt has failed
	notifying    int       // failure callbacks that have not returned yet
	notifiedAt   uint64    // the generation when the last of them returned
	misdirected  bool      // the last check found the leader on another link
	lastActivity time.Time // the last answer, or the first proposal after an idle period
	submitting   int       // proposals on their way to the local replica
	allSubmitted sync.Cond // signaled when submitting reaches 0
}

// proposal is one command in flight. Its done function is called exactly once.
type proposal struct {
	group      uint32
	generation uint64 // when the sender decided that it may send
	attempt    uint64
	done       Done
	submitted  bool // the local replica has queued it; guarded by inFlight.mu
}

// start registers a proposal that goes over link, or whose route is unknown
// because of err. If start returns true the caller must call finish; otherwise
// the sender has been notified. If other proposals are unanswered on another
// link, they end with an unknown outcome and this one is refused, so that their
// senders restart from the first.
func (f *inFlight) start(p *proposal, link *peer.Link, err error) (started bool) {
	f.mu.Lock()
	g := f.groupLocked(p.group)
	p.attempt = g.attempt
	var abandoned map[*proposal]struct{}
	switch {
	case err != nil:
	case g.link != link && len(g.open) > 0:
		err = retryable(wire.CodeNotLeader, "the leader of group %d has just changed", p.group)
		abandoned = g.abandonLocked()
	case g.failed || g.notifying > 0 || p.generation < g.notifiedAt:
		err = wire.Errorf(wire.CodeOutOfOrder, "an earlier send to group %d failed", p.group)
	default:
		g.link = link
		if len(g.open) == 0 {
			g.lastActivity = time.Now()
		}
		g.open[p] = struct{}{}
		if link == nil {
			g.submitting++
		}
		f.mu.Unlock()
		if link != nil {
			select {
			case f.wake <- struct{}{}:
			default:
			}
		}
		return true
	}
	g.notifying++
	f.mu.Unlock()
	f.failAbandoned(g, abandoned)
	p.done(nil, err)
	f.notified(g)
	return false
}

// submitted must follow start for a proposal to the local replica, once that has taken it.
func (f *inFlight) submitted(p *proposal) {
	f.mu.Lock()
	defer f.mu.Unlock()
	g := f.groups[p.group]
	p.submitted = true
	if g.submitting--; g.submitting == 0 {
		g.allSubmitted.Broadcast()
	}
}

// finish reports the outcome of a proposal, unless it has been abandoned.
func (f *inFlight) finish(p *proposal, ack *wire.Ack, err error) {
	failed := err != nil && wire.AsError(err).HoldsUp()
	f.mu.Lock()
	g := f.groups[p.group]
	if _, open := g.open[p]; !open {
		f.mu.Unlock()
		return
	}
	delete(g.open, p)
	g.lastActivity = time.Now()
	if failed {
		g.failed = true
		g.notifying++
	}
	// If p is not submitted yet, its sender has not started a later proposal.
	for failed && p.submitted && g.submitting > 0 {
		g.allSubmitted.Wait()
	}
	g.advanceLocked()
	f.mu.Unlock()
	p.done(ack, err)
	if failed {
		f.notified(g)
	}
}

// failedSince returns an error if any sender has been notified of a failed
// proposal since a generation, or is being notified now. Without this check its
// later commands could succeed in another group.
func (f *inFlight) failedSince(generation uint64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, g := range f.groups {
		if g.notifying > 0 || generation < g.notifiedAt {
			return wire.Errorf(wire.CodeOutOfOrder, "an earlier send failed while this send was queued")
		}
	}
	return nil
}

func (f *inFlight) groupLocked(group uint32) *groupProposals {
	g := f.groups[group]
	if g == nil {
		if f.groups == nil {
			f.groups = make(map[uint32]*groupProposals)
		}
		g = &groupProposals{open: make(map[*proposal]struct{})}
		g.allSubmitted.L = &f.mu
		f.groups[group] = g
	}
	return g
}

// abandonLocked removes all open proposals. The caller must pass them to failAbandoned.
func (g *groupProposals) abandonLocked() map[*proposal]struct{} {
	open := g.open
	g.open, g.misdirected = make(map[*proposal]struct{}), false
	g.notifying += len(open)
	return open
}

// failAbandoned notifies senders that the outcome of their commands is unknown.
func (f *inFlight) failAbandoned(g *groupProposals, abandoned map[*proposal]struct{}) {
	for p := range abandoned {
		p.done(nil, wire.Errorf(wire.CodeUnavailable, "the leader of group %d has changed", p.group))
		f.notified(g)
	}
}

// notified records that a failure callback has returned.
func (f *inFlight) notified(g *groupProposals) {
	f.mu.Lock()
	defer f.mu.Unlock()
	g.notifiedAt = f.generation.Add(1)
	g.notifying--
	g.advanceLocked()
}

// advanceLocked starts the next attempt once all senders know that this one failed.
func (g *groupProposals) advanceLocked() {
	if g.failed && g.notifying == 0 && len(g.open) == 0 {
		g.failed = false
		g.attempt++
	}
}

// run watches remote proposals until ctx ends. A waiting sender sends nothing
// that would reveal a new leader, and proposals to a silent leader would
// otherwise end only when its link times out.
func (f *inFlight) run(ctx context.Context, leaderLink func(group uint32) (*peer.Link, error), seek func(ctx context.Context, group uint32)) {
	tick := time.NewTicker(leaderCheckInterval)
	defer tick.Stop()
	var seeking sync.WaitGroup
	defer seeking.Wait()
	for {
		select {
		case <-f.wake:
		case <-ctx.Done():
			return
		}
		for remote := true; remote; {
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
			var silent []uint32
			remote, silent = f.check(time.Now(), leaderLink)
			for _, group := range silent {
				seeking.Go(func() { seek(ctx, group) })
			}
		}
	}
}

// check abandons proposals that went to a former leader, or over a cut uplink. It reports whether any
// proposal was in flight to another node, and which groups' leaders are silent.
func (f *inFlight) check(now time.Time, leaderLink func(group uint32) (*peer.Link, error)) (remote bool, silent []uint32) {
	f.mu.Lock()
	var groups []uint32
	for id, g := range f.groups {
		if g.link == nil || len(g.open) == 0 {
			continue
		}
		groups = append(groups, id)
		if now.Sub(g.lastActivity) >= seekAfter {
			silent = append(silent, id)
			g.lastActivity = now // seek at most once per seekAfter
		}
	}
	f.mu.Unlock()
	for _, id := range groups {
		current, err := leaderLink(id)
		f.mu.Lock()
		g := f.groups[id]
		offline := err != nil && wire.AsError(err).OfflineSite != ""
		misdirected := (err == nil || offline) && g.link != nil && g.link != current && len(g.open) > 0
		var abandoned map[*proposal]struct{}
		if misdirected && g.misdirected {
			abandoned = g.abandonLocked()
		} else {
			g.misdirected = misdirected
		}
		f.mu.Unlock()
		f.failAbandoned(g, abandoned)
	}
	return len(groups) > 0, silent
}
