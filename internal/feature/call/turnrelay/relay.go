// Package turnrelay is a closed TURN relay (RFC 8656) on a node's own UDP and TCP port.
//
// Relayed addresses exist only in memory, and the relay opens no socket. A packet can therefore
// reach only another allocation of the same call on the same node. In a group call, that
// allocation is the node's own Endpoint.
//
// pion/turn answers all requests, in one goroutine that never waits. Media does not pass through
// it: the goroutine that reads a packet hands it to the receiver, or drops it.
package turnrelay

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"net/netip"
	"sync"
	"time"
)

const (
	// MaxAllocations limits the allocations of a node.
	MaxAllocations = 4096
	// MaxAppAllocations limits those of one app, so that it cannot lock the others out.
	MaxAppAllocations = MaxAllocations * 3 / 4
	// MaxUserAllocations limits those of one user. A browser takes one for each network interface
	// and transport, and new ones when it restarts ICE.
	MaxUserAllocations = 32
	// MaxBitRate limits what one user sends in one call, in bits per second.
	MaxBitRate = 8_000_000

	// usageInterval is the longest delay of Config.Usage.
	usageInterval = 10 * time.Second
)

// relayedNetwork holds the relayed addresses of all nodes. It is reserved (RFC 2544), so no host has
// such an address. Browsers would refuse loopback and link-local addresses.
var relayedNetwork = netip.MustParsePrefix("198.18.0.0/15")

// ErrRetry marks a temporary failure of Config.Authorize. The request gets no answer, so a UDP client
// repeats it. A TCP connection is closed.
var ErrRetry = errors.New("the credentials cannot be checked now")

// Grant is what a TURN username stands for. Allocations with equal App and Call reach each other.
type Grant struct{ Password, App, Call, User string }

// Config configures a Relay.
type Config struct {
	// Node is the node's name, from which its relayed IP address derives.
	Node string
	// Authorize runs once for each allocation, before the password is checked. It may block until
	// ctx ends.
	Authorize func(ctx context.Context, username string) (Grant, error)
	// Usage, if set, receives the payload bytes relayed from a user since its last call.
	Usage func(app, user string, bytes int64)
}

// Stats are a Relay's current allocations and its totals.
type Stats struct {
	Allocations int
	// Packets and Bytes count relayed payloads. Dropped counts those above MaxBitRate, and those
	// that the receiver's connection did not take.
	Packets, Bytes, Dropped          uint64
	RefusedCredentials, RefusedLimit uint64
}

// Relay is the TURN server of one node. It is safe for concurrent use.
type Relay struct {
	cfg    Config
	ip     netip.Addr
	secret []byte // of realms

	ctx            context.Context // ends with Run
	cancel         context.CancelFunc
	authorizations sync.WaitGroup
	// Separate queues keep a flood of anonymous requests from displacing those of calls.
	anonymous, authorized chan request  // from UDP; dropped when full
	waiting               chan request  // from TCP and from authorizations, whose senders take turns
	changed               chan struct{} // an allocation was added or removed

	mu          sync.Mutex
	pending     map[source]*client // until the Allocate request is decided
	allocations map[source]*client
	ports       map[uint16]*client
	users       map[appUser][]*client
	apps        map[string]int    // allocations
	serial      int               // of the last client
	usage       map[appUser]int64 // bytes for the next report, by sender
	stats       Stats
}

type appUser struct{ app, user string }

// New returns a relay, which answers requests while Run runs.
func New(cfg Config) *Relay {
	sum, base := sha256.Sum256([]byte(cfg.Node)), relayedNetwork.Addr().As4()
	r := &Relay{
		cfg: cfg, ip: netip.AddrFrom4([4]byte{base[0], base[1] | sum[0]&1, sum[1], 1 + sum[2]%254}), secret: []byte(rand.Text()),
		anonymous: make(chan request, maxQueuedRequests), authorized: make(chan request, maxQueuedRequests), changed: make(chan struct{}, 1),
		pending: map[source]*client{}, allocations: map[source]*client{}, ports: map[uint16]*client{},
		users: map[appUser][]*client{}, apps: map[string]int{}, usage: map[appUser]int64{}, waiting: make(chan request),
	}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// Run serves until ctx ends, and then closes all allocations and connections.
func (r *Relay) Run(ctx context.Context) error {
	defer func() {
		r.cancel()
		r.Close(func(Grant) bool { return true })
		r.authorizations.Wait()
		r.reportUsage()
	}()
	if err := startControl(r); err != nil {
		return err
	}
	var due <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.changed:
		case <-due:
			due = nil
			r.collectUsage()
		}
		if r.reportUsage() && due == nil {
			due = time.After(usageInterval)
		}
	}
}

func (r *Relay) collectUsage() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.allocations {
		c.collectUsage()
	}
}

// reportUsage calls Config.Usage, and reports whether there are allocations.
func (r *Relay) reportUsage() bool {
	r.mu.Lock()
	usage, active := r.usage, len(r.allocations) > 0
	r.usage = map[appUser]int64{}
	r.mu.Unlock()
	if r.cfg.Usage != nil {
		for sender, bytes := range usage {
			r.cfg.Usage(sender.app, sender.user, bytes)
		}
	}
	return active
}

// Close closes the allocations whose grant matches, including those still being authorized. Make
// Config.Authorize refuse them first. match must not block, and may run after Close has returned.
func (r *Relay) Close(match func(Grant) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.pending {
		c.revocations = append(c.revocations, match)
	}
	for _, c := range r.allocations {
		if match(c.grant) {
			c.remove()
		}
	}
}

// Grants returns the distinct grants that have an allocation.
func (r *Relay) Grants() (grants []Grant) {
	r.mu.Lock()
	defer r.mu.Unlock()
	seen := map[Grant]bool{}
	for _, c := range r.allocations {
		if !seen[c.grant] {
			seen[c.grant], grants = true, append(grants, c.grant)
		}
	}
	return grants
}

// Stats returns the current values.
func (r *Relay) Stats() Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.stats
	s.Allocations = len(r.allocations)
	return s
}
