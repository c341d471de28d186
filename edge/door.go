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
	"runtime"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"golang.org/x/time/rate"

	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/wire"
)

// Config says what a door lets in; zero limits get their defaults.
type Config struct {
	Node, Region string
	SystemApp    string // the app whose tokens may carry the operator role
	// Secret is the cluster's, for the tokens by which sessions are resumed on
	// another node; nil = none are given.
	Secret []byte
	// Serve returns what runs a client's session until it ends, and says why it did; it
	// has told the client already.
	Serve func(c Client) (run func(context.Context) error)
	// Key finds the key of a token; ready = false if the node cannot tell yet.
	Key func(kid string) (k Key, ok, ready bool)
	// KeyOf finds a key among those of one app, for clusters where apps share key IDs;
	// nil = Key is enough.
	KeyOf func(app, kid string) (k Key, ok bool)
	// Issuer finds whose tokens have this iss and aud; ready is as with Key. nil = there
	// are no issuers.
	Issuer func(iss string, audience []string) (i Issuer, ok, ready bool)
	// IssuerByClaims replaces Issuer if it is set. claim returns the values of a claim of the token.
	IssuerByClaims func(iss string, claim func(name string) []string) (i Issuer, ok, ready bool)
	// Guests reports whether an app lets in who has no token; ready is as with Key. nil = none does.
	Guests func(app string) (ok, ready bool)
	// Expelled returns when an app has ended the sessions of a user: tokens from before are good for
	// nothing. Zero = it has not; nil itself = no app does.
	Expelled func(app, user string) time.Time
	// Quota says why an app that has so many connections here may have no more, nil if it may; nil
	// itself = no app has a quota.
	Quota func(app string, open int) error
	// Closed says why clients other than operators are sent elsewhere now, nil if they
	// are not; may be nil itself.
	Closed func() error
	// Takes reports whether web pages of an origin may come in as those of an app; nil = all may.
	Takes func(app, origin string) bool
	// HTTP answers requests over HTTP/3; nil = there is nothing to ask for.
	HTTP http.Handler
	// InFlight is the bound of a session's open sends that Welcome tells
	// (default wire.InFlight).
	InFlight int
	// Connections bounds those of the node (default 50,000), of which an app may have
	// three times as many as are free, and PerUser those of one user (default 16; tokens
	// with the act_as grant are exempt).
	Connections, PerUser int
	// Sockets bounds those over TCP, each of which is an open file; 0 = Connections does.
	Sockets int
	// PerAddress bounds the connections of one address (of one /64 in IPv6)
	// that have not said who they are (default 256). Afterwards only the user
	// counts: a whole clinic may share one address.
	PerAddress int
	// GuestsPerAddress limits the guest sessions of one address (default 256).
	GuestsPerAddress int
	// PerSecond bounds how many come in per second, and PerSecondFrom how many of one
	// address, as for PerAddress (default 2,000 and 1,000); the others are told when to
	// come again. Operators come in always.
	PerSecond, PerSecondFrom int
	// TokenLife is the longest life of an app's token, and of a session that is not
	// refreshed (default wire.TokenLife).
	TokenLife time.Duration
	// LongIssuerTokens reports whether an issuer's token may live up to IssuerTokenLife; nil = it may.
	LongIssuerTokens func() bool
	// OnProfileClaims is called when a session begins or is refreshed with a token that has a name
	// or picture claim. It must not block, and may be nil.
	OnProfileClaims func(Identity, ProfileClaims)
	// Now tells the time by which tokens end; nil = time.Now.
	Now func() time.Time
	Log *slog.Logger
}

// Identity is who a client is, as its token proves.
type Identity = grant.Subject

// Client is a connection whose client has said who it is.
type Client struct {
	Identity
	// Device is how the client calls itself. Session is the same for all connections of a client
	// that resumes it, and Resumed says that this is not the first.
	Device, Session string
	Resumed         bool
	Until           time.Time    // when its token expires
	Frames          *wire.Reader // what it says, after Hello
	Commands        Commands     // where answers go, and frames come from
	// Events opens the stream for events; nil: they go with the answers.
	Events func(context.Context) (Stream, error)
	// Datagram sends a frame that may be lost; it may wait until the connection ends. nil:
	// the client takes none.
	Datagram func([]byte) error
	// Refresh checks a token that is to take the place of the client's. It must be of the same user in the
	// same role, but may grant something else. It returns who the client is by it, until when, and what
	// lets it come back.
	Refresh func(token string) (is Identity, until time.Time, resume string, err error)
}

// Stream is where frames for a client go.
type Stream interface {
	io.Writer
	SetWriteDeadline(time.Time) error
}

// Commands is the stream of a client's frames and their answers.
type Commands interface {
	Stream
	io.Reader
	io.Closer
	SetReadDeadline(time.Time) error
}

// Door serves clients. It is safe for concurrent use.
type Door struct {
	cfg Config

	places   places
	entrance entrance
	stats    *stats
	audits   rate.Sometimes // of refused tokens
	limited  rate.Sometimes // the warning about a connection limit
	serving  sync.WaitGroup // over TCP
	events   sync.Map       // *sse by its id
	texts    wire.Texts
	decoding chan struct{} // has those who do
}

// New returns a door. It starts nothing.
func New(cfg Config) *Door {
	cfg.Connections = cmp.Or(cfg.Connections, 50_000)
	cfg.Sockets = cmp.Or(cfg.Sockets, cfg.Connections)
	cfg.PerUser = cmp.Or(cfg.PerUser, 16)
	cfg.InFlight = cmp.Or(cfg.InFlight, wire.InFlight)
	cfg.PerAddress = cmp.Or(cfg.PerAddress, 256)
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
		decoding: make(chan struct{}, runtime.GOMAXPROCS(0)),
		places: places{
			strangers: make(map[netip.Prefix]int), sessions: make(map[session]*place),
			guests: make(map[netip.Prefix]int), callers: make(map[netip.Prefix]int),
			users: make(map[user]int), apps: make(map[string]int),
		},
		entrance: entrance{perSecond: cfg.PerSecond, perSecondFrom: cfg.PerSecondFrom, from: make(map[netip.Prefix]*pace)},
	}
}

// Sessions returns how many connections are open.
func (d *Door) Sessions() int {
	d.places.mu.Lock()
	defer d.places.mu.Unlock()
	return d.places.open
}

// ServeQUIC serves one connection with ALPN im/1, from a goroutine that begin runs once it
// is known whose it is, or one with ALPN h3. It always closes the connection in the end, with
// a code that says whether to come back.
func (d *Door) ServeQUIC(ctx context.Context, conn *quic.Conn, begin func(func())) {
	if conn.ConnectionState().TLS.NegotiatedProtocol == http3.NextProtoH3 {
		d.serveWeb(ctx, conn)
		return
	}
	d.serve(ctx, quicLine(conn), begin, func(err error) { d.closeQUIC(ctx, conn, err) })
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

// serve finds out who a client is, and then serves it from a goroutine that begin runs: one
// that waits for years keeps the stack that it once needed, and a token takes a deep one.
// end is called when it is over.
func (d *Door) serve(ctx context.Context, l line, begin func(func()), end func(error)) {
	run, err := d.admit(ctx, l)
	if err != nil {
		end(err)
		return
	}
	begin(func() { end(run()) })
}

// admit returns what serves a client, once it has said who it is.
func (d *Door) admit(ctx context.Context, l line) (run func() error, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	p := l.place
	if p != nil {
		p.end = cancel
	} else if p, err = d.enter(l.remote, l.transport, cancel); err != nil {
		cancel(nil)
		d.warnLimit(l.remote, err)
		d.stats.refused.count(wire.AsError(err).Code)
		return nil, err
	}
	defer func() {
		if err != nil {
			p.leave()
		}
	}()
	commands, frames, hello, err := d.hello(ctx, l)
	if err != nil {
		return nil, err
	}
	c, err := d.letIn(p, l, hello.GetHello())
	if err != nil {
		d.refuse(l, commands, hello.Id, err)
		return nil, err
	}
	if err := greet(commands, d.welcome(hello.Id, c)); err != nil {
		return nil, err
	}
	serve := d.cfg.Serve(Client{
		Identity: c.Identity, Device: c.device, Session: c.session, Resumed: hello.GetHello().Resume != "", Until: d.until(c), Frames: frames, Commands: commands,
		Events: l.events, Datagram: l.datagram, Refresh: d.refresher(c),
	})
	gone := l.gone // the rest of the line is not kept
	return func() error {
		defer p.leave()
		err := serve(ctx)
		var said *wire.Error
		if errors.As(err, &said) {
			d.stats.ended.count(said.Code)
			linger(gone)
		}
		return err
	}, nil
}

// letIn finds out who says Hello, and gives it a place of its own if it may come in now.
func (d *Door) letIn(p *place, l line, h *wire.Hello) (*caller, error) {
	c, err := d.caller(h)
	if err != nil {
		d.audit(l.remote.String(), h.Token, err)
		return nil, err
	}
	if err := d.TakesPage(c.App, l.origin); err != nil {
		return nil, err
	}
	if !c.Operator {
		if err := d.entrance.pass(network(l.remote), time.Now()); err != nil {
			return nil, err
		}
		if d.cfg.Closed != nil {
			if err := d.cfg.Closed(); err != nil {
				return nil, err
			}
		}
	}
	if err := p.settle(session{c.Identity, c.session}); err != nil {
		if c.Guest {
			d.warnLimit(l.remote, err)
		}
		return nil, err
	}
	if err := d.expelled(c.App, c.User, c.claims.issued, c.claims.Expires); err != nil { // since the token was looked at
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

// TakesPage refuses the web pages that an app does not want; origin = "" is no page.
func (d *Door) TakesPage(app, origin string) error {
	if origin == "" || d.cfg.Takes == nil || d.cfg.Takes(app, origin) {
		return nil
	}
	return wire.Errorf(wire.CodeForbidden, "app %q does not allow the origin %s; allow it with edge-node apps set --origins", app, origin)
}

// greet tells a client that it is in.
func greet(commands Commands, welcome *wire.Frame) error {
	if err := commands.SetWriteDeadline(time.Now().Add(wire.WriteStall)); err != nil {
		return err
	}
	_, err := commands.Write(wire.AppendMessage(nil, welcome))
	return err
}

var errSilent = wire.Errorf(wire.CodeOverloaded, "no Hello frame received within %v", wire.AuthenticateWithin)

// hello waits for the first frame of a client, not for long.
func (d *Door) hello(ctx context.Context, l line) (Commands, *wire.Reader, *wire.Frame, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, wire.AuthenticateWithin, errSilent)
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
		err = errSilent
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

// errStarting tells a client to come back: the node does not know the keys yet.
func errStarting() error {
	return wire.Errorf(wire.CodeOverloaded, "the node is starting").After(100 * time.Millisecond)
}

// identity is who somebody is by claims that are proved. A key grants nothing that it lacks.
func (d *Door) identity(c Claims, rooms grant.Rooms, k Key, app string) Identity {
	return Identity{
		App: app, User: c.User, ActAs: c.ActAs == "*" && k.Lacks&grant.ActAs == 0, Operator: c.Role == Operator && app == d.cfg.SystemApp,
		Lacks: k.Lacks, Rooms: rooms,
	}
}

func (d *Door) welcome(id uint64, c *caller) *wire.Frame {
	return &wire.Frame{Id: id, Body: &wire.Frame_Welcome{Welcome: &wire.Welcome{
		Session: c.session, ResumeToken: d.resumeToken(c), Node: d.cfg.Node, Region: d.cfg.Region, App: c.App, User: c.User,
		ServerTimeMs: d.cfg.Now().UnixMilli(), HeartbeatMs: uint32(wire.IdleTimeout.Milliseconds() / 3),
		Limits: d.Limits(),
	}}}
}

// Limits are those of each session.
func (d *Door) Limits() *wire.Limits {
	return &wire.Limits{FrameBytes: wire.ClientFrame, ContentBytes: wire.Content, Follows: wire.Follows, InFlight: uint32(d.cfg.InFlight)}
}
