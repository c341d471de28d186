package client

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/internal/retry/addrrace"
	"github.com/starling-im/starling/internal/sendq"
	"github.com/starling-im/starling/wire"
)

// protocol is the ALPN name of the client protocol.
const protocol = "im/1"

// ErrConnectionRefused is the error of Dial with Config.FailFast when nothing listens at any
// address. Over TCP the connection was reset. Over UDP the host answered "port unreachable".
var ErrConnectionRefused = errors.New("client: every address refused the connection")

// A conn is a connection to a node, as far as a session needs it.
type conn struct {
	commands Stream
	events   func(context.Context) (EventStream, error)
	// datagrams waits for the next unreliable frame. It is nil if the transport has none.
	datagrams func(context.Context) ([]byte, error)
	close     func()           // closes the connection and waits for its goroutines
	path      func() pathStats // nil unless the transport is QUIC
	tcp       *tcpConn         // nil unless the transport is WebSocket
}

// tls returns the TLS configuration for a connection to addr.
func (c Config) tls(addr, alpn string) *tls.Config {
	name := c.ServerName
	if name == "" {
		name, _, _ = net.SplitHostPort(addr)
	}
	return &tls.Config{RootCAs: c.RootCAs, ServerName: name, NextProtos: []string{alpn}, MinVersion: tls.VersionTLS13, ClientSessionCache: c.tickets}
}

// connect dials addr with the configured transport. Tests replace it.
func (c Config) connect(ctx context.Context, addr string) (*conn, error) {
	connect, custom := c.connectQUIC, c.Dial != nil
	if c.Transport == WebSocket {
		connect, custom = c.connectWebSocket, c.DialTCP != nil
	}
	if custom { // it may resolve names differently, as a proxy does
		return connect(ctx, addr, addr)
	}
	// Whole handshakes race, because the kernel of a frozen node still accepts TCP connections.
	return addrrace.Dialer[*conn]{
		Lookup:  c.lookup,
		Connect: func(ctx context.Context, resolved string) (*conn, error) { return connect(ctx, addr, resolved) },
		Close:   func(lost *conn) { lost.close() },
	}.Dial(ctx, addr)
}

// dialTCP opens a TCP connection to host:port.
func (c Config) dialTCP(ctx context.Context, addr string) (net.Conn, error) {
	if c.DialTCP != nil {
		return c.DialTCP(ctx, addr)
	}
	return addrrace.TCP(ctx, addr)
}

// packetBytes is the largest QUIC packet that a client sends. quic-go's default does not pass a VPN
// with an MTU of 1,280.
const packetBytes = 1200

// connectQUIC makes a QUIC connection to one resolved address of addr, with the stream of commands opened.
func (c Config) connectQUIC(ctx context.Context, addr, resolved string) (*conn, error) {
	dial := c.Dial
	release := func() {}
	if dial == nil {
		socket, err := openSocket(ctx, resolved)
		if err != nil {
			return nil, err
		}
		t := &quic.Transport{Conn: socket}
		release = func() { _ = t.Close(); _ = socket.Close() }
		dial = func(ctx context.Context, _ string, tc *tls.Config, qc *quic.Config) (*quic.Conn, error) {
			return t.Dial(ctx, socket.RemoteAddr(), tc, qc)
		}
	}
	q, err := dial(ctx, addr, c.tls(addr, protocol), &quic.Config{
		HandshakeIdleTimeout: maxDialTimeout, MaxIdleTimeout: idleTimeout(c.Heartbeat),
		MaxIncomingStreams: -1, MaxIncomingUniStreams: 4, TokenStore: c.addressTokens,
		EnableDatagrams:         true, // for typing indicators and other signals
		InitialPacketSize:       packetBytes,
		DisablePathMTUDiscovery: true, // a path whose MTU shrinks later would drop packets silently
	})
	if err != nil {
		release()
		return nil, err
	}
	closeAll := func() {
		_ = q.CloseWithError(wire.CloseNormal, "")
		release()
	}
	commands, err := q.OpenStreamSync(ctx)
	if err != nil {
		closeAll()
		return nil, err
	}
	events := func(ctx context.Context) (EventStream, error) { return q.AcceptUniStream(ctx) }
	path := func() pathStats {
		s := q.ConnectionStats()
		return pathStats{s.PacketsReceived, s.SmoothedRTT + 4*s.MeanDeviation + maxAckDelay, s.BytesSent + s.BytesReceived}
	}
	return &conn{commands: &sendq.StallDuplex{Duplex: commands}, events: events, datagrams: q.ReceiveDatagram, close: closeAll, path: path}, nil
}

// closedWith returns the code with which the peer closed the connection.
func closedWith(err error) (code uint64, ok bool) {
	var app *quic.ApplicationError
	if errors.As(err, &app) && app.Remote {
		return uint64(app.ErrorCode), true
	}
	var closed *webSocketClosed
	if errors.As(err, &closed) {
		return closed.code, true
	}
	return 0, false
}

// badCertificate reports whether a node's certificate failed verification.
func badCertificate(err error) bool {
	var bad *tls.CertificateVerificationError
	return errors.As(err, &bad)
}

// A socket is a UDP socket that is connected to one node, so that the system
// reports when nobody listens there: a node that was killed is noticed at
// once. It has few methods on purpose: with more, quic-go would ask for
// buffers of a size that most systems refuse, and log that.
type socket struct{ udp *net.UDPConn }

func openSocket(ctx context.Context, addr string) (*socket, error) {
	c, err := new(net.Dialer).DialContext(ctx, "udp", addr)
	if err != nil {
		return nil, err
	}
	return &socket{c.(*net.UDPConn)}, nil
}

func (s *socket) ReadFrom(p []byte) (int, net.Addr, error) {
	n, err := s.udp.Read(p)
	return n, s.udp.RemoteAddr(), err
}

func (s *socket) WriteTo(p []byte, _ net.Addr) (int, error) {
	n, err := s.udp.Write(p)
	if errors.Is(err, syscall.ENOBUFS) {
		return len(p), nil // treat it as packet loss
	}
	return n, err
}

func (s *socket) Close() error                       { return s.udp.Close() }
func (s *socket) LocalAddr() net.Addr                { return s.udp.LocalAddr() }
func (s *socket) RemoteAddr() net.Addr               { return s.udp.RemoteAddr() }
func (s *socket) SetDeadline(t time.Time) error      { return s.udp.SetDeadline(t) }
func (s *socket) SetReadDeadline(t time.Time) error  { return s.udp.SetReadDeadline(t) }
func (s *socket) SetWriteDeadline(t time.Time) error { return s.udp.SetWriteDeadline(t) }

// SetReadBuffer and SetWriteBuffer accept whatever size the system grants.
func (s *socket) SetReadBuffer(n int) error  { _ = s.udp.SetReadBuffer(n); return nil }
func (s *socket) SetWriteBuffer(n int) error { _ = s.udp.SetWriteBuffer(n); return nil }
