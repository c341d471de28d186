package client

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// State is a user's presence state, such as Online.
type State int

// The presence states. Unsaid means unknown or not reported.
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

// Presence holds the state that a client reports for its own user, and the users whose presence it
// watches. Pass it to [Client.Present].
type Presence struct {
	// Own is the user's state on this client, and applies while the client is connected. If the
	// user has several clients, the most active state wins.
	Own State
	// Watch lists the users to watch, at most wire.Watches.
	Watch []string
	// Each is called with a watched user's current state, and again after every change. lastSeen is
	// when an offline user was last online, or zero if never. A user with hidden presence looks
	// like one who was never online. Each must not block, and is never called concurrently.
	Each func(user string, state State, lastSeen time.Time)
	// Refused, if set, is called each time a node refuses all or part of this. After a retryable error,
	// such as ErrTooMany from a node that lacks the capacity, the client tries again.
	Refused func(error)
}

// Values for [SeenBy]: who can see a user's presence state and last-seen time.
const (
	SeenByEveryone = room.SeenByEveryone // all users of the app; the default
	SeenByNobody   = room.SeenByNobody
	SeenByRooms    = room.SeenByRooms // users who share a room
)

// SeenBy builds a message that sets who can see the user's presence, such as SeenByRooms. Send it
// with [Client.Publish]. SeenByNobody also deletes the last-seen time, and none is recorded until
// presence is visible again.
func SeenBy(user, by string) Message {
	return Message{Room: InboxRoom(user), Kind: KindSeen, Detail: &Detail{Key: by}}
}

// presence holds a Client's presence settings and the states of the watched users.
type presence struct {
	mu         sync.Mutex
	set        bool
	generation int // counts Presence frames, so that only the newest is retried
	current    Presence
	notifying  sync.Mutex // held while Each runs
	// sent is the last watch list, which includes the users of the profile cache, and last has
	// their latest states.
	sent []string
	last map[string]*wire.UserState
}

// Present sets the user's presence state and the watch list, replacing those of any earlier call.
// The client resends both after a reconnect, and retries while the node lacks the capacity. The
// error is ErrTooMany if the watch list is too long.
func (c *Client) Present(p Presence) error {
	if len(p.Watch) > wire.Watches {
		return wire.Errorf(wire.CodeTooMany, "a session can watch at most %d users", wire.Watches)
	}
	p.Watch = slices.Clone(p.Watch)
	c.presence.mu.Lock()
	// The node does not repeat the state of a user whom the profile cache already watches.
	known := slices.DeleteFunc(slices.Clone(p.Watch), func(user string) bool {
		return c.presence.last[user] == nil || slices.Contains(c.presence.current.Watch, user)
	})
	c.presence.set, c.presence.current = true, p
	c.presence.mu.Unlock()
	if len(known) > 0 {
		go c.presence.repeat(known) // Each may be the caller
	}
	if l := c.current(); l != nil {
		l.sendPresence()
	}
	return nil
}

// sendPresence sends the client's Presence frame, and repeats it after a retryable error.
func (l *link) sendPresence() {
	p := &l.c.presence
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.set {
		return
	}
	p.generation++
	generation, refused := p.generation, p.current.Refused
	p.sent = l.c.ProfileCache().watchList(p.current.Watch)
	maps.DeleteFunc(p.last, func(user string, _ *wire.UserState) bool { return !slices.Contains(p.sent, user) })
	l.session.Call(&wire.Frame{Body: &wire.Frame_Presence{Presence: &wire.Presence{Own: wire.State(p.current.Own), Watch: p.sent}}}, func(_ *wire.Frame, err error) {
		if err != nil && refused != nil && l.ctx.Err() == nil {
			go refused(err) // p.mu may be held
		}
		if err == nil || !wire.AsError(err).Retryable {
			return
		}
		wait := time.Duration(wire.AsError(err).RetryAfterMs) * time.Millisecond
		time.AfterFunc(max(retryMax, wait), func() {
			p.mu.Lock()
			newest := generation == p.generation
			p.mu.Unlock()
			if newest && l.ctx.Err() == nil {
				l.sendPresence()
			}
		})
	})
}

// states records the states of watched users and passes them to Each.
func (p *presence) states(all []*wire.UserState) {
	p.notifying.Lock()
	defer p.notifying.Unlock()
	p.mu.Lock()
	current := p.current
	for _, u := range all {
		if p.last == nil {
			p.last = map[string]*wire.UserState{}
		}
		if slices.Contains(p.sent, u.User) {
			p.last[u.User] = u
		}
	}
	p.mu.Unlock()
	current.notify(all)
}

// repeat passes the latest states of users to Each.
func (p *presence) repeat(users []string) {
	p.notifying.Lock()
	defer p.notifying.Unlock()
	p.mu.Lock()
	current := p.current
	var all []*wire.UserState
	for _, user := range users {
		if u := p.last[user]; u != nil {
			all = append(all, u)
		}
	}
	p.mu.Unlock()
	current.notify(all)
}

// latest returns the latest states of all watched users.
func (p *presence) latest() []*wire.UserState {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Values(p.last))
}

func (p Presence) notify(all []*wire.UserState) {
	for _, u := range all {
		if p.Each != nil && slices.Contains(p.Watch, u.User) {
			p.Each(u.User, State(u.State), timeOf(u.LastSeenMs))
		}
	}
}

// timeOf converts Unix milliseconds to a time, and 0 to the zero time.
func timeOf(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}
