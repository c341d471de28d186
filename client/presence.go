package client

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// State is how a user is.
type State int

// The states of a user. Unsaid is what is not known, or not said.
const (
	Unsaid State = iota
	Offline
	Away
	Online
)

// String returns "", "offline", "away" or "online".
func (s State) String() string {
	return [...]string{"", "offline", "away", "online"}[min(max(s, 0), Online)]
}

// Presence is what a client says of its user, and whom it watches.
type Presence struct {
	// Own is how the user is, as far as this client goes: of several clients the one that
	// is most there counts. It holds while the client has a session.
	Own State
	// Watch are the users of whom Each is told, at most wire.Watches.
	Watch []string
	// Each is called with a user's state, first what it is and then whenever it changes, and
	// with when one who is offline was last seen, the zero time if never. Who wants nobody to see
	// them is like one who was never there. It must not block; it is not called by two goroutines
	// at once.
	Each func(user string, is State, lastSeen time.Time)
}

// Who sees how a user is, and when they were last seen; see SeenBy.
const (
	SeenByEveryone = room.SeenByEveryone // of the app; so it is where nothing was said
	SeenByNobody   = room.SeenByNobody
	SeenByRooms    = room.SeenByRooms // users who share a room
)

// SeenBy returns the message that says who sees a user. Who was seen by nobody, and is seen again, was
// last seen from then on.
func SeenBy(user, by string) Message {
	return Message{Room: InboxRoom(user), Kind: KindSeen, Detail: &Detail{Key: by}}
}

// presence is that of a Client.
type presence struct {
	mu   sync.Mutex
	set  bool
	said int // how often
	is   Presence
	told sync.Mutex // held while Each runs
	// sent is the last watch list, which includes the users of the profile cache, and last has
	// their latest states.
	sent []string
	last map[string]*wire.UserState
}

// Present replaces what was said and watched before. It is said again after a change of
// node, and while a node has no place for all who are watched. The error is a *wire.Error if
// too many are.
func (c *Client) Present(p Presence) error {
	if len(p.Watch) > wire.Watches {
		return wire.Errorf(wire.CodeTooMany, "a session can watch at most %d users", wire.Watches)
	}
	p.Watch = slices.Clone(p.Watch)
	c.presence.mu.Lock()
	// The node does not repeat the state of a user whom the profile cache already watches.
	known := slices.DeleteFunc(slices.Clone(p.Watch), func(user string) bool {
		return c.presence.last[user] == nil || slices.Contains(c.presence.is.Watch, user)
	})
	c.presence.set, c.presence.is = true, p
	c.presence.mu.Unlock()
	if len(known) > 0 {
		go c.presence.repeat(known) // Each may be the caller
	}
	if l := c.current(); l != nil {
		l.present()
	}
	return nil
}

// present says the client's presence over a link, again until the node has taken it.
func (l *link) present() {
	p := &l.c.presence
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.set {
		return
	}
	p.said++
	said := p.said
	p.sent = l.c.ProfileCache().watchList(p.is.Watch)
	maps.DeleteFunc(p.last, func(user string, _ *wire.UserState) bool { return !slices.Contains(p.sent, user) })
	l.session.Call(&wire.Frame{Body: &wire.Frame_Presence{Presence: &wire.Presence{Own: wire.State(p.is.Own), Watch: p.sent}}}, func(_ *wire.Frame, err error) {
		if err == nil || !wire.AsError(err).Retryable {
			return
		}
		wait := time.Duration(wire.AsError(err).RetryAfterMs) * time.Millisecond
		time.AfterFunc(max(retryMax, wait), func() {
			p.mu.Lock()
			newest := said == p.said
			p.mu.Unlock()
			if newest && l.ctx.Err() == nil {
				l.present()
			}
		})
	})
}

// states tells of those who are watched.
func (p *presence) states(all []*wire.UserState) {
	p.told.Lock()
	defer p.told.Unlock()
	p.mu.Lock()
	is := p.is
	for _, u := range all {
		if p.last == nil {
			p.last = map[string]*wire.UserState{}
		}
		if slices.Contains(p.sent, u.User) {
			p.last[u.User] = u
		}
	}
	p.mu.Unlock()
	is.notify(all)
}

// repeat passes the latest states of users to Each.
func (p *presence) repeat(users []string) {
	p.told.Lock()
	defer p.told.Unlock()
	p.mu.Lock()
	is := p.is
	var all []*wire.UserState
	for _, user := range users {
		if u := p.last[user]; u != nil {
			all = append(all, u)
		}
	}
	p.mu.Unlock()
	is.notify(all)
}

// latest returns the latest states of all watched users.
func (p *presence) latest() []*wire.UserState {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Values(p.last))
}

func (is Presence) notify(all []*wire.UserState) {
	for _, u := range all {
		if is.Each != nil && slices.Contains(is.Watch, u.User) {
			is.Each(u.User, State(u.State), timeOf(u.LastSeenMs))
		}
	}
}

// timeOf is the time of Unix milliseconds; 0 = none.
func timeOf(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}
