package turnrelay

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
)

// maxEndpointPackets limits what waits for an Endpoint's reader. Further packets are dropped.
const maxEndpointPackets = 256

// ErrFull is the error of Listen when the node, the app or the user has too many allocations.
var ErrFull = errors.New("the call relay has too many allocations")

// Endpoint is an allocation of the node itself. It is a net.PacketConn without deadlines.
type Endpoint struct {
	memoryConn
	client *client
	queue  chan datagram
}

type datagram struct {
	from    netip.AddrPort
	payload []byte
}

// Listen returns an endpoint that exchanges packets with the allocations of the grant's call. It
// counts as one of the user's allocations: for the limits, for usage, and in Relay.Close.
func (r *Relay) Listen(grant Grant) (*Endpoint, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return nil, net.ErrClosed
	}
	e := &Endpoint{queue: make(chan datagram, maxEndpointPackets)}
	c := r.newClient(source{endpoint: e}, nil)
	c.grant, c.permissions = grant, []netip.Addr{r.ip}
	if !c.withinLimits() {
		return nil, ErrFull
	}
	e.client, r.pending[c.from] = c, c
	c.allocate()
	return e, nil
}

func (e *Endpoint) deliver(from netip.AddrPort, payload []byte) bool {
	select {
	case e.queue <- datagram{from, bytes.Clone(payload)}:
		return true
	default:
		return false
	}
}

// ReadFrom waits for a packet, and returns it with the sender's relayed address.
func (e *Endpoint) ReadFrom(p []byte) (int, net.Addr, error) {
	select {
	case d := <-e.queue:
		return copy(p, d.payload), net.UDPAddrFromAddrPort(d.from), nil
	case <-e.client.closed:
		return 0, nil, net.ErrClosed
	}
}

// WriteTo never waits. As with UDP, a packet that reaches nobody is no error.
func (e *Endpoint) WriteTo(p []byte, to net.Addr) (int, error) {
	udp, ok := to.(*net.UDPAddr)
	if !ok {
		return 0, errors.ErrUnsupported
	}
	peer := netip.AddrPortFrom(udp.AddrPort().Addr().Unmap(), udp.AddrPort().Port())
	if !e.client.relay.forward(e.client.from, channel{peer: peer}, p) {
		return 0, net.ErrClosed
	}
	return len(p), nil
}

// LocalAddr returns the relayed address.
func (e *Endpoint) LocalAddr() net.Addr { return net.UDPAddrFromAddrPort(e.client.relayed) }

// Done is closed when the endpoint is, also if the relay closes it.
func (e *Endpoint) Done() <-chan struct{} { return e.client.closed }

// Close releases the allocation.
func (e *Endpoint) Close() error { return allocationConn{client: e.client}.Close() }
