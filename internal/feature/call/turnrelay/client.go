package turnrelay

import (
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"

	"golang.org/x/time/rate"
)

const (
	// firstPort and portCount give the relayed ports. Browsers block some lower ones.
	firstPort, portCount = 16384, 49152
	// maxPeers limits the permissions of an allocation, and also its channels.
	maxPeers = 128
	// requestRate and requestBurst limit the requests of an allocation or TCP connection, per second.
	requestRate, requestBurst = 20, 128
)

// source identifies a client's socket.
type source struct {
	addr     netip.AddrPort
	stream   *stream   // nil for UDP
	endpoint *Endpoint // set instead of the others if the client is the node itself
}

// abandon follows a request that gets no answer. A UDP client repeats it. A TCP client would wait in
// vain, so its connection ends.
func (s source) abandon() {
	if s.stream != nil {
		s.stream.cancel()
	}
}

// sendFunc sends a packet to one client, or returns false. It neither waits nor keeps the packet.
type sendFunc = func(packet []byte) bool

// client is a socket that has an allocation, or has asked for one.
type client struct {
	relay *Relay
	from  source
	send  sendFunc
	// alias is the address by which pion knows the client. The real one may be in use on both
	// transports, and the browser could pass it to the other user as part of a candidate.
	alias    *net.UDPAddr
	requests *rate.Limiter
	closed   chan struct{}

	// Set before the first request reaches pion.
	grant Grant
	key   []byte

	// Guarded by relay.mu.
	revocations []func(Grant) bool // the calls of Relay.Close while the client is pending
	relayed     netip.AddrPort
	bandwidth   *rate.Limiter // in bytes; shared by the user's allocations in the call
	permissions []netip.Addr
	channels    []channel
	unreported  int64
}

type channel struct {
	number uint16
	peer   netip.AddrPort
}

func (c *client) user() appUser { return appUser{c.grant.App, c.grant.User} }

// The remaining functions require Relay.mu.

func (r *Relay) newClient(from source, send sendFunc) *client {
	r.serial = (r.serial + 1) % (254 * portCount)
	return &client{
		relay: r, from: from, send: send, requests: rate.NewLimiter(requestRate, requestBurst), closed: make(chan struct{}),
		alias: &net.UDPAddr{IP: net.IPv4(192, 0, 2, byte(1+r.serial/portCount)), Port: firstPort + r.serial%portCount},
	}
}

// withinLimits reports whether the client may have an allocation, and counts a refusal.
func (c *client) withinLimits() bool {
	r := c.relay
	full := len(r.allocations) >= MaxAllocations || r.apps[c.grant.App] >= MaxAppAllocations
	if full || len(r.users[c.user()]) >= MaxUserAllocations {
		r.stats.RefusedLimit++
		return false
	}
	return true
}

// allocate gives a pending client its relayed address, unless it was closed meanwhile.
func (c *client) allocate() bool {
	r := c.relay
	revoked := slices.ContainsFunc(c.revocations, func(match func(Grant) bool) bool { return match(c.grant) })
	if revoked || r.pending[c.from] != c || c.from.stream != nil && c.from.stream.closed {
		return false
	}
	for !c.relayed.IsValid() || r.ports[c.relayed.Port()] != nil {
		c.relayed = netip.AddrPortFrom(r.ip, uint16(firstPort+rand.IntN(portCount)))
	}
	c.revocations, c.bandwidth = nil, rate.NewLimiter(MaxBitRate/8, MaxBitRate/8)
	for _, other := range r.users[c.user()] {
		if other.grant.Call == c.grant.Call {
			c.bandwidth = other.bandwidth
		}
	}
	delete(r.pending, c.from)
	r.allocations[c.from], r.ports[c.relayed.Port()], r.users[c.user()] = c, c, append(r.users[c.user()], c)
	r.apps[c.grant.App]++
	c.announce(true)
	return true
}

// remove closes the client's allocation, if it has one.
func (c *client) remove() {
	r := c.relay
	if r.allocations[c.from] != c {
		return
	}
	delete(r.allocations, c.from)
	delete(r.ports, c.relayed.Port())
	r.users[c.user()] = slices.DeleteFunc(r.users[c.user()], func(other *client) bool { return other == c })
	if len(r.users[c.user()]) == 0 {
		delete(r.users, c.user())
	}
	if r.apps[c.grant.App]--; r.apps[c.grant.App] == 0 {
		delete(r.apps, c.grant.App)
	}
	close(c.closed)
	c.collectUsage()
	c.announce(false)
}

// announce reports a new or closed allocation to its connection and to Run.
func (c *client) announce(allocated bool) {
	if c.from.stream != nil {
		c.from.stream.setAllocated(allocated)
	}
	offer(c.relay.changed, struct{}{})
}

func (c *client) collectUsage() {
	if c.unreported > 0 {
		c.relay.usage[appUser{c.grant.App, c.grant.User}] += c.unreported
		c.unreported = 0
	}
}
