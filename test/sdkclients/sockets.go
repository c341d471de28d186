package main

import (
	"context"
	"crypto/tls"
	"net"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/client"
)

const (
	// Above maxOwnSockets clients, every clientsPerSocket of them share a UDP socket, to stay within
	// the limit on open files.
	maxOwnSockets    = 16_000
	clientsPerSocket = 32
)

// sockets gives clients different loopback addresses, because a node limits each address.
type sockets struct {
	addresses int
	shared    []*quic.Transport // nil if each connection has its own socket
}

func newSockets(s spec) *sockets {
	all := &sockets{addresses: s.Addresses}
	if s.Transport != client.QUIC || s.Clients <= maxOwnSockets {
		return all
	}
	for i := range s.Clients/clientsPerSocket + 1 {
		udp, err := net.ListenUDP("udp4", &net.UDPAddr{IP: all.address(i)})
		exitOn(err)
		all.shared = append(all.shared, &quic.Transport{Conn: udp})
	}
	return all
}

func (s *sockets) address(i int) net.IP {
	n := i % s.addresses
	return net.IPv4(127, byte(1+n>>16), byte(n>>8), byte(n))
}

// configure makes the ith client dial from its address, and call dialed at each attempt.
func (s *sockets) configure(cfg *client.Config, i int, dialed func()) {
	cfg.DialTCP = func(ctx context.Context, addr string) (net.Conn, error) {
		dialed()
		return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: s.address(i)}}).DialContext(ctx, "tcp", addr)
	}
	cfg.Dial = func(ctx context.Context, addr string, t *tls.Config, q *quic.Config) (*quic.Conn, error) {
		dialed()
		to, err := net.ResolveUDPAddr("udp4", addr)
		if err != nil {
			return nil, err
		}
		if s.shared != nil {
			return s.shared[i%len(s.shared)].Dial(ctx, to, t, q)
		}
		return dialConnected(ctx, &net.UDPAddr{IP: s.address(i)}, to, t, q)
	}
}

// dialConnected uses a connected socket, as the SDK does, so that the kernel reports a closed port.
func dialConnected(ctx context.Context, from, to *net.UDPAddr, t *tls.Config, q *quic.Config) (*quic.Conn, error) {
	udp, err := net.DialUDP("udp4", from, to)
	if err != nil {
		return nil, err
	}
	transport := &quic.Transport{Conn: connected{udp}}
	release := func() { _, _ = transport.Close(), udp.Close() }
	conn, err := transport.Dial(ctx, to, t, q)
	if err != nil {
		release()
		return nil, err
	}
	context.AfterFunc(conn.Context(), release)
	return conn, nil
}

// connected is a net.PacketConn with one peer.
type connected struct{ net.Conn }

func (c connected) ReadFrom(p []byte) (int, net.Addr, error) {
	n, err := c.Read(p)
	return n, c.RemoteAddr(), err
}

func (c connected) WriteTo(p []byte, _ net.Addr) (int, error) { return c.Write(p) }

// SetReadBuffer and SetWriteBuffer keep the system's sizes, and keep quic-go from logging a warning.
func (connected) SetReadBuffer(int) error  { return nil }
func (connected) SetWriteBuffer(int) error { return nil }
