package mesh

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

// errBusy refuses a handshake while too many are in progress.
var errBusy = errors.New("mesh: too many handshakes")

// handshakes counts the handshakes in progress, in total and by source, so that one address cannot
// lock out the others. Established connections do not count, except for enrollments and probes.
type handshakes struct {
	mu   sync.Mutex
	all  int
	from map[netip.Prefix]int // has no zero entries
	// refused has the time of a socket's last refusal, which holds for handshakeIdle. The client gives
	// up, so its packets in flight would start a handshake that counts until it times out.
	refused map[netip.AddrPort]time.Time
}

// origin returns the key for per-source limits: an IPv4 address, or the /64 from which one IPv6
// host can pick addresses.
func origin(addr net.Addr) netip.Prefix {
	ip := addrPort(addr).Addr()
	bits := 64
	if ip.Is4() {
		bits = 32
	}
	p, _ := ip.Prefix(bits) // all non-IP addresses share the zero prefix
	return p
}

func addrPort(addr net.Addr) netip.AddrPort {
	var a netip.AddrPort
	switch u := addr.(type) {
	case *net.UDPAddr:
		a = u.AddrPort()
	case *net.TCPAddr:
		a = u.AddrPort()
	}
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
}

// begin counts a handshake, or returns false if there are too many. Only the total limit applies to
// an exempt address. verified is false if the address may be spoofed.
func (h *handshakes) begin(addr net.Addr, verified bool, exempt func(netip.AddrPort) bool) bool {
	from, socket := origin(addr), addrPort(addr)
	h.mu.Lock()
	defer h.mu.Unlock()
	if at, ok := h.refused[socket]; ok && time.Since(at) < handshakeIdle && !exempt(socket) {
		return false
	}
	withinShare := h.from[from] < handshakesFrom || verified && h.all < handshakesShared
	if h.all >= handshakesMax || !withinShare && !exempt(socket) {
		h.refuse(socket)
		return false
	}
	if h.from == nil {
		h.from = make(map[netip.Prefix]int)
	}
	h.all++
	h.from[from]++
	return true
}

// refuse remembers a refusal, unless it is a tunnel's. h.mu is held.
func (h *handshakes) refuse(socket netip.AddrPort) {
	if h.refused == nil || len(h.refused) >= maxRefusals {
		h.refused = make(map[netip.AddrPort]time.Time)
	}
	if socket.IsValid() {
		h.refused[socket] = time.Now()
	}
}

func (h *handshakes) count() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.all
}

func (h *handshakes) end(addr net.Addr) {
	from := origin(addr)
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.refused, addrPort(addr)) // other clients share this socket
	h.all--
	if h.from[from]--; h.from[from] == 0 {
		delete(h.from, from)
	}
}

// needsRetry reports whether a client must first validate its address with a QUIC Retry. That keeps
// spoofed packets from using up the real owner's limit.
func (h *handshakes) needsRetry(addr net.Addr) bool {
	from := origin(addr)
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.all > handshakesRetry || h.from[from] >= handshakesFromRetry
}

// few reports whether the node and an address are both far below their limits. Tunnels have no
// address.
func (h *handshakes) few(addr net.Addr) bool {
	from := origin(addr)
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.all < handshakesRetry/2 && (!from.IsValid() || h.from[from] < handshakesFromRetry/2)
}

// isPeer reports whether addr is a member's address. A node has one socket, so the port
// distinguishes it from clients on the same host.
func (m *Mesh) isPeer(addr netip.AddrPort) bool {
	if !addr.IsValid() { // a tunnel address, which would match any unresolved member
		return false
	}
	for _, p := range m.View().Members {
		if m.resolver.cached(p.Addr) == addr {
			return true
		}
	}
	return false
}

// attempt is the state of one handshake. A dial uses only process.
type attempt struct {
	remote  net.Addr
	node    bool    // the peer requested a node-to-node protocol
	ended   bool    // endHandshake has run
	process process // of the peer, if it is a node
}

type attemptKey struct{}

// beginHandshake counts a handshake, and arranges that its failure is noticed:
// quic-go itself reports only those that succeed.
func (m *Mesh) beginHandshake(ctx context.Context, info *quic.ClientInfo) (context.Context, error) {
	if !m.handshakes.begin(info.RemoteAddr, info.AddrVerified, m.isPeer) {
		m.meter.limit.Add(1)
		return nil, errBusy
	}
	_, tunnelled := info.RemoteAddr.(nodeAddr) // only nodes use tunnels
	a := &attempt{remote: info.RemoteAddr, node: tunnelled}
	context.AfterFunc(ctx, func() { m.endHandshake(a, context.Cause(ctx)) })
	return context.WithValue(ctx, attemptKey{}, a), nil
}

// endHandshake is called when a handshake was accepted (err = nil) and when its
// connection has ended.
func (m *Mesh) endHandshake(a *attempt, err error) {
	m.mu.Lock()
	first := !a.ended
	a.ended = true
	node := a.node
	m.mu.Unlock()
	if !first {
		return
	}
	m.handshakes.end(a.remote)
	var transport *quic.TransportError
	if errors.As(err, &transport) && !transport.Remote && transport.ErrorCode == quic.ConnectionRefused {
		m.meter.queue.Add(1)
	}
	if err := wrapRejection(err); node && isRejection(err) {
		m.reportRejection(a.remote, err)
	}
}

// patient gives handshakes the time that a site's slow line needs, while few are in progress.
func (m *Mesh) patient(config *quic.Config) *quic.Config {
	quick, slow := config.Clone(), config.Clone()
	slow.HandshakeIdleTimeout = uplinkConfig().HandshakeIdleTimeout
	config.GetConfigForClient = func(info *quic.ClientInfo) (*quic.Config, error) {
		if m.handshakes.few(info.RemoteAddr) {
			return slow, nil
		}
		return quick, nil
	}
	return config
}
