package relay

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/wire"
)

// A lease sets the lifetime of a node's presence state.
type lease struct {
	renew    time.Duration // how often a node resends its state
	ttl      time.Duration // age at which the state expires
	childTTL time.Duration // how long a child gets updates after its last message
}

// The leases for rooms and for users. Typing is also resent to clients every roomLease.renew.
var (
	roomLease = lease{renew: 4 * time.Second, ttl: 10 * time.Second, childTTL: 10 * time.Second}
	userLease = lease{renew: 15 * time.Second, ttl: 45 * time.Second, childTTL: 3 * maxSweepTime}
)

const (
	// maxTypers limits the local users who type in one room. maxSignalNodes limits the nodes whose
	// state is kept for one subject.
	maxTypers      = 4096
	maxSignalNodes = 1024
	// maxAggregateShares limits the node states in one Aggregate. The rest wait for the next.
	maxAggregateShares = 256
)

// A presenceState holds the typing and presence state of one room or user, from local sessions and
// from other nodes. It has no clock or goroutine: callers pass the time.
//
// A node's state (wire.Share) is replaced only by one with a greater stamp, whichever node relays
// it, and it carries its age for expiry. So loops, duplicates and late arrivals have no effect.
type presenceState struct {
	self     string
	lease    lease
	typers   map[string]time.Time // local users who are typing, and until when
	users    localUsers
	sessions int
	away     int                   // the user's local sessions that report away
	seen     uint64                // the newest stamp: when the user was last seen on any node
	shares   map[string]*nodeState // by node, including this one
	version  uint64                // of the newest share
	batch    liveBatch
}

// A nodeState is the latest state that one node reported.
type nodeState struct {
	*wire.Share
	at         time.Time // when its origin created it
	from       string    // the node that relayed it
	fromParent bool
	version    uint64 // local arrival order
	counted    uint64 // version in which its counts last changed
	// A UserSample is large, so a state that changes only its typing users omits it, and inherits the last
	// one. These are the version and the time of the state that brought it.
	sampled   uint64
	sampledAt time.Time
}

func newPresenceState(self string, l lease, tieBreaker func(round uint64, user string) uint64) *presenceState {
	return &presenceState{
		self: self, lease: l, typers: map[string]time.Time{}, shares: map[string]*nodeState{},
		users: localUsers{byName: map[string]localUser{}}, batch: liveBatch{self: self, tieBreaker: tieBreaker},
	}
}

// typing records that a local user started or stopped typing. It returns false at maxTypers.
func (c *presenceState) typing(user string, on bool, now time.Time) bool {
	if !on {
		delete(c.typers, user)
		return true
	}
	if _, ok := c.typers[user]; !ok && len(c.typers) >= maxTypers {
		return false
	}
	c.typers[user] = now.Add(wire.TypingFor)
	return true
}

// join counts a local user's subscription, and leave undoes it.
func (c *presenceState) join(user string) {
	c.sessions++
	c.users.add(user, 1)
}

func (c *presenceState) leave(user string) {
	c.sessions--
	c.users.add(user, -1)
}

// changeState moves one of the user's sessions from the state before to the state now.
func (c *presenceState) changeState(now, before wire.State) {
	for state, n := range map[wire.State]int{now: 1, before: -1} {
		switch state {
		case wire.State_STATE_AWAY:
			c.away += n
			fallthrough
		case wire.State_STATE_ONLINE:
			c.sessions += n
		}
	}
}

// idle reports whether there are no local sessions, no local typers and no unflushed messages.
func (c *presenceState) idle() bool { return c.sessions == 0 && len(c.typers) == 0 && !c.batch.dirty }

// tick removes expired entries, and reissues this node's state if it changed or needs renewal.
func (c *presenceState) tick(now time.Time) {
	maps.DeleteFunc(c.typers, func(_ string, until time.Time) bool { return !until.After(now) })
	maps.DeleteFunc(c.shares, func(_ string, s *nodeState) bool { return now.Sub(s.at) >= c.lease.ttl })
	is := &wire.Share{
		Node: c.self, Typing: first(maps.Keys(c.typers), wire.TypingNames), Typers: uint32(len(c.typers)),
		Sessions: uint32(c.sessions), Users: uint32(len(c.users.byName)), UserSample: c.users.sample(),
		Stamp: uint64(now.UnixMilli()), Away: uint32(c.away),
	}
	was := c.shares[c.self]
	switch {
	case was == nil && empty(is):
		return
	case was != nil && sameState(was.Share, is) && (empty(is) || now.Sub(was.at) < c.lease.renew):
		return
	case was != nil:
		is.Stamp = max(is.Stamp, was.Stamp+1)
		if sameUsers(was.Share, is) && now.Sub(was.sampledAt) < c.lease.renew {
			is.UserSample = nil
		}
	}
	c.put(is, nodeState{at: now, from: c.self})
}

// merge applies the states received from a node. It reports whether any was newer than the known
// one, whether any differed in content, and whether one was dropped at maxSignalNodes.
func (c *presenceState) merge(from string, fromParent bool, shares []*wire.Share, now time.Time) (newer, changed, full bool) {
	for _, s := range shares {
		age := time.Duration(s.AgeMs) * time.Millisecond
		was := c.shares[s.Node]
		switch {
		case s.Node == c.self || age >= c.lease.ttl || was != nil && s.Stamp <= was.Stamp:
			continue
		case was == nil && len(c.shares) >= maxSignalNodes:
			full = true
			continue
		}
		newer = true
		c.put(s, nodeState{at: now.Add(-age), from: from, fromParent: fromParent})
		changed = changed || was == nil || !sameState(was.Share, s)
	}
	return newer, changed, full
}

// put stores a node's state, and completes it with the last sample if it has none.
func (c *presenceState) put(is *wire.Share, s nodeState) {
	c.version++
	c.seen = max(c.seen, is.Stamp)
	s.Share, s.version, s.counted = is, c.version, c.version
	s.sampled, s.sampledAt = c.version, s.at
	was := c.shares[is.Node]
	c.shares[is.Node] = &s
	if was == nil || was.Users != is.Users {
		return
	}
	if len(is.UserSample) == 0 && s.at.Sub(was.sampledAt) < c.lease.ttl {
		is.UserSample, s.sampled, s.sampledAt = was.UserSample, was.sampled, was.sampledAt
	}
	if sameCounts(was.Share, is) {
		s.counted = was.counted
	}
}

// changesSince returns the states after version since that peer needs, the version up to which they
// are complete, and whether they include new counts rather than only typing. A parent (up) gets no
// state that came from a parent.
func (c *presenceState) changesSince(peer string, up bool, since uint64, now time.Time) (shares []*wire.Share, upto uint64, counts bool) {
	var updates []*nodeState
	for _, s := range c.shares {
		if s.version > since && s.from != peer && s.Node != peer && !(up && s.fromParent) {
			updates = append(updates, s)
		}
	}
	slices.SortFunc(updates, func(a, b *nodeState) int { return cmp.Compare(a.version, b.version) })
	upto = c.version
	if len(updates) > maxAggregateShares {
		updates = updates[:maxAggregateShares]
		upto = updates[len(updates)-1].version
	}
	shares = make([]*wire.Share, len(updates))
	for i, s := range updates {
		counts = counts || s.counted > since
		shares[i] = &wire.Share{
			Node: s.Node, Stamp: s.Stamp, AgeMs: uint32(now.Sub(s.at).Milliseconds()),
			Typing: s.Typing, Typers: s.Typers, Sessions: s.Sessions, Users: s.Users, Away: s.Away,
		}
		if s.sampled > since {
			shares[i].UserSample = s.UserSample
		}
	}
	return shares, upto, counts
}

// A view is the state of a room or user as clients see it.
type view struct {
	typing          []string // sorted
	others          int
	sessions, users int
	away            int
	seen            int64  // last-seen time of an offline user, Unix ms; 0 if hidden or unknown
	profile         uint64 // the version of a user's profile
}

func (v view) same(o view) bool {
	sameCounts := v.sessions == o.sessions && v.users == o.users && v.away == o.away
	sameUser := v.seen == o.seen && v.profile == o.profile
	return sameCounts && sameUser && v.sameTyping(o)
}

func (v view) sameTyping(o view) bool {
	return v.others == o.others && slices.Equal(v.typing, o.typing)
}

// view sums the states of all nodes.
func (c *presenceState) view() view {
	names := map[string]bool{}
	v := view{users: countUsers(c.shares)}
	for _, s := range c.shares {
		for _, name := range s.Typing {
			names[name] = true
		}
		v.others += max(0, int(s.Typers)-len(s.Typing))
		v.sessions += int(s.Sessions)
		v.away += int(s.Away)
	}
	v.typing = first(maps.Keys(names), wire.TypingNames)
	v.others += len(names) - len(v.typing)
	return v
}

// state returns whether the user is online, away or offline.
func (v view) state() wire.State {
	switch {
	case v.sessions == 0:
		return wire.State_STATE_OFFLINE
	case v.away >= v.sessions:
		return wire.State_STATE_AWAY
	}
	return wire.State_STATE_ONLINE
}

// next returns when tick next has work to do, or zero for never.
func (c *presenceState) next() (at time.Time) {
	sooner := func(t time.Time) {
		if at.IsZero() || t.Before(at) {
			at = t
		}
	}
	for _, until := range c.typers {
		sooner(until)
	}
	for _, s := range c.shares {
		if s.Node == c.self && !empty(s.Share) {
			sooner(s.at.Add(c.lease.renew))
		} else {
			sooner(s.at.Add(c.lease.ttl))
		}
	}
	return at
}

func empty(s *wire.Share) bool { return s.Typers == 0 && s.Sessions == 0 && s.Users == 0 }

// sameState reports whether a and b have the same counts and typing users.
func sameState(a, b *wire.Share) bool {
	return sameCounts(a, b) && a.Typers == b.Typers && slices.Equal(a.Typing, b.Typing)
}

func sameCounts(a, b *wire.Share) bool {
	return a.Sessions == b.Sessions && a.Away == b.Away && sameUsers(a, b)
}

func sameUsers(a, b *wire.Share) bool {
	return a.Users == b.Users && slices.Equal(a.UserSample, b.UserSample)
}

// first returns the first max names in sorted order.
func first(names iter.Seq[string], max int) []string {
	sorted := slices.Sorted(names)
	return sorted[:min(len(sorted), max)]
}
