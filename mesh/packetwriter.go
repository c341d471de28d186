package mesh

import (
	"net"
	"net/netip"
)

// packetWriter sends the packets of all QUIC connections of a socket. It is safe for concurrent use.
//
// It must not allocate. quic-go calls it from one goroutine per connection, and each goroutine that
// allocates during a garbage collection has to scan 64 KiB of heap first. Thousands of them
// saturate the node until the collection ends: see docs/adr/0035-quic-delivery.md.
type packetWriter struct {
	conn *net.UDPConn
	fast fastPath
}

func newPacketWriter(conn *net.UDPConn) *packetWriter {
	w := &packetWriter{conn: conn}
	w.fast.init(conn)
	return w
}

// write is WriteMsgUDPAddrPort, but it may ignore the socket's write deadline. What the fast path
// does not send goes to package net, which waits for buffer space and returns the errors that
// quic-go looks for.
func (w *packetWriter) write(p, oob []byte, to netip.AddrPort) (n, oobn int, err error) {
	if w.fast.trySend(p, oob, to) {
		return len(p), len(oob), nil
	}
	return w.conn.WriteMsgUDPAddrPort(p, oob, to)
}

// offer reports whether it sent p. Where the fast path applies, it does not wait for buffer space.
func (w *packetWriter) offer(p, oob []byte, to netip.AddrPort) bool {
	if hasFastPath && to.Addr().Zone() == "" {
		return w.fast.trySend(p, oob, to)
	}
	_, _, err := w.conn.WriteMsgUDPAddrPort(p, oob, to)
	return err == nil
}
