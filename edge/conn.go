package edge

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/internal/sendq"
	"github.com/starling-im/starling/wire"
)

// A clientConn is a client's connection, independent of its transport.
type clientConn struct {
	transport transport
	remote    net.Addr
	// migrated returns the current remote address. It is nil if that cannot change.
	migrated func() net.Addr
	// commands returns the stream that carries the client's requests.
	commands func(context.Context) (Commands, error)
	// events becomes Client.Events.
	events func(context.Context) (Stream, error)
	// datagram becomes Client.Datagram.
	datagram func([]byte) error
	// gone is closed when the connection ends. It is nil if a close cannot overtake written data.
	gone <-chan struct{}
	// origin is the browser's Origin header, or "".
	origin string
	// slot is set if the connection is already counted.
	slot *connSlot
	// signedIn, if not nil, is set once a user other than a guest has authenticated.
	signedIn *atomic.Bool
}

// remoteIP returns Client.Remote.
func (l clientConn) remoteIP() func() netip.Addr {
	first, migrated := l.remote, l.migrated // so that the closure does not retain l
	return func() netip.Addr {
		remote := first
		if migrated != nil {
			remote = migrated()
		}
		if ip, ok := remote.(interface{ AddrPort() netip.AddrPort }); ok {
			return ip.AddrPort().Addr()
		}
		return netip.Addr{}
	}
}

// newQUICConn returns the clientConn for a QUIC connection.
func newQUICConn(conn *quic.Conn) clientConn {
	var datagram func([]byte) error
	if conn.ConnectionState().SupportsDatagrams.Remote {
		datagram = conn.SendDatagram
	}
	return clientConn{
		transport: overQUIC, datagram: datagram,
		remote: conn.RemoteAddr(), migrated: conn.RemoteAddr,
		commands: func(ctx context.Context) (Commands, error) {
			s, err := conn.AcceptStream(ctx)
			return &sendq.StallDuplex{Duplex: s}, err
		},
		events: func(ctx context.Context) (Stream, error) {
			s, err := conn.OpenUniStreamSync(ctx)
			return &quicEvents{SendStream: s}, err
		},
		gone: conn.Context().Done(),
	}
}

// refuse sends err to the client, best effort. It then waits briefly, because an immediate close
// could overtake the error.
func (d *Door) refuse(l clientConn, commands Commands, id uint64, err error) {
	var e *wire.Error
	if !errors.As(err, &e) {
		return
	}
	d.stats.refused.count(e.Code)
	_ = commands.SetWriteDeadline(time.Now().Add(closeTimeout))
	if _, err := commands.Write(wire.AppendMessage(nil, &wire.Frame{Id: id, Body: &wire.Frame_Error{Error: e}})); err != nil {
		return
	}
	_ = commands.Close()
	linger(l.gone)
}

// linger waits up to closeTimeout for the client to disconnect.
func linger(gone <-chan struct{}) {
	if gone == nil {
		return
	}
	t := time.NewTimer(closeTimeout)
	defer t.Stop()
	select {
	case <-gone:
	case <-t.C:
	}
}

// closeTimeout is how long a client has to receive its final error.
const closeTimeout = 200 * time.Millisecond

// quicEvents is a QUIC event stream with a non-blocking Send.
type quicEvents struct {
	*quic.SendStream
	queued int // bytes that were queued since a write last waited for the peer
	stall  sendq.StallTimer

	mu      sync.Mutex
	aborted bool // the session is over
}

// SetWriteDeadline sets the deadline for writes, including one in progress. A deadline in the past
// also fails all later blocking writes.
func (s *quicEvents) SetWriteDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.aborted = s.aborted || !t.IsZero() && t.Before(time.Now())
	return s.stall.SetDeadline(s.SendStream, t)
}

// Write implements io.Writer.
func (s *quicEvents) Write(p []byte) (int, error) { return s.stall.Write(s.SendStream, p) }

// renewDeadline gives the next write wire.WriteStall, unless the stream was aborted.
func (s *quicEvents) renewDeadline() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.aborted {
		return nil
	}
	return s.stall.SetDeadline(s.SendStream, time.Now().Add(wire.WriteStall))
}

const (
	// maxQueuedBytes limits the data queued without blocking. quic-go itself would buffer the
	// client's whole flow control window, which a hostile client can make huge.
	maxQueuedBytes = 8 << 10
	// maxQueuedWrite is the size of quic-go's pooled STREAM frames. TryWriteAll allocates for a
	// larger write, and again for the remainder after each packet: 45 KB for a write of 10 KB.
	// A blocking Write copies straight into pooled frames.
	maxQueuedWrite = 1452
)

// Send implements the Sender of package relay.
func (s *quicEvents) Send(buf []byte, sent func(error)) (done bool, err error) {
	p := buf[wire.Headroom:]
	if len(p) <= maxQueuedWrite && s.queued+len(p) <= maxQueuedBytes {
		err := s.TryWriteAll(p)
		if !errors.Is(err, quic.ErrWouldBlock) {
			s.queued += len(p)
			return true, err
		}
	}
	s.queued = 0
	held := copyToPooled(p)
	go func() {
		err := s.renewDeadline()
		if err == nil {
			_, err = s.Write(*held)
		}
		releasePooled(held)
		sent(err)
	}()
	return false, nil
}
