package mesh

import (
	"net"
	"net/netip"

	"golang.org/x/net/ipv4"
)

// forwarding is a socket without what is for other nodes.
type forwarding struct {
	net.PacketConn
	f *forwarder
}

// socket returns the socket of the node for QUIC.
func (f *forwarder) socket() net.PacketConn {
	s := f.m.cfg.Conn
	f.raw = func(p []byte, to netip.AddrPort) { _, _ = s.WriteTo(p, net.UDPAddrFromAddrPort(to)) }
	f.aside = f.raw
	if udp, ok := s.(*net.UDPConn); ok {
		return &forwardingUDP{UDPConn: udp, batches: ipv4.NewPacketConn(udp), writer: newPacketWriter(udp), f: f}
	}
	return &forwarding{s, f}
}

// open has what is passed on leave by a socket of its own, until end is called: QUIC has the system
// fragment nothing on its socket, and the packet of a client that fills a path does not fit into
// another one.
func (f *forwarder) open() (end func() error) {
	udp, ok := f.m.cfg.Conn.(*net.UDPConn)
	if !ok {
		return func() error { return nil }
	}
	from := *udp.LocalAddr().(*net.UDPAddr)
	from.Port = 0
	s, err := net.ListenUDP("udp", &from)
	if err != nil {
		return func() error { return nil }
	}
	f.aside = func(p []byte, to netip.AddrPort) { _, _ = s.WriteToUDPAddrPort(p, to) }
	return s.Close
}

// ReadFrom implements net.PacketConn.
func (s *forwarding) ReadFrom(p []byte) (int, net.Addr, error) { return s.f.read(s.PacketConn, p) }

// WriteTo implements net.PacketConn.
func (s *forwarding) WriteTo(p []byte, to net.Addr) (int, error) {
	if s.f.give(p, addrPort(to)) {
		return len(p), nil
	}
	return s.PacketConn.WriteTo(p, to)
}

// SetReadBuffer and SetWriteBuffer are what quic-go would like to do.
func (*forwarding) SetReadBuffer(int) error  { return nil }
func (*forwarding) SetWriteBuffer(int) error { return nil }

func (f *forwarder) read(s net.PacketConn, p []byte) (int, net.Addr, error) {
	for {
		n, from, err := s.ReadFrom(p)
		if err != nil {
			return n, from, err
		}
		was := addrPort(from)
		n, now := f.take(p[:n], was)
		if now != was {
			from = net.UDPAddrFromAddrPort(now)
		}
		if n > 0 {
			return n, from, nil
		}
	}
}

// forwardingUDP keeps what quic-go does on a socket of the system: many packets by one call.
type forwardingUDP struct {
	*net.UDPConn
	batches *ipv4.PacketConn
	writer  *packetWriter
	f       *forwarder
}

// ReadBatch is what quic-go reads by, except on Windows.
func (s *forwardingUDP) ReadBatch(all []ipv4.Message, flags int) (int, error) {
	for {
		n, err := s.batches.ReadBatch(all, flags)
		if err != nil {
			return n, err
		}
		kept := 0
		for i := range all[:n] {
			if s.take(&all[i]) {
				move(&all[kept], &all[i])
				kept++
			}
		}
		if kept > 0 || n == 0 {
			return kept, nil
		}
	}
}

// take is that of forwarder, and reports whether the packet is for this node.
func (s *forwardingUDP) take(m *ipv4.Message) bool {
	was := addrPort(m.Addr)
	n, from := s.f.take(m.Buffers[0][:m.N], was)
	if from != was {
		m.Addr = net.UDPAddrFromAddrPort(from)
	}
	m.N = n
	return n > 0
}

// move copies a message: quic-go knows each buffer by its place.
func move(to, from *ipv4.Message) {
	if to != from {
		copy(to.Buffers[0], from.Buffers[0][:from.N])
		copy(to.OOB, from.OOB[:from.NN])
		to.N, to.NN, to.Flags, to.Addr = from.N, from.NN, from.Flags, from.Addr
	}
}

// ReadFrom implements net.PacketConn.
func (s *forwardingUDP) ReadFrom(p []byte) (int, net.Addr, error) { return s.f.read(s.UDPConn, p) }

// WriteTo implements net.PacketConn.
func (s *forwardingUDP) WriteTo(p []byte, to net.Addr) (int, error) {
	if s.f.give(p, addrPort(to)) {
		return len(p), nil
	}
	return s.UDPConn.WriteTo(p, to)
}

// WriteMsgUDP is what quic-go writes by: one packet, or many of one size.
func (s *forwardingUDP) WriteMsgUDP(p, oob []byte, to *net.UDPAddr) (int, int, error) {
	client := addrPort(to)
	if !s.f.ways.some.Load() {
		return s.writer.write(p, oob, client)
	}
	size := segment(oob)
	for rest := p; len(rest) > 0; {
		n := len(rest)
		if size > 0 {
			n = min(n, size)
		}
		if !s.f.give(rest[:n], client) {
			sent, _, err := s.writer.write(rest, oob, client)
			return len(p) - len(rest) + sent, len(oob), err
		}
		rest = rest[n:]
	}
	return len(p), len(oob), nil
}
