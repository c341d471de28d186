package edge

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"github.com/quic-go/webtransport-go"

	"github.com/starling-im/starling/internal/connlimit"
	"github.com/starling-im/starling/internal/sendq"
	"github.com/starling-im/starling/wire"
)

// Limits of an HTTP/3 connection.
const (
	h3MaxHeaderBytes = 16 << 10         // per request
	h3RequestTimeout = 10 * time.Second // for a request and its response
	h3IdleTimeout    = time.Minute      // without a request or a session
)

// webTransportSettings makes the server send its initial flow control limits, without
// which Safari refuses the session. They never apply, because QUIC's own limits are lower.
var webTransportSettings = webtransport.Config{MaxIncomingStreams: 1 << 60, MaxIncomingUniStreams: 1 << 60, MaxIncomingData: 1 << 60}

// An h3Conn is an HTTP/3 connection. It uses one slot for its requests and for at most one
// WebTransport session.
type h3Conn struct {
	conn    *quic.Conn
	server  *webtransport.Server
	slot    *connSlot
	taken   atomic.Bool // set by the owner that will release the slot
	serving sync.WaitGroup
}

type h3ConnKey struct{}

// serveH3 serves a connection with ALPN h3 until it ends.
func (d *Door) serveH3(ctx context.Context, conn *quic.Conn) {
	p, err := d.acquireSlot(conn.RemoteAddr(), overWebTransport, func(error) {})
	if err != nil {
		d.warnLimit(conn.RemoteAddr(), err)
		d.stats.refused.count(wire.AsError(err).Code)
		_ = conn.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeExcessiveLoad), err.Error())
		return
	}
	w := &h3Conn{conn: conn, slot: p}
	w.server = &webtransport.Server{
		H3: &http3.Server{
			Handler: withTimeouts(d.cfg.HTTP), MaxHeaderBytes: h3MaxHeaderBytes, IdleTimeout: h3IdleTimeout, Logger: d.cfg.Log,
			ConnContext: func(ctx context.Context, _ *quic.Conn) context.Context {
				return connlimit.OnAuthenticated(context.WithValue(ctx, h3ConnKey{}, w), p.authenticate)
			},
		},
		Config:      &webTransportSettings,
		CheckOrigin: func(*http.Request) bool { return true }, // openSession checks the origin per app
	}
	stop := context.AfterFunc(ctx, func() {
		if w.taken.CompareAndSwap(false, true) {
			w.close()
			p.release()
		}
	})
	defer stop()
	_ = w.server.ServeQUICConn(conn)
	w.close() // the connection has ended, or is not valid HTTP/3
	w.serving.Wait()
	if w.taken.CompareAndSwap(false, true) {
		p.release()
	}
}

func (w *h3Conn) close() {
	_ = w.conn.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeNoError), "")
}

// withTimeouts adds read and write deadlines to requests, because http3 sets none.
func withTimeouts(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect {
			c := http.NewResponseController(w)
			_ = c.SetReadDeadline(time.Now().Add(h3RequestTimeout))
			_ = c.SetWriteDeadline(time.Now().Add(h3RequestTimeout))
		}
		next.ServeHTTP(w, r)
	})
}

// WebTransport returns the handler that upgrades HTTP/3 requests to WebTransport client sessions,
// which run until they or ctx end. The requests must come through ServeQUIC and Config.HTTP.
func (d *Door) WebTransport(ctx context.Context) http.Handler {
	return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		w, ok := r.Context().Value(h3ConnKey{}).(*h3Conn)
		if !ok || r.Method != http.MethodConnect {
			http.Error(rw, "this endpoint requires WebTransport", http.StatusBadRequest)
			return
		}
		if !w.taken.CompareAndSwap(false, true) {
			http.Error(rw, "only one session is allowed per connection", http.StatusTooManyRequests)
			return
		}
		s, err := w.server.Upgrade(rw, r)
		if err != nil {
			d.cfg.Log.Debug("cannot open a WebTransport session", "remote", r.RemoteAddr, "err", err)
			w.close()
			w.slot.release()
			return
		}
		origin := strings.Clone(r.Header.Get("Origin"))
		w.serving.Go(func() {
			d.serve(ctx, w.clientConn(s, origin), &w.serving, func(err error) { d.closeWebTransport(ctx, w, s, err) })
		})
	})
}

// clientConn returns the clientConn for a WebTransport session.
func (w *h3Conn) clientConn(s *webtransport.Session, origin string) clientConn {
	return clientConn{
		transport: overWebTransport, remote: w.conn.RemoteAddr(), migrated: w.conn.RemoteAddr, origin: origin, slot: w.slot, datagram: s.SendDatagram,
		commands: func(ctx context.Context) (Commands, error) {
			stream, err := s.AcceptStream(ctx)
			return &sendq.StallDuplex{Duplex: stream}, err
		},
		events: func(ctx context.Context) (Stream, error) {
			stream, err := s.OpenUniStreamSync(ctx)
			return &sendq.StallWriter{Writer: stream}, err
		},
		gone: s.Context().Done(),
	}
}

// closeWebTransport ends a session with the code that a QUIC client would get, and closes its
// connection.
func (d *Door) closeWebTransport(ctx context.Context, w *h3Conn, s *webtransport.Session, err error) {
	e := wire.AsError(err)
	code := wire.CloseCode(e)
	var left *webtransport.SessionError
	var lost *quic.IdleTimeoutError
	switch {
	case errors.Is(err, io.EOF), errors.As(err, &left) && left.Remote, errors.As(err, &lost), w.conn.Context().Err() != nil:
		code, e = wire.CloseNormal, nil
	case ctx.Err() != nil:
		code, e = wire.CloseShuttingDown, wire.Errorf(wire.CodeShuttingDown, "the node is shutting down")
	default:
		d.cfg.Log.Debug("session ended", "remote", w.conn.RemoteAddr().String(), "code", e.Code, "reason", e.Message)
	}
	why := ""
	if e != nil {
		why = e.Error()
	}
	_ = s.CloseWithError(webtransport.SessionErrorCode(code), why)
	linger(w.conn.Context().Done()) // an immediate close could overtake the reason
	w.close()
}
