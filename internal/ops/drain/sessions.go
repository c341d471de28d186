package drain

import (
	"crypto/rand"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/geo"
)

// Session is a client session that can be redirected.
type Session interface {
	Redirect(Redirect)
}

// A Redirect asks a client to reconnect to one of some nodes, at a random time within Window.
type Redirect struct {
	Nodes []string
	// Balancers, if any, are the addresses of the load balancers in front of those nodes.
	Balancers []string
	Window    time.Duration
	// Optional is set if the client may stay, because the redirect only balances load.
	Optional bool
}

// Track redirects a client session when the node drains, until stop is called. If movable is
// true, it may also be redirected to balance load. An operator's session is not
// movable, because the operator chose this node.
func (d *Drainer) Track(s Session, movable bool) (stop func()) {
	if goaway := d.sessions.add(s, movable); goaway != nil {
		s.Redirect(goaway())
	}
	return func() { d.sessions.remove(s) }
}

// Alternates returns the other nodes that a client of this one can reach, best first. Other sites are
// never among them. Each call breaks ties differently, so that clients spread out.
func (d *Drainer) Alternates() (nodes []string) {
	view := d.cluster.View()
	reachable := slices.DeleteFunc(slices.Clone(d.cluster.Nodes()), func(n geo.NodeState) bool {
		m, _ := view.Member(n.Node)
		if m.Region == d.cluster.Region {
			return m.Outbound && !d.cfg.Outbound
		}
		return m.Outbound || m.Site
	})
	for _, c := range geo.Candidates(d.cluster.Region, rand.Text(), reachable, d.cluster.Distances()) {
		if m, _ := view.Member(c.Node); c.Node != d.cluster.Node && m.Linked {
			nodes = append(nodes, c.Node)
		}
	}
	return nodes
}

// sessionSet holds the running client sessions. Its zero value is empty.
type sessionSet struct {
	mu      sync.Mutex
	movable map[Session]bool // has a key for every session
	goaway  func() Redirect  // nil until redirectAll is called
}

// add adds a session. If the node is draining, it returns the source of its Redirect.
func (set *sessionSet) add(s Session, movable bool) (goaway func() Redirect) {
	set.mu.Lock()
	defer set.mu.Unlock()
	if set.movable == nil {
		set.movable = make(map[Session]bool)
	}
	set.movable[s] = movable
	return set.goaway
}

func (set *sessionSet) remove(s Session) {
	set.mu.Lock()
	defer set.mu.Unlock()
	delete(set.movable, s)
}

// redirectAll asks all clients to reconnect elsewhere, including those that connect later.
func (set *sessionSet) redirectAll(goaway func() Redirect) {
	set.mu.Lock()
	set.goaway = goaway
	all := slices.Collect(maps.Keys(set.movable))
	set.mu.Unlock() // choosing alternates for ten thousand clients is slow and must not block sessions
	for _, s := range all {
		s.Redirect(goaway())
	}
}

// redirectSome asks up to limit movable clients to reconnect elsewhere, and returns how
// many it asked.
func (set *sessionSet) redirectSome(goaway Redirect, limit int) (asked int) {
	set.mu.Lock()
	defer set.mu.Unlock()
	for s, movable := range set.movable { // map order makes the choice random
		if asked == limit {
			break
		}
		if movable {
			s.Redirect(goaway)
			asked++
		}
	}
	return asked
}
