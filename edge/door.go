package edge

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"golang.org/x/time/rate"

	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/tasks/procs"
	"github.com/starling-im/starling/wire"
)

// Identity is a client's app, user and permissions, as established by its token.
type Identity = grant.Subject

// A Client is an authenticated client connection, as passed to Config.Serve.
type Client struct {
	Identity
	// Device is the device name that the client gave. Session is the session ID, which stays the
	// same when the client resumes on a new connection. Resumed is true for such a connection.
	Device, Session string
	Resumed         bool
	Nearest         bool         // Hello.nearest
	Until           time.Time    // when its token expires
	Frames          *wire.Reader // the client's frames after Hello
	Commands        Commands     // carries the replies; Frames reads from the same stream
	// Events opens a separate stream for events. If it is nil, events are written to Commands.
	Events func(context.Context) (Stream, error)
	// Datagram sends a frame unreliably, and may block until the connection closes. It is nil if
	// the client does not support datagrams.
	Datagram func([]byte) error
	// Refresh verifies a replacement token, which must have the same user and role but may grant
	// other permissions. It returns the new identity, the new expiry and a resume token.
	Refresh func(token string) (id Identity, until time.Time, resume string, err error)
	// Failover is nil unless the session has come from another region.
	Failover *Failover
	// Remote returns the client's current IP address, which can change during a QUIC connection.
	Remote func() netip.Addr
}

// A Stream carries frames to a client.
type Stream interface {
	io.Writer
	SetWriteDeadline(time.Time) error
}

// Commands is the bidirectional stream that carries a client's requests and the node's replies.
type Commands interface {
	Stream
	io.Reader
	io.Closer
	SetReadDeadline(time.Time) error
}

// A Door is a node's client listener. It authenticates connections, enforces connection limits, and
// passes each client to Config.Serve. It is safe for concurrent use.
type Door struct {
	cfg Config

	conns    connTable
	watches  watchTable
	limiter  connLimiter
	stats    *stats
	audits   rate.Sometimes // the audit log of rejected tokens
	limited  rate.Sometimes // the warning about a connection limit
	serving  sync.WaitGroup // WebSocket and SSE sessions
	events   sync.Map       // *sse by its id
	texts    wire.Texts
	decoding chan struct{} // semaphore for JSON decoding

	lastIssued  atomic.Int64 // see LastIssued
	issuerLeads sync.Map     // app to *atomic.Int64; see checkUnknownTime
}

// New returns a Door with the given configuration. It opens no socket and starts no goroutine.
func New(cfg Config) *Door {
	all, files := newBudgets(cfg)
	cfg.PerUser = cmp.Or(cfg.PerUser, 16)
	cfg.InFlight = cmp.Or(cfg.InFlight, wire.InFlight)
	cfg.GuestsPerAddress = cmp.Or(cfg.GuestsPerAddress, 256)
	cfg.PerSecond = cmp.Or(cfg.PerSecond, 2000)
	cfg.PerSecondFrom = cmp.Or(cfg.PerSecondFrom, 1000)
	cfg.TokenLife = cmp.Or(cfg.TokenLife, wire.TokenLife)
	if cfg.HTTP == nil {
		cfg.HTTP = http.NotFoundHandler()
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	return &Door{
		cfg: cfg, stats: newStats(), audits: rate.Sometimes{First: 20, Interval: time.Second},
		limited:  rate.Sometimes{Interval: 10 * time.Second},
		decoding: make(chan struct{}, procs.Count()),
		conns: connTable{
			unauthenticated: make(map[netip.Prefix]int), sessions: make(map[session]*connSlot),
			guests: make(map[netip.Prefix]int), callers: make(map[netip.Prefix]int), appGuests: make(map[appAddress]int),
			users: make(map[user]int), apps: make(map[string]int), all: all, files: files,
		},
		limiter: connLimiter{perSecond: cfg.PerSecond, perSecondFrom: cfg.PerSecondFrom, from: make(map[netip.Prefix]*pacer)},
	}
}

// Sessions returns how many connections are open.
func (d *Door) Sessions() int {
	d.conns.mu.Lock()
	defer d.conns.mu.Unlock()
	return d.conns.open
}

// ServeQUIC serves one QUIC connection. With ALPN im/1, it authenticates the client and starts the
// session, which counts in running until it ends. With ALPN h3, it serves HTTP/3
// until the connection ends. The connection is always closed eventually, with a code that tells the
// client whether to reconnect.
func (d *Door) ServeQUIC(ctx context.Context, conn *quic.Conn, running *sync.WaitGroup) {
	if conn.ConnectionState().TLS.NegotiatedProtocol == http3.NextProtoH3 {
		d.serveH3(ctx, conn)
		return
	}
	d.serve(ctx, newQUICConn(conn), running, func(err error) { d.closeQUIC(ctx, conn, err) })
}

func (d *Door) closeQUIC(ctx context.Context, conn *quic.Conn, err error) {
	e := wire.AsError(err)
	var app *quic.ApplicationError
	var idle *quic.IdleTimeoutError
	switch {
	case errors.Is(err, io.EOF), errors.As(err, &app) && app.Remote, errors.As(err, &idle):
		_ = conn.CloseWithError(wire.CloseNormal, "")
		return
	case ctx.Err() != nil:
		e = wire.Errorf(wire.CodeShuttingDown, "the node is shutting down")
	}
	d.cfg.Log.Debug("session ended", "remote", conn.RemoteAddr().String(), "code", e.Code, "reason", e.Message)
	_ = conn.CloseWithError(quic.ApplicationErrorCode(wire.CloseCode(e)), e.Error())
}

// serve authenticates a client, starts its session, and eventually calls end with the result. The
// caller must count in running, and the session does until end has returned.
func (d *Door) serve(ctx context.Context, l clientConn, running *sync.WaitGroup, end func(error)) {
	running.Add(1)
	ended := func(err error) {
		defer running.Done()
		end(err)
	}
	if err := d.admit(ctx, l, ended); err != nil {
		ended(err)
	}
}

// admit performs the Hello and Welcome exchange. If that succeeds, it starts the session, which calls ended.
func (d *Door) admit(ctx context.Context, l clientConn, ended func(error)) (err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	p := l.slot
	if p != nil {
		p.end = cancel
	} else if p, err = d.acquireSlot(l.remote, l.transport, cancel); err != nil {
		cancel(nil)
		d.warnLimit(l.remote, err)
		d.stats.refused.count(wire.AsError(err).Code)
		return err
	}
	defer func() {
		if err != nil {
			p.release()
		}
	}()
	commands, frames, hello, err := d.readHello(ctx, l)
	if err != nil {
		return err
	}
	c, err := d.openSession(p, l, hello.GetHello())
	if err != nil {
		d.refuse(l, commands, hello.Id, err)
		return err
	}
	if err := sendWelcome(commands, d.welcome(hello.Id, c)); err != nil {
		return err
	}
	gone := l.gone // so that the closure does not retain l
	d.cfg.Serve(ctx, Client{
		Identity: c.Identity, Device: c.device, Session: c.session, Resumed: hello.GetHello().Resume != "", Until: d.until(c), Frames: frames, Commands: commands,
		Events: l.events, Datagram: l.datagram, Refresh: d.refresher(p.watch), Failover: c.failover,
		Nearest: hello.GetHello().Nearest, Remote: l.remoteIP(),
	}, func(err error) {
		if wireErr, ok := errors.AsType[*wire.Error](err); ok {
			d.stats.ended.count(wireErr.Code)
			linger(gone) // lets the error reach the client
		}
		p.release()
		ended(err)
	})
	return nil
}

// openSession authenticates a Hello, applies the limits, and binds the session to the slot.
func (d *Door) openSession(p *connSlot, l clientConn, h *wire.Hello) (*caller, error) {
	c, err := d.authenticate(h, network(l.remote))
	if err != nil {
		d.audit(l.remote.String(), h.Token, err)
		return nil, err
	}
	if err := d.TakesPage(c.App, l.origin); err != nil {
		return nil, err
	}
	if !c.Operator {
		if err := d.limiter.allow(network(l.remote), time.Now()); err != nil {
			return nil, err
		}
		if d.cfg.Closed != nil {
			if err := d.cfg.Closed(); err != nil {
				return nil, err
			}
		}
	}
	c.origin = l.origin
	if err := p.watchSession(c); err != nil {
		return nil, err
	}
	if err := p.bindSession(session{c.Identity, c.session}); err != nil {
		if c.Guest {
			d.warnLimit(l.remote, err)
		}
		return nil, err
	}
	if l.signedIn != nil {
		l.signedIn.Store(!c.Guest)
	}
	d.reportProfile(c)
	d.stats.opened.Add(1)
	if h.Resume != "" {
		d.stats.resumed.Add(1)
	}
	return c, nil
}

// TakesPage returns a forbidden error if the app does not allow browser clients from origin. An
// empty origin, as from a client that is not a browser, is always allowed.
func (d *Door) TakesPage(app, origin string) error {
	if origin == "" || d.cfg.Takes == nil || d.cfg.Takes(app, origin) {
		return nil
	}
	return wire.Errorf(wire.CodeForbidden, "app %q does not allow the origin %s; allow it with edge-node apps set --origins", app, origin)
}

// sendWelcome writes the Welcome frame.
func sendWelcome(commands Commands, welcome *wire.Frame) error {
	if err := commands.SetWriteDeadline(time.Now().Add(wire.WriteStall)); err != nil {
		return err
	}
	_, err := commands.Write(wire.AppendMessage(nil, welcome))
	return err
}

var errHelloTimeout = wire.Errorf(wire.CodeOverloaded, "no Hello frame received within %v", wire.AuthenticateWithin)

// readHello opens the command stream and reads the Hello frame, each within
// wire.AuthenticateWithin.
func (d *Door) readHello(ctx context.Context, l clientConn) (Commands, *wire.Reader, *wire.Frame, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, wire.AuthenticateWithin, errHelloTimeout)
	defer cancel()
	commands, err := l.commands(ctx)
	if err != nil {
		return nil, nil, nil, errors.Join(context.Cause(ctx), err)
	}
	if err := commands.SetReadDeadline(time.Now().Add(wire.AuthenticateWithin)); err != nil {
		return nil, nil, nil, err
	}
	frames := wire.NewReader(commands, wire.ClientFrame)
	f, err := frames.Frame()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = errHelloTimeout
	}
	if err != nil {
		d.refuse(l, commands, 0, err)
		return nil, nil, nil, err
	}
	if f.GetHello() == nil {
		err := wire.Errorf(wire.CodeProtocol, "the first frame must be Hello")
		d.refuse(l, commands, f.Id, err)
		return nil, nil, nil, err
	}
	return commands, frames, f, commands.SetReadDeadline(time.Time{})
}

// errStarting returns the retryable error of a node that has not loaded the keys yet.
func errStarting() error {
	return wire.Errorf(wire.CodeOverloaded, "the node is starting").After(100 * time.Millisecond)
}

func (d *Door) welcome(id uint64, c *caller) *wire.Frame {
	return &wire.Frame{Id: id, Body: &wire.Frame_Welcome{Welcome: &wire.Welcome{
		Session: c.session, ResumeToken: d.resumeToken(c), Node: d.cfg.Node, Region: d.cfg.Region, App: c.App, User: c.User,
		ServerTimeMs: d.cfg.Now().UnixMilli(), HeartbeatMs: uint32(wire.IdleTimeout.Milliseconds() / 3),
		Limits: d.Limits(),
	}}}
}

// Limits returns the per-session limits that the Welcome frame announces to clients.
func (d *Door) Limits() *wire.Limits {
	return &wire.Limits{FrameBytes: wire.ClientFrame, ContentBytes: wire.Content, Follows: wire.Follows, InFlight: uint32(d.cfg.InFlight)}
}
