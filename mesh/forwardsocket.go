package mesh

import (
	"net"
	"net/netip"

	"golang.org/x/net/ipv4"
)

// forwarding is a socket whose reads and writes pass through a forwarder.
type forwarding struct {
	net.PacketConn
	f *forwarder
}

// socket returns the socket of the node for QUIC.
func (f *forwarder) socket() net.PacketConn {
	s := f.m.cfg.Conn
	f.writeClient = func(p []byte, to netip.AddrPort) { _, _ = s.WriteTo(p, net.UDPAddrFromAddrPort(to)) }
	f.writeNode, f.diverter = f.writeClient, newDiverter(f.m.cfg)
	if udp, ok := s.(*net.UDPConn); ok {
		return &forwardingUDP{UDPConn: udp, batches: newRawReader(udp), writer: newPacketWriter(udp), f: f}
	}
	return &forwarding{s, f}
}

// open opens a separate socket for forwarded packets, which end closes. QUIC disables fragmentation
// on the main socket, and a full-size client packet exceeds the MTU once it is wrapped.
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
	f.writeNode = func(p []byte, to netip.AddrPort) { _, _ = s.WriteToUDPAddrPort(p, to) }
	return s.Close
}

// ReadFrom implements net.PacketConn.
func (s *forwarding) ReadFrom(p []byte) (int, net.Addr, error) { return s.f.read(s.PacketConn, p) }

// WriteTo implements net.PacketConn.
func (s *forwarding) WriteTo(p []byte, to net.Addr) (int, error) {
	if s.f.outbound(p, addrPort(to)) {
		return len(p), nil
	}
	return s.PacketConn.WriteTo(p, to)
}

// SetReadBuffer and SetWriteBuffer do nothing; quic-go expects them to exist.
func (*forwarding) SetReadBuffer(int) error  { return nil }
func (*forwarding) SetWriteBuffer(int) error { return nil }

func (f *forwarder) read(s net.PacketConn, p []byte) (int, net.Addr, error) {
	for {
		n, from, err := s.ReadFrom(p)
		if err != nil {
			return n, from, err
		}
		was := addrPort(from)
		if f.diverter.takes(p[:n], nil, was) {
			continue
		}
		n, now := f.inbound(p[:n], was)
		if now != was {
			from = net.UDPAddrFromAddrPort(now)
		}
		if n > 0 {
			return n, from, nil
		}
	}
}

// forwardingUDP is like forwarding for a real UDP socket, and preserves quic-go's batched I/O.
type forwardingUDP struct {
	*net.UDPConn
	batches batchReader
	writer  *packetWriter
	f       *forwarder
}

type batchReader interface {
	ReadBatch(all []ipv4.Message, flags int) (int, error)
}

// ReadBatch is quic-go's read path, except on Windows.
func (s *forwardingUDP) ReadBatch(all []ipv4.Message, flags int) (int, error) {
	for {
		n, err := s.batches.ReadBatch(all, flags)
		if err != nil {
			return n, err
		}
		kept := 0
		for i := range all[:n] {
			if s.inbound(&all[i]) {
				move(&all[kept], &all[i])
				kept++
			}
		}
		if kept > 0 || n == 0 {
			return kept, nil
		}
	}
}

// inbound passes m to the forwarder, and reports whether the packet is for this node.
func (s *forwardingUDP) inbound(m *ipv4.Message) bool {
	was := addrPort(m.Addr)
	if s.f.diverter.takes(m.Buffers[0][:m.N], m.OOB[:m.NN], was) {
		return false
	}
	n, from := s.f.inbound(m.Buffers[0][:m.N], was)
	if from != was {
		m.Addr = net.UDPAddrFromAddrPort(from)
	}
	m.N = n
	return n > 0
}

// move copies a message instead of swapping it, because quic-go tracks buffers by index.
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
	if s.f.outbound(p, addrPort(to)) {
		return len(p), nil
	}
	return s.UDPConn.WriteTo(p, to)
}

// WriteMsgUDP is quic-go's write path. p holds one packet, or several of equal size.
func (s *forwardingUDP) WriteMsgUDP(p, oob []byte, to *net.UDPAddr) (int, int, error) {
	client := addrPort(to)
	if !s.f.paths.nonEmpty.Load() {
		return s.writer.write(p, oob, client)
	}
	size := segment(oob)
	for rest := p; len(rest) > 0; {
		n := len(rest)
		if size > 0 {
			n = min(n, size)
		}
		if !s.f.outbound(rest[:n], client) {
			sent, _, err := s.writer.write(rest, oob, client)
			return len(p) - len(rest) + sent, len(oob), err
		}
		rest = rest[n:]
	}
	return len(p), len(oob), nil
}
