package sites_test

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"

	"github.com/starling-im/starling/internal/testkit/simcluster"
)

const (
	udpOverIPv4Bytes = 28
	// A TCP segment with timestamps is counted with an acknowledgment of its own.
	tcpOverIPv4Bytes, tcpSegmentBytes = 2 * 52, 1448
)

// meterUplink counts the bytes of IPv4 packets on the uplink of a site with one node, in both
// directions. Call it before the node starts.
func meterUplink(w *simcluster.World, site string, blockUDP bool) *atomic.Int64 {
	total := new(atomic.Int64)
	w.Before = func(s *simcluster.NodeSetup) {
		if s.Config.Region != site {
			return
		}
		host := w.Host(s.ID())
		s.Env.Conn = uplinkPackets{s.Env.Conn, simcluster.SubnetOf(netip.MustParseAddr(host)), blockUDP, total}
		s.Env.DialTCP = func(ctx context.Context, addr string) (net.Conn, error) {
			c, err := w.Net.Dial(ctx, host, addr)
			if err != nil {
				return nil, err
			}
			return uplinkSegments{c, total}, nil
		}
	}
	return total
}

type uplinkPackets struct {
	net.PacketConn
	subnet  int
	blocked bool
	total   *atomic.Int64
}

func (c uplinkPackets) passes(size int, other net.Addr) bool {
	if simcluster.SubnetOf(netip.MustParseAddrPort(other.String()).Addr()) == c.subnet {
		return true
	}
	c.total.Add(int64(size + udpOverIPv4Bytes))
	return !c.blocked
}

func (c uplinkPackets) WriteTo(p []byte, to net.Addr) (int, error) {
	if !c.passes(len(p), to) {
		return len(p), nil
	}
	return c.PacketConn.WriteTo(p, to)
}

func (c uplinkPackets) ReadFrom(p []byte) (int, net.Addr, error) {
	for {
		if n, from, err := c.PacketConn.ReadFrom(p); err != nil || c.passes(n, from) {
			return n, from, err
		}
	}
}

func (uplinkPackets) SetReadBuffer(int) error  { return nil }
func (uplinkPackets) SetWriteBuffer(int) error { return nil }

type uplinkSegments struct {
	net.Conn
	total *atomic.Int64
}

func (c uplinkSegments) count(n int, err error) (int, error) {
	c.total.Add(int64(n + (n+tcpSegmentBytes-1)/tcpSegmentBytes*tcpOverIPv4Bytes))
	return n, err
}

func (c uplinkSegments) Read(p []byte) (int, error)  { return c.count(c.Conn.Read(p)) }
func (c uplinkSegments) Write(p []byte) (int, error) { return c.count(c.Conn.Write(p)) }
