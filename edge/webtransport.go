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
	"github.com/starling-im/starling/wire"
)

// The bounds of a connection over HTTP/3.
const (
	webHeader = 16 << 10         // bytes of the headers of a request
	webWithin = 10 * time.Second // for a request, and for its answer
	webIdle   = time.Minute      // without a request or a session
)

// webTransportSettings makes the server send its initial flow control limits, without
// which Safari refuses the session. They never apply, because QUIC's own limits are lower.
var webTransportSettings = webtransport.Config{MaxIncomingStreams: 1 << 60, MaxIncomingUniStreams: 1 << 60, MaxIncomingData: 1 << 60}

// web is a connection over HTTP/3. It takes one place, be it for requests or for the one
// session over WebTransport that may come over it.
type web struct {
	conn    *quic.Conn
	server  *webtransport.Server
	place   *place
	taken   atomic.Bool // the session gives the place back
	serving sync.WaitGroup
}

type webKey struct{}

// serveWeb serves a connection with ALPN h3 until it ends.
func (d *Door) serveWeb(ctx context.Context, conn *quic.Conn) {
	p, err := d.enter(conn.RemoteAddr(), overWebTransport, func(error) {})
	if err != nil {
		d.warnLimit(conn.RemoteAddr(), err)
		d.stats.refused.count(wire.AsError(err).Code)
		_ = conn.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeExcessiveLoad), err.Error())
		return
	}
	w := &web{conn: conn, place: p}
	w.server = &webtransport.Server{
		H3: &http3.Server{
			Handler: timed(d.cfg.HTTP), MaxHeaderBytes: webHeader, IdleTimeout: webIdle, Logger: d.cfg.Log,
			ConnContext: func(ctx context.Context, _ *quic.Conn) context.Context {
				return connlimit.OnAuthenticated(context.WithValue(ctx, webKey{}, w), p.authenticate)
			},
		},
		Config:      &webTransportSettings,
		CheckOrigin: func(*http.Request) bool { return true }, // apps say which: see letIn
	}
	stop := context.AfterFunc(ctx, func() {
		if w.taken.CompareAndSwap(false, true) {
			w.close()
			p.leave()
		}
	})
	defer stop()
	_ = w.server.ServeQUICConn(conn)
	w.close() // it has ended, or it does not speak HTTP/3
	w.serving.Wait()
	if w.taken.CompareAndSwap(false, true) {
		p.leave()
	}
}

func (w *web) close() {
	_ = w.conn.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeNoError), "")
}

// timed bounds the time of requests and answers, which http3 does not.
func timed(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect {
			c := http.NewResponseController(w)
			_ = c.SetReadDeadline(time.Now().Add(webWithin))
			_ = c.SetWriteDeadline(time.Now().Add(webWithin))
		}
		next.ServeHTTP(w, r)
	})
}

// WebTransport returns the handler that makes requests of HTTP/3 clients' sessions, which are
// served until they or ctx end.
func (d *Door) WebTransport(ctx context.Context) http.Handler {
	return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		w, ok := r.Context().Value(webKey{}).(*web)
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
			w.place.leave()
			return
		}
		origin := strings.Clone(r.Header.Get("Origin"))
		w.serving.Go(func() {
			d.serve(ctx, w.line(s, origin), w.serving.Go, func(err error) { d.closeWeb(ctx, w, s, err) })
		})
	})
}

// line is a line over a session.
func (w *web) line(s *webtransport.Session, origin string) line {
	return line{
		transport: overWebTransport, remote: w.conn.RemoteAddr(), origin: origin, place: w.place, datagram: s.SendDatagram,
		commands: func(ctx context.Context) (Commands, error) { return s.AcceptStream(ctx) },
		events:   func(ctx context.Context) (Stream, error) { return s.OpenUniStreamSync(ctx) },
		gone:     s.Context().Done(),
	}
}

// closeWeb ends a session with the code that a connection over QUIC has, and its connection.
func (d *Door) closeWeb(ctx context.Context, w *web, s *webtransport.Session, err error) {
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
	linger(w.conn.Context().Done()) // a close right away would overtake the words
	w.close()
}
