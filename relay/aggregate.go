package relay

import (
	"maps"
	"time"
	"unicode/utf8"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// flush sends a subject's changes to the parent node, child nodes and local listeners.
func (x *Signals) flush(g *subjectState, now time.Time) {
	g.flushed, g.lagging = now, false
	g.state.tick(now)
	maps.DeleteFunc(g.children, func(_ string, c *child) bool { return now.Sub(c.receivedAt) >= g.state.lease.childTTL })
	g.gone = g.over && g.idle()
	x.sendToParent(g, now)
	x.scheduleLookup(g, now)
	x.scheduleChecks(g, now)
	for node, c := range g.children {
		shares, upto, counts := g.state.changesSince(node, false, c.sentVersion, now)
		talks := g.state.batch.forPeer(node, false)
		if len(shares)+len(talks) == 0 && c.seen == g.seen {
			continue
		}
		f := g.aggregate(shares, talks)
		f.GetAggregate().Seen = g.seen
		if is := g.class(len(talks) > 0, counts); c.session.replies.Len() > is.backlogLimit(maxAggregateBacklog) {
			x.slow(g, is)
			continue
		}
		if stamp := c.session.cfg.Stamp; stamp != nil {
			stamp(f)
		}
		c.session.reply(f)
		c.sentVersion, c.seen = upto, g.seen
		x.sent(g, node)
		g.lagging = g.lagging || upto < g.state.version
	}
	x.notifyListeners(g, now)
	if g.broadcast != nil {
		g.broadcast.bytes = g.state.batch.bytes // released when the broadcast ends
	} else {
		x.liveBytes.add(g.about.App, -g.state.batch.bytes)
	}
	g.state.batch.reset(now)
}

// sendToParent sends changes to the parent node. Without changes it sends a periodic empty
// aggregate, which keeps this node registered as a child.
func (x *Signals) sendToParent(g *subjectState, now time.Time) {
	parent := x.cfg.Parent(g.about)
	if parent != g.parent {
		if g.parent != "" {
			last := g.aggregate(nil, nil)
			last.GetAggregate().Over = true
			if x.cfg.Send(g.parent, last, maxAggregateBacklog) {
				x.sent(g, g.parent)
			}
		}
		g.parent, g.sentVersion, g.sentAt = parent, 0, time.Time{}
	}
	wasOver, over := g.over, g.idle()
	g.over = over
	if parent == "" || over && (wasOver || g.sentAt.IsZero()) {
		return
	}
	shares, upto, counts := g.state.changesSince(parent, true, g.sentVersion, now)
	talks := g.state.batch.forPeer(parent, true)
	if len(shares)+len(talks) == 0 && !over && now.Sub(g.sentAt) < g.state.lease.renew {
		g.sentVersion = upto
		return
	}
	f := g.aggregate(shares, talks)
	f.GetAggregate().Over = over
	is := g.class(len(talks) > 0, counts)
	if !x.cfg.Send(parent, f, is.backlogLimit(maxAggregateBacklog)) {
		x.slow(g, is)
		g.over = over && g.about.User == "" // the parent would remember for minutes what a returning child knows
		return
	}
	g.sentVersion, g.sentAt = upto, now
	x.sent(g, parent)
	g.lagging = g.lagging || upto < g.state.version
}

func (x *Signals) sent(g *subjectState, node string) {
	x.stats.Aggregates++
	x.cfg.Sent(node, g.about)
}

func (x *Signals) slow(g *subjectState, is class) {
	x.drop(is, dropSlow)
	g.lagging = true
}

// class returns the class of an update, given whether it has ephemeral messages or new counts.
func (g *subjectState) class(lines, counts bool) class {
	switch {
	case g.about.User != "":
		return classPresence
	case lines:
		return classLive
	case counts:
		return classOccupancy
	}
	return classTyping
}

func (g *subjectState) aggregate(shares []*wire.Share, talks []*wire.Talk) *wire.Frame {
	return &wire.Frame{Body: &wire.Frame_Aggregate{Aggregate: &wire.Aggregate{
		App: g.about.App, Room: g.about.Room, User: g.about.User, Shares: shares, Talks: talks,
	}}}
}

// next returns the time of the subject's next flush, or zero if the subject can be removed.
func (g *subjectState) next(now time.Time) time.Time {
	at, turn := now.Add(g.state.lease.renew), now.Add(wire.AggregateEvery)
	sooner := func(t time.Time) {
		if t.Before(at) {
			at = t
		}
	}
	switch {
	case g.gone:
		return time.Time{}
	case g.idle():
		return turn // keep it briefly, in case a client returns
	}
	if next := g.state.next(); !next.IsZero() {
		sooner(next)
	}
	if g.parent != "" {
		sooner(g.sentAt.Add(g.state.lease.renew))
	}
	if len(g.view.typing) > 0 {
		sooner(g.viewAt.Add(roomLease.renew))
	}
	if g.lagging {
		sooner(now.Add(renewalDelay))
	}
	if g.viewDue.After(now) {
		sooner(g.viewDue)
	}
	if g.broadcast != nil && g.isOffline() { // it can become dormant afterwards
		sooner(turn)
	}
	if at.Before(turn) {
		return turn
	}
	return at
}

// idle reports whether the subject has no local state, children, listeners or pending work.
func (g *subjectState) idle() bool {
	return g.state.idle() && len(g.children) == 0 && len(g.audience) == 0 && !g.lookingUp && !g.checking
}

// validAggregate reports whether another node's aggregate is well formed and within the limits.
func validAggregate(a *wire.Aggregate) bool {
	for _, s := range a.Shares {
		if !validNodeName(s.Node) || len(s.Typing) > wire.TypingNames || len(s.UserSample) > maxUserSample {
			return false
		}
		for _, name := range s.Typing {
			if name == "" || len(name) > room.NameBytes {
				return false
			}
		}
	}
	if len(a.Talks) > 0 && a.Room == "" || len(a.Talks) > maxAggregateShares {
		return false
	}
	lines, size := 0, 0
	for _, t := range a.Talks {
		if !validNodeName(t.Node) || t.Upto <= t.After || uint64(len(t.Lines)) > t.Upto-t.After {
			return false
		}
		for _, l := range t.Lines {
			lines, size = lines+1, size+liveMessage{Line: l}.size()
			if lines > maxBatchMessages || l.User == "" || len(l.User) > room.NameBytes || !utf8.ValidString(l.User) || l.Content == "" && l.ReadSeq == 0 || wire.CheckLine(l.Content) != nil {
				return false
			}
		}
	}
	return size <= maxBatchBytes
}

func validNodeName(name string) bool { return name != "" && len(name) <= room.NameBytes }
