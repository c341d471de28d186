// Package connlimit limits a node's HTTP connections, in total and per client address.
//
// A new connection takes a regular slot, if necessary the slot of an idle connection.
// Otherwise it takes one of a few overflow slots. There it can send one request, so that
// a health probe gets its answer, a WebSocket opens, and any other client learns when to retry.
package connlimit

import (
	"cmp"
	"container/list"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/connlimit/realip"
)

const (
	// MaxConnections caps Config.Max, because each connection also costs memory.
	MaxConnections = 32768
	// defaultPerAddress is the default of Config.PerAddress, up to a quarter of Max.
	defaultPerAddress = 256
	// maxNodeSlots caps the quarter of Max that only nodes may use.
	maxNodeSlots = 1024
	// overflowShare divides Max to give the overflow slots. One address gets a quarter of them.
	overflowShare = 16
	// minIdle is how long a connection keeps its slot after a response, which may be in transit.
	minIdle = 500 * time.Millisecond
	// minUnused is how long a new connection keeps its slot without a request.
	minUnused = 5 * time.Second
	// logInterval is the shortest time between two warnings about the same limit.
	logInterval = 10 * time.Second
)

// The reasons for a refusal.
var (
	ErrFull    = errors.New("the node has no free HTTP connection")
	ErrAddress = errors.New("too many unauthenticated connections from one address")
)

// Config configures a Limiter.
type Config struct {
	// Max limits all connections. Zero means MaxConnections.
	Max int
	// PerAddress limits the unauthenticated connections of one IPv4 address or IPv6 /64.
	PerAddress int
	// Proxies are exempt from PerAddress, and may send a PROXY protocol header.
	Proxies realip.Proxies
	// IsNode reports whether an address is that of a cluster node. It may be nil.
	IsNode func(net.Addr) bool
	Log    *slog.Logger
}

// Stats are a Limiter's current values and totals.
type Stats struct {
	Open, Max                            int
	RefusedFull, RefusedAddress, Evicted uint64
}

// Limiter counts the connections of its listeners. It is safe for concurrent use.
type Limiter struct {
	cfg                                   Config
	nodeSlots, clientSlots, overflowSlots int

	mu        sync.Mutex
	regular   int
	overflow  list.List // of *Conn, oldest first
	idle      list.List // of *Conn in regular slots, longest idle first
	unused    list.List // likewise, but without a request so far
	addresses map[netip.Prefix]*address
	probers   map[netip.Addr]*prober
	stats     Stats
	logged    map[error]time.Time
}

// address holds the counts of one client address. It exists while one is above zero.
type address struct {
	key                                netip.Prefix
	anonymous, authenticated, overflow int
	idle                               list.List // of its anonymous *Conn in Limiter.idle
}

// New returns a Limiter without connections.
func New(cfg Config) *Limiter {
	cfg.Max = min(cmp.Or(cfg.Max, MaxConnections), MaxConnections)
	cfg.PerAddress = cmp.Or(cfg.PerAddress, max(1, min(defaultPerAddress, cfg.Max/4)))
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	l := &Limiter{
		cfg: cfg, nodeSlots: min(cfg.Max/4, maxNodeSlots), overflowSlots: max(1, cfg.Max/overflowShare),
		addresses: make(map[netip.Prefix]*address), probers: make(map[netip.Addr]*prober), logged: make(map[error]time.Time),
	}
	l.clientSlots = cfg.Max - l.nodeSlots - l.overflowSlots
	return l
}

// Stats returns the current values.
func (l *Limiter) Stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.stats
	s.Open, s.Max = l.regular+l.overflow.Len(), l.cfg.Max
	return s
}

// BeginForwarded counts a request that a proxy forwarded like an unauthenticated
// connection of its client. Call end when the request is authenticated or over; further
// calls do nothing.
func (l *Limiter) BeginForwarded(client netip.Addr) (end func(), err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.address(client)
	if !l.makeRoomAt(a) {
		l.refused(ErrAddress, client)
		return nil, ErrAddress
	}
	a = l.address(client) // an eviction may have removed the entry
	a.anonymous++
	return sync.OnceFunc(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		a.anonymous--
		l.forget(a)
	}), nil
}

// The remaining methods require l.mu.

// network returns what counts as one address: an IPv6 user has a whole /64.
func network(ip netip.Addr) netip.Prefix {
	ip = ip.Unmap()
	key, _ := ip.Prefix(min(64, ip.BitLen())) // all addresses other than IP share the zero prefix
	return key
}

func (l *Limiter) address(ip netip.Addr) *address {
	key := network(ip)
	if l.addresses[key] == nil {
		l.addresses[key] = &address{key: key}
	}
	return l.addresses[key]
}

func (l *Limiter) forget(a *address) {
	if a.anonymous+a.authenticated+a.overflow == 0 {
		delete(l.addresses, a.key)
	}
}

// admit gives a new connection a slot, and reports whether there was one.
func (l *Limiter) admit(c *Conn) bool {
	l.prioritize(c)
	reason := l.makeRoom(c)
	if reason == nil {
		l.place(c, c.regularSlot())
		l.enqueue(c, &l.unused)
		return true
	}
	if c.prober == nil {
		if a := l.addresses[network(c.ip)]; a != nil && a.overflow >= max(1, l.overflowSlots/4) && !c.proxy || !l.makeOverflowRoom() {
			l.refused(reason, c.ip)
			return false
		}
	}
	l.place(c, overflowSlot)
	c.queue, c.queued = &l.overflow, l.overflow.PushBack(c)
	return true
}

// makeRoom frees a regular slot for c, or returns the limit that prevents it.
func (l *Limiter) makeRoom(c *Conn) error {
	if a := l.addresses[network(c.ip)]; a != nil && c.regularSlot() == anonymousSlot && !l.makeRoomAt(a) {
		return ErrAddress
	}
	slots := l.clientSlots
	if c.node {
		slots += l.nodeSlots
	}
	for l.regular >= slots {
		if !l.evictFirst(&l.unused, minUnused) && !l.evictFirst(&l.idle, minIdle) {
			return ErrFull
		}
	}
	return nil
}

// makeRoomAt reports whether an address may have another unauthenticated connection.
func (l *Limiter) makeRoomAt(a *address) bool {
	return a.anonymous < l.cfg.PerAddress || l.evictFirst(&a.idle, minIdle)
}

// makeOverflowRoom frees an overflow slot. The oldest connection goes, so that silent
// connections cannot keep a probe out.
func (l *Limiter) makeOverflowRoom() bool {
	if l.overflow.Len() < l.overflowSlots {
		return true
	}
	for e := l.overflow.Front(); e != nil; e = e.Next() {
		if c := e.Value.(*Conn); c.prober == nil && c.requests == 0 {
			l.refused(ErrFull, c.ip)
			l.drop(c)
			return true
		}
	}
	return false
}

// evictFirst closes the first connection of a queue, if it has waited long enough.
func (l *Limiter) evictFirst(queue *list.List, age time.Duration) bool {
	first := queue.Front()
	if first == nil || time.Since(first.Value.(*Conn).since) < age {
		return false
	}
	l.stats.Evicted++
	l.drop(first.Value.(*Conn))
	return true
}

// drop closes a connection. Its server notices that at the next read.
func (l *Limiter) drop(c *Conn) {
	l.release(c)
	go c.Conn.Close() // Close waits for reads in progress, which must not happen under l.mu
}

// release stops counting a connection for good.
func (l *Limiter) release(c *Conn) {
	l.unprioritize(c)
	l.place(c, noSlot)
	c.released = true
}

// place moves c to another kind of slot, and takes it out of its queues.
func (l *Limiter) place(c *Conn, to slot) {
	l.dequeue(c)
	a := l.address(c.ip)
	l.count(a, c.slot, -1)
	l.count(a, to, +1)
	l.forget(a)
	c.slot = to
}

func (l *Limiter) count(a *address, s slot, n int) {
	switch s {
	case overflowSlot:
		a.overflow += n
	case anonymousSlot:
		a.anonymous += n
		l.regular += n
	case authenticatedSlot:
		a.authenticated += n
		l.regular += n
	case exemptSlot:
		l.regular += n
	}
}

// enqueue makes a connection in a regular slot a candidate for eviction.
func (l *Limiter) enqueue(c *Conn, queue *list.List) {
	c.since, c.queue, c.queued = time.Now(), queue, queue.PushBack(c)
	if c.slot == anonymousSlot && queue == &l.idle {
		c.queuedAtAddress = l.address(c.ip).idle.PushBack(c)
	}
}

func (l *Limiter) dequeue(c *Conn) {
	if c.queued != nil {
		c.queue.Remove(c.queued)
	}
	if c.queuedAtAddress != nil {
		l.address(c.ip).idle.Remove(c.queuedAtAddress)
	}
	c.queue, c.queued, c.queuedAtAddress = nil, nil, nil
}

// refused counts a refusal, and logs some.
func (l *Limiter) refused(reason error, ip netip.Addr) {
	total, limit, remedy := &l.stats.RefusedFull, l.cfg.Max, "raise the open file limit or add nodes"
	if reason == ErrAddress {
		total, limit, remedy = &l.stats.RefusedAddress, l.cfg.PerAddress, "if the address is a proxy, add it to trusted_proxies; otherwise raise connections_per_address"
	}
	*total++
	if last, ok := l.logged[reason]; !ok || time.Since(last) >= logInterval {
		l.logged[reason] = time.Now()
		l.cfg.Log.Warn("refused a connection: "+reason.Error(), "remote", ip.String(), "limit", limit, "total", *total, "remedy", remedy)
	}
}
