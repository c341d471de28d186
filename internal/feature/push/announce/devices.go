package announce

import (
	"context"
	"hash/maphash"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
)

const (
	// maxDeviceless limits the users of whom a node remembers that they have no device. It then starts over.
	maxDeviceless = 1 << 20
	// gainLifetime is how long a node remembers when a user got a device.
	gainLifetime = time.Minute
	// maxVersionStep separates the versions of one leader from those of another, which start at random.
	maxVersionStep = 1 << 24
)

// deviceless has the users who are known to have no device, for all rooms that this node leads. A
// group's leader announces who gains one. That can fail, so a room that has left such users out has their
// groups confirm their versions before its cursor advances (skipped.go).
type deviceless struct {
	mu      sync.Mutex
	users   map[uint64]knownUser // by hashUser; valid unless the group is lost
	groups  map[destination]*inboxGroup
	gained  map[uint64]time.Time // the earliest time at which the user can have got a device
	changes uint64               // counts the removals from users
}

type knownUser struct {
	group *inboxGroup
	// announced reports a gain whose time the group has yet to confirm.
	announced bool
}

func (u knownUser) isValid() bool { return u.group != nil && !u.group.lost }

// inboxGroup is what one leader has said about an app's inboxes. deviceless.mu guards it.
type inboxGroup struct {
	destination
	version   uint64    // deviceless has all gains up to this one
	confirmed time.Time // when the last question was sent whose answer had that version
	asked     time.Time // when a confirmation was last requested
	lost      bool
}

var userSeed = maphash.MakeSeed()

func hashUser(app, user string) uint64 { return maphash.Comparable(userSeed, [2]string{app, user}) }

func (g *inboxGroup) sharesLeaderWith(version uint64) bool {
	return max(g.version, version)-min(g.version, version) < maxVersionStep
}

func (d *deviceless) changeCount() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.changes
}

// without returns the users who may have a device. It appends the groups of the others to groups.
func (d *deviceless) without(app string, users []string, groups *[]*inboxGroup) (rest []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, user := range users {
		if known := d.users[hashUser(app, user)]; !known.isValid() || known.announced {
			rest = append(rest, user)
		} else if !slices.Contains(*groups, known.group) {
			*groups = append(*groups, known.group)
		}
	}
	return rest
}

// learn records the answer to a handover for some users that was sent at a time.
func (d *deviceless) learn(to destination, sent time.Time, users []string, answer peerop.AlertProgress) {
	if answer.Version == 0 {
		return
	}
	others := make(map[string]bool, len(answer.WithDevice)+len(answer.Absent))
	for _, user := range slices.Concat(answer.WithDevice, answer.Absent) {
		others[user] = true
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.users == nil || len(d.users) >= maxDeviceless {
		d.loseIf(func(*inboxGroup) bool { return true })
		d.users, d.groups, d.gained = map[uint64]knownUser{}, map[destination]*inboxGroup{}, map[uint64]time.Time{}
	}
	g := d.groups[to]
	if g == nil || !g.sharesLeaderWith(answer.Version) {
		d.loseIf(func(other *inboxGroup) bool { return other == g })
		g = &inboxGroup{destination: to, version: answer.Version, asked: sent}
		d.groups[to] = g
	}
	if answer.Version == g.version && sent.After(g.confirmed) {
		g.confirmed = sent
	}
	for _, user := range users {
		if !others[user] && answer.Version >= g.version {
			d.users[hashUser(to.app, user)] = knownUser{group: g}
		}
	}
}

// confirm records the answer to a question for the gains after a version, which was sent at a time.
func (d *deviceless) confirm(g *inboxGroup, since uint64, sent time.Time, answer peerop.AlertProgress) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if complete := answer.Version == since+uint64(answer.Steps); !complete {
		d.loseIf(func(other *inboxGroup) bool { return other == g })
		return
	}
	if len(answer.Gains) > 0 {
		d.changes++
		maps.DeleteFunc(d.gained, func(_ uint64, at time.Time) bool { return sent.Sub(at) > gainLifetime })
	}
	for _, gain := range answer.Gains {
		user := hashUser(g.app, gain.User)
		if delete(d.users, user); d.gained[user].IsZero() {
			d.gained[user] = sent.Add(-time.Duration(gain.AgeMs+1) * time.Millisecond)
		}
	}
	if g.version = max(g.version, answer.Version); sent.After(g.confirmed) {
		g.confirmed = sent
	}
}

// announced handles peerop.DevicesGained.
func (d *deviceless) announced(_ context.Context, _ relay.Peer, a peerop.DevicesGainedArgs) (struct{}, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.loseIf(func(g *inboxGroup) bool { return g.group == a.Group && !g.sharesLeaderWith(a.Version) })
	for _, user := range a.Users {
		if key := hashUser(a.App, user); d.users[key].isValid() {
			d.users[key] = knownUser{d.users[key].group, true}
			d.changes++
		}
	}
	return struct{}{}, nil
}

// missed returns those of some skipped users who may have had a device at a time.
func (d *deviceless) missed(app string, users []string, at time.Time) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.DeleteFunc(users, func(user string) bool {
		key := hashUser(app, user)
		return d.users[key].isValid() || d.gained[key].After(at)
	})
}

// loseIf forgets what the leaders of some groups have said. d.mu is held.
func (d *deviceless) loseIf(match func(*inboxGroup) bool) {
	for to, g := range d.groups {
		if match(g) {
			g.lost = true
			d.changes++
			delete(d.groups, to)
		}
	}
}

func (d *deviceless) endApp(app string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.loseIf(func(g *inboxGroup) bool { return g.app == app })
}

// unconfirmed returns the groups that have not confirmed their versions since a time.
func (d *deviceless) unconfirmed(groups []*inboxGroup, since time.Time) []*inboxGroup {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(groups), func(g *inboxGroup) bool { return g.lost || !g.confirmed.Before(since) })
}

// claim returns a group's version, unless it was asked to confirm that within an interval.
func (d *deviceless) claim(g *inboxGroup, interval time.Duration) (version uint64, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(g.asked) < interval {
		return 0, false
	}
	g.asked = time.Now()
	return g.version, true
}
