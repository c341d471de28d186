package turnrelay

import (
	"errors"
	"hash/maphash"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/pion/logging"
	"github.com/pion/stun/v4"
	"github.com/pion/turn/v5"
)

// control is pion's socket, address generator and callbacks. pion handles one request at a time
// and receives no media, so every call is about the request that ReadFrom returned last.
type control struct {
	memoryConn
	relay   *Relay
	current request
	budget  replyBudget
}

// startControl starts pion's server, which ends with r.ctx.
func startControl(r *Relay) error {
	s := &control{relay: r, budget: replyBudget{seed: maphash.MakeSeed()}}
	_, err := turn.NewServer(turn.ServerConfig{
		PacketConnConfigs: []turn.PacketConnConfig{{PacketConn: s, RelayAddressGenerator: s, PermissionHandler: s.permit}},
		Realm:             strings.Repeat("-", realmBytes), // WriteTo replaces it
		AuthHandler:       s.key,
		QuotaHandler:      s.withinLimits,
		EventHandler:      turn.EventHandler{OnAuth: s.passwordChecked, OnChannelCreated: s.bindChannel},
		LoggerFactory:     &logging.DefaultLoggerFactory{Writer: io.Discard},
		InboundMTU:        maxPacketBytes + 1,
		// IPv6 clients also get IPv4 addresses, so that any two clients can connect.
		StrictAddressFamily: true,
	})
	return err
}

// ReadFrom returns the next request.
func (s *control) ReadFrom(p []byte) (int, net.Addr, error) {
	r := s.relay
	if c := s.current.client; c != nil {
		r.endPending(c)
	}
	for {
		s.current = request{}
		select {
		case <-r.ctx.Done():
			return 0, nil, net.ErrClosed
		case s.current = <-r.authorized:
		case s.current = <-r.waiting:
		case s.current = <-r.anonymous:
		}
		if c := s.current.client; c != nil && messageType(s.current.packet) != bindingRequest {
			return copy(p, s.current.packet), c.alias, nil
		} else if r.admit(s.current) {
			continue
		}
		return copy(p, s.current.packet), net.UDPAddrFromAddrPort(s.current.from.addr), nil
	}
}

// WriteTo sends the response to the current request.
func (s *control) WriteTo(p []byte, _ net.Addr) (int, error) {
	req := s.current
	if req.client != nil {
		s.relay.endPending(req.client) // after a refusal, the client may ask again at once
	} else if req.from.stream == nil && !s.budget.allow(req.from.addr, len(req.packet), len(p)) {
		return len(p), nil
	}
	if realm := attribute(p, stun.AttrRealm); realm != nil { // only in challenges, which are not signed
		copy(realm, s.relay.realm(req.from.addr))
	}
	req.send(p)
	return len(p), nil
}

// Close implements net.PacketConn.
func (s *control) Close() error {
	s.relay.cancel()
	return nil
}

func (s *control) key(*turn.RequestAttributes) (user string, key []byte, ok bool) {
	c := s.current.client
	if c == nil {
		return "", nil, false
	}
	if c.key == nil {
		s.countRefusal()
	}
	return c.alias.String(), c.key, c.key != nil
}

func (s *control) passwordChecked(_, _ net.Addr, _, _, _, _ string, ok bool) {
	if !ok {
		s.countRefusal()
	}
}

func (s *control) countRefusal() {
	s.relay.mu.Lock()
	defer s.relay.mu.Unlock()
	s.relay.stats.RefusedCredentials++
}

func (s *control) withinLimits(string, string, net.Addr) bool {
	r := s.relay
	r.mu.Lock()
	defer r.mu.Unlock()
	return s.current.client.withinLimits()
}

// permit also accepts the relayed addresses of other nodes, although nothing reaches them: browsers
// try every pair of candidates. Permissions and channels last as long as their allocation.
func (s *control) permit(_ net.Addr, peer net.IP) bool {
	s.relay.mu.Lock()
	defer s.relay.mu.Unlock()
	c := s.current.client
	ip, _ := netip.AddrFromSlice(peer.To4())
	if relayedNetwork.Contains(ip) && len(c.permissions) < maxPeers && !slices.Contains(c.permissions, ip) {
		c.permissions = append(c.permissions, ip)
	}
	return slices.Contains(c.permissions, ip)
}

func (s *control) bindChannel(_, _ net.Addr, _, _, _ string, _, peer net.Addr, number uint16) {
	s.relay.mu.Lock()
	defer s.relay.mu.Unlock()
	c, bound := s.current.client, channel{number, addrPort(peer)}
	c.channels = slices.DeleteFunc(c.channels, func(old channel) bool { return old.number == number || old.peer == bound.peer })
	if c.channels = append(c.channels, bound); len(c.channels) > maxPeers {
		c.remove()
	}
}

// Validate implements turn.RelayAddressGenerator.
func (*control) Validate() error { return nil }

// AllocatePacketConn gives the current client its relayed address.
func (s *control) AllocatePacketConn(cfg turn.AllocateListenerConfig) (net.PacketConn, net.Addr, error) {
	if cfg.Network != "udp4" || cfg.UserID == "" { // pion names no user while it looks for an even port
		return nil, nil, errors.ErrUnsupported
	}
	s.relay.mu.Lock()
	defer s.relay.mu.Unlock()
	c := s.current.client
	if !c.allocate() {
		return nil, nil, net.ErrClosed
	}
	return allocationConn{client: c}, net.UDPAddrFromAddrPort(c.relayed), nil
}

// AllocateListener refuses TCP allocations (RFC 6062).
func (*control) AllocateListener(turn.AllocateListenerConfig) (net.Listener, net.Addr, error) {
	return nil, nil, errors.ErrUnsupported
}

// AllocateConn refuses connections to peers (RFC 6062).
func (*control) AllocateConn(turn.AllocateConnConfig) (net.Conn, error) {
	return nil, errors.ErrUnsupported
}

// allocationConn ties the lifetime of pion's allocation to that of a client. It carries no packets.
type allocationConn struct {
	memoryConn
	client *client
}

// ReadFrom fails when the relay closes the allocation, which makes pion delete it.
func (a allocationConn) ReadFrom([]byte) (int, net.Addr, error) {
	<-a.client.closed
	return 0, nil, net.ErrClosed
}

// WriteTo implements net.PacketConn.
func (allocationConn) WriteTo([]byte, net.Addr) (int, error) { return 0, errors.ErrUnsupported }

// Close is called when the allocation expires or its client releases it.
func (a allocationConn) Close() error {
	a.client.relay.mu.Lock()
	defer a.client.relay.mu.Unlock()
	a.client.remove()
	return nil
}

// memoryConn has the methods of net.PacketConn that mean nothing without a socket.
type memoryConn struct{}

func (memoryConn) LocalAddr() net.Addr              { return &net.UDPAddr{} }
func (memoryConn) SetDeadline(time.Time) error      { return errors.ErrUnsupported }
func (memoryConn) SetReadDeadline(time.Time) error  { return errors.ErrUnsupported }
func (memoryConn) SetWriteDeadline(time.Time) error { return errors.ErrUnsupported }

func addrPort(addr net.Addr) netip.AddrPort {
	parsed, _ := netip.ParseAddrPort(addr.String())
	return parsed
}
