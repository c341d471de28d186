package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/starling-im/starling/wire"
)

// Client is a connection to a Starling cluster. It keeps a session open with one node, and
// reconnects to any node after a failure. It is safe for concurrent use. Create one with [Dial].
type Client struct {
	cfg     settings
	connect func(ctx context.Context, addr string) (*conn, error)
	ctx     context.Context
	stop    context.CancelCauseFunc
	work    sync.WaitGroup
	slots   chan struct{} // semaphore of unacknowledged sends; made at the first Welcome
	ready   chan struct{} // closed at the first welcome
	done    chan struct{} // closed when the client has ended
	out     outbox
	stored  storedOutbox
	known   *knownNodes
	typing  typing
	// presence is resent on each new link.
	presence presence
	profiles ProfileCache
	standby  *conn // if set, open uses it instead of connecting; only for the goroutine of run

	mu         sync.Mutex
	link       *link         // nil while there is none
	changed    chan struct{} // closed when link changes
	welcome    *wire.Welcome // of the last link
	follows    map[*Follow]struct{}
	resume     string   // resume token of the last session
	preferred  []string // addresses from a Goaway, tried before Config.Addrs
	avoid      string   // address of an unresponsive node: a last resort until avoidUntil
	avoidUntil time.Time
	lastErr    error // why there is no link
	end        error // why the client has ended
	ends       Ends

	suspension *suspension // nil unless the client is suspended
	// active is ctx until the next Suspend. Only run replaces it, so run reads it without the lock.
	active     context.Context
	deactivate context.CancelCauseFunc
}

// Dial connects to the first node in cfg.Addrs that accepts the client, and retries until one does
// or ctx ends. It does not retry a permanent failure: a [*ConfigError], a rejection such as
// ErrUnauthenticated, an error from Config.Token, or untrusted certificates on all nodes. ctx
// limits only this call, not the life of the client.
func Dial(ctx context.Context, cfg Config) (*Client, error) {
	return dial(ctx, cfg, nil)
}

func dial(ctx context.Context, cfg Config, connect func(context.Context, string) (*conn, error)) (*Client, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	cfg.setDefaults()
	if connect == nil {
		connect = cfg.connect
	}
	c := &Client{
		cfg: cfg.settings(), connect: connect, ready: make(chan struct{}), done: make(chan struct{}),
		changed: make(chan struct{}), follows: make(map[*Follow]struct{}),
		out: outbox{queues: make(map[string]*roomQueue)},
	}
	c.out.onStall, c.known = c.onStall, loadKnownNodes(c.cfg)
	c.ctx, c.stop = context.WithCancelCause(context.WithoutCancel(ctx))
	c.active, c.deactivate = context.WithCancelCause(c.ctx)
	go c.run()
	select {
	case <-c.ready:
		if err := c.restore(); err != nil {
			_ = c.Close()
			return nil, err
		}
		return c, nil
	case <-c.done:
		return nil, c.end
	case <-ctx.Done():
		_ = c.Close()
		return nil, fmt.Errorf("client: cannot reach any node of %v: %w", cfg.Addrs, errors.Join(context.Cause(ctx), c.lastErr))
	}
}

// Close closes the connection, ends all subscriptions and fails all unacknowledged sends. It waits
// for the client's goroutines to exit, and always returns nil.
func (c *Client) Close() error {
	c.stop(ErrClosed)
	<-c.done
	return nil
}

// Node returns the ID and region of the node that the client is, or was last, connected to.
func (c *Client) Node() (id, region string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.welcome.GetNode(), c.welcome.GetRegion()
}

// run reconnects until the client is closed or fails permanently.
func (c *Client) run() {
	var retry backoff
	for c.awaitResume() {
		l, err := c.openAny(&retry)
		for ; l != nil; l = c.takeOver(l) {
			since := time.Now()
			c.up(l)
			err = <-l.ended
			c.down(l, err)
			c.countDisconnect(l.gotGoaway() || errors.Is(err, errNearer))
			retry.refusal = 0
			if time.Since(since) > reconnectMax {
				retry = backoff{atOnce: true}
			}
		}
		if c.ctx.Err() != nil {
			break
		}
		var permanent *permanentError
		if final(err) || errors.As(err, &permanent) {
			c.finish(err)
			return
		}
		if c.active.Err() != nil {
			retry = backoff{}
			continue
		}
		var full *fullError
		c.cfg.Log.Info("cannot open a session", "err", err, "full", errors.As(err, &full))
		if errors.Is(err, errMoved) {
			retry = backoff{tries: retry.tries}
			continue
		}
		pause(c.active, retry.next(err))
	}
	c.finish(context.Cause(c.ctx))
}

// peerErrorOf returns the error with which the peer refused or ended the session, or nil.
func peerErrorOf(err error) *wire.Error {
	var f *peerError
	if errors.As(err, &f) {
		return f.err
	}
	return nil
}

// pause waits for d, or until ctx ends.
func pause(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}

// permanentError marks a failure that a retry would only repeat.
type permanentError struct{ err error }

func (e *permanentError) Error() string { return e.err.Error() }
func (e *permanentError) Unwrap() error { return e.err }

// fullError reports that every node tried is at a connection limit.
type fullError struct{ err error }

func (e *fullError) Error() string { return e.err.Error() }
func (e *fullError) Unwrap() error { return e.err }

// openAny returns a link to the first node that accepts the client. The dial timeout grows with
// each round, because all nodes may be slow during a reconnect storm.
func (c *Client) openAny(retry *backoff) (*link, error) {
	var failed error
	tried, untrusted, expired, atCapacity, refused, answered := 0, 0, 0, 0, 0, false
	addrs, unresponsive := c.addrs()
	for _, addr := range addrs {
		if addr == unresponsive && (answered || retry.tries == 0 && len(addrs) > 1) {
			continue
		}
		began, timeout := time.Now(), doubled(retry.tries, dialTimeout, maxDialTimeout)
		l, err := c.authenticate(addr, timeout)
		var none *tokenError
		switch {
		case err == nil:
			return l, nil
		case errors.As(err, &none) && !c.started():
			return nil, &permanentError{err}
		}
		tried++
		retry.note(err, time.Since(began), timeout)
		if final(err) && c.cfg.Nearest && !c.known.isGiven(addr) { // the address may now belong to another cluster
			err = errors.New(err.Error())
		}
		err = fmt.Errorf("client: %s: %w", addr, err)
		failed = errors.Join(failed, err)
		answered = answered || responded(err)
		if badCertificate(err) {
			untrusted++
		}
		if errors.Is(err, syscall.ECONNREFUSED) {
			refused++
		}
		if full(err) {
			atCapacity++
		}
		if e := peerErrorOf(err); e.GetCode() == wire.CodeTokenExpired {
			expired++
		}
		if final(err) || c.active.Err() != nil {
			return nil, err
		}
	}
	// Retrying cannot fix a new token that is already expired, or the configured root CAs.
	if expired == len(addrs) || untrusted == len(addrs) && !c.started() {
		failed = &permanentError{failed}
	}
	if c.cfg.FailFast && refused == len(addrs) && !c.started() {
		failed = &permanentError{errors.Join(ErrConnectionRefused, failed)}
	}
	if atCapacity == tried { // otherwise keep the short backoff: a node that is down may return sooner
		failed = &fullError{failed}
	}
	c.mu.Lock()
	c.lastErr = failed
	c.mu.Unlock()
	return nil, failed
}

func (c *Client) prefer(addrs []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.preferred = slices.Clip(addrs)
}

func (c *Client) started() bool {
	select {
	case <-c.ready:
		return true
	default:
		return false
	}
}

// up puts a link into service.
func (c *Client) up(l *link) {
	c.cfg.Log.Info("session", "node", l.welcome.Node, "region", l.welcome.Region)
	if !c.started() {
		c.slots = make(chan struct{}, inFlight(c.cfg.InFlight, int(l.welcome.GetLimits().GetInFlight())))
	}
	c.mu.Lock()
	c.link, c.welcome, c.resume, c.avoid = l, l.welcome, l.welcome.ResumeToken, ""
	close(c.changed)
	c.changed = make(chan struct{})
	c.mu.Unlock()
	if !c.started() {
		close(c.ready)
	}
	c.out.setSlowAfter(l.slowAfter())
	c.out.up(l.session, cap(c.slots))
	l.sendPresence()
	c.attach(l)
	if c.cfg.Nearest {
		c.spawn(l.searchLoop)
	}
}

// attach subscribes over l for every Follow that does not use it yet.
func (c *Client) attach(l *link) {
	c.mu.Lock()
	follows := make([]*Follow, 0, len(c.follows))
	for f := range c.follows {
		follows = append(follows, f)
	}
	c.mu.Unlock()
	for _, f := range follows {
		f.attach(l)
	}
}

// inFlight returns the limit on unacknowledged sends, given the configured one and the node's.
func inFlight(wanted, allowed int) int {
	switch {
	case wanted == 0 && allowed == 0:
		return wire.InFlight
	case wanted == 0:
		return min(wire.InFlight, allowed)
	case allowed == 0:
		return wanted
	}
	return min(wanted, allowed)
}

func (c *Client) down(l *link, err error) {
	c.mu.Lock()
	c.link, c.lastErr = nil, err
	switch peerErrorOf(err).GetCode() {
	case wire.CodeTokenExpired, wire.CodeConflict: // conflict: another connection has resumed the session
		c.resume = ""
	}
	if !nodeAlive(err) && !errors.Is(err, errNearer) && c.active.Err() == nil {
		c.avoid, c.avoidUntil = l.addr, time.Now().Add(avoidFor)
	}
	c.mu.Unlock()
	c.out.up(nil, 0)
}

// finish shuts the client down. It sets c.end first, so that no new work starts while it waits.
func (c *Client) finish(err error) {
	c.mu.Lock()
	c.end = err
	follows := c.follows
	c.follows = nil
	c.mu.Unlock()
	c.stop(err)
	c.out.close(err)
	for f := range follows {
		f.fail(err)
	}
	c.work.Wait()
	close(c.done)
}

// spawn runs f unless the client has ended.
func (c *Client) spawn(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.end == nil {
		c.work.Go(f)
	}
}

// current returns the link in service, nil if there is none.
func (c *Client) current() *link {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.link
}

// wait returns the link in service as soon as there is one.
func (c *Client) wait(ctx context.Context) (*link, error) {
	for {
		c.mu.Lock()
		l, changed, end := c.link, c.changed, c.end
		c.mu.Unlock()
		switch {
		case end != nil:
			return nil, end
		case l != nil:
			return l, nil
		}
		select {
		case <-changed:
		case <-c.done:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}
