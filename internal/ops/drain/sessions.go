package drain

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"sync"

	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/wire"
)

// Session is a client session that can be redirected, such as a *relay.Session.
type Session interface {
	Run(context.Context) error
	Goaway(*wire.Goaway)
}

// Serve runs a client session, and redirects it when the node drains. If movable is
// true, it may also be redirected to balance load. An operator's session is not
// movable, because the operator chose this node.
func (d *Drainer) Serve(ctx context.Context, s Session, movable bool) error {
	goaway := d.sessions.add(s, movable)
	defer d.sessions.remove(s)
	if goaway != nil {
		s.Goaway(goaway())
	}
	return s.Run(ctx)
}

// ClientAddrs returns the addresses to which a new client should connect, best first:
// this node, then those near it.
func (d *Drainer) ClientAddrs() []string {
	return d.advertised(append([]string{d.cfg.Addr}, d.alternates()...))
}

// alternates returns the addresses of the other nodes that a client of this one can
// reach, best first. Each call breaks ties differently, so that clients spread out.
func (d *Drainer) alternates() (addrs []string) {
	view := d.cluster.View()
	for _, c := range geo.Candidates(d.cluster.Region, rand.Text(), d.cluster.Nodes(), d.cluster.Distances()) {
		m, _ := view.Member(c.Node)
		sameFirewall := d.cfg.Outbound && m.Region == d.cluster.Region
		if c.Node != d.cluster.Node && m.Linked && (!m.Outbound || sameFirewall) {
			addrs = append(addrs, m.Addr)
		}
	}
	return addrs
}

// advertised returns the addresses at which clients reach the given nodes: those of the
// load balancers in front of them, if there are any.
func (d *Drainer) advertised(nodeAddrs []string) []string {
	if len(d.cfg.AdvertiseClients) > 0 {
		return d.cfg.AdvertiseClients
	}
	return nodeAddrs
}

// sessionSet holds the running client sessions. Its zero value is empty.
type sessionSet struct {
	mu      sync.Mutex
	movable map[Session]bool    // has a key for every session
	goaway  func() *wire.Goaway // nil until redirectAll is called
}

// add adds a session. If the node is draining, it returns the source of its Goaway.
func (set *sessionSet) add(s Session, movable bool) (goaway func() *wire.Goaway) {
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
func (set *sessionSet) redirectAll(goaway func() *wire.Goaway) {
	set.mu.Lock()
	set.goaway = goaway
	all := slices.Collect(maps.Keys(set.movable))
	set.mu.Unlock() // choosing alternates for ten thousand clients is slow and must not block sessions
	for _, s := range all {
		s.Goaway(goaway())
	}
}

// redirectSome asks up to limit movable clients to reconnect elsewhere, and returns how
// many it asked.
func (set *sessionSet) redirectSome(goaway *wire.Goaway, limit int) (asked int) {
	set.mu.Lock()
	defer set.mu.Unlock()
	for s, movable := range set.movable { // map order makes the choice random
		if asked == limit {
			break
		}
		if movable {
			s.Goaway(goaway)
			asked++
		}
	}
	return asked
}
