package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/wire"
)

// A link is one session of a Client, from its Hello to its end.
type link struct {
	c       *Client
	addr    string
	session *Session
	welcome *wire.Welcome
	ctx     context.Context
	end     context.CancelCauseFunc
	ended   chan error // receives the reason once the link has shut down

	path        func() pathStats // see conn.path
	tcp         *tcpConn         // see conn.tcp
	failingOver atomic.Bool
	searchAgain chan time.Duration // receives the delay of a search that the node asks for

	mu         sync.Mutex
	subs       map[uint64]*subscription // by the id of their Follow
	unanswered int                      // Follow frames in flight
	waiting    []func()                 // each sends one Follow frame that waits for its turn
	move       *time.Timer              // armed by the first Goaway
	standby    *standby                 // set if the link was ended in favor of it
	// datagrams is conn.datagrams until a goroutine starts to read them, and then nil.
	datagrams func(context.Context) ([]byte, error)
}

// maxConcurrentFollows limits the unanswered Follow frames of one link. A reconnect may need
// hundreds, and a node rejects that many at once.
const maxConcurrentFollows = 8

// errMoved ends a link after a Goaway, errSilent after an unanswered probe, and errNearer after a search.
var (
	errMoved  = errors.New("client: the node is shutting down")
	errNearer = errors.New("client: another node suits the client better")
	errSilent = errors.New("client: the node is not responding")
)

// maxUnsent bounds the bytes that wait to be written to a node.
const maxUnsent = 1 << 20

// open connects to a node and sends Hello. If the node refuses, the error is a *peerError.
func (c *Client) open(addr string, timeout time.Duration, hello *wire.Hello) (*link, error) {
	ctx, cancel := context.WithTimeout(c.active, timeout)
	defer cancel()
	conn, err := c.standby, error(nil)
	if c.standby = nil; conn == nil {
		if conn, err = c.connect(ctx, addr); err != nil {
			return nil, err
		}
	}
	l := &link{c: c, addr: addr, path: conn.path, tcp: conn.tcp, datagrams: conn.datagrams, ended: make(chan error, 1), subs: make(map[uint64]*subscription)}
	l.searchAgain = make(chan time.Duration, 1)
	l.ctx, l.end = context.WithCancelCause(c.active)
	l.session = NewSession(SessionConfig{
		Commands: conn.commands, Events: conn.events, MaxFrame: l.c.cfg.MaxFrame, MaxUnsent: max(maxUnsent, 16*l.c.cfg.MaxFrame),
		OnEvents: l.events, OnError: l.subscriptionFailed, OnGoaway: l.goaway, OnExpiring: l.expiring, OnSignals: l.signals,
	})
	c.work.Go(func() {
		err := l.session.Run(l.ctx)
		conn.close()
		l.end(err)
		l.stopMove()
		l.ended <- err
	})
	if err := l.hello(hello); err != nil {
		l.end(err)
		end := <-l.ended
		switch e := wire.AsError(err); {
		case e.Code != wire.CodeUnavailable:
			return nil, err
		case e.Reason != "": // the node has refused the Hello for now
			return nil, fmt.Errorf("%s: %w", e.Message, end)
		}
		return nil, end // more specific than "the connection was lost"
	}
	return l, nil
}

// hello sends Hello and pipelines the Follow frames behind it. The node reads them in order, so a
// reconnecting client gets its events one round trip earlier. A new token may be another user's, so
// with one the subscriptions wait for Welcome.
func (l *link) hello(hello *wire.Hello) error {
	ctx, cancel := context.WithTimeout(l.ctx, helloTimeout)
	defer cancel()
	hello.Device, hello.Agent, hello.Nearest = l.c.cfg.Device, l.c.cfg.Agent, l.c.cfg.Nearest
	answer := l.session.Start(&wire.Frame{Body: &wire.Frame_Hello{Hello: hello}})
	if hello.Token == "" {
		l.c.attach(l)
	}
	f, err := answer(ctx)
	var refusal *wire.Error
	switch {
	case errors.As(err, &refusal) && refusal.Code != wire.CodeUnavailable:
		return &peerError{refusal}
	case err != nil:
		return err
	case f.GetWelcome() == nil:
		return wire.Errorf(wire.CodeProtocol, "unexpected response to Hello: %T", f.Body)
	}
	l.welcome = f.GetWelcome()
	if err := l.c.checkUser(l.welcome); err != nil {
		return err
	}
	l.c.work.Go(l.keepAliveLoop)
	if l.c.cfg.Heartbeat >= 0 {
		l.c.work.Go(l.heartbeatLoop)
	}
	return nil
}

// maxAlternates bounds the nodes that a Goaway may name.
const maxAlternates = 16

// goaway leaves for another node at a random time in the window that the node
// gave, so that its clients do not all arrive at once.
func (l *link) goaway(g *wire.Goaway) {
	var addrs []string
	for _, a := range g.Alternates {
		if _, _, err := net.SplitHostPort(a); err == nil && len(addrs) < maxAlternates {
			addrs = append(addrs, a)
		}
	}
	wait := time.Duration(g.AfterMinMs) * time.Millisecond
	if g.AfterMaxMs > g.AfterMinMs {
		wait += rand.N(time.Duration(g.AfterMaxMs-g.AfterMinMs) * time.Millisecond)
	}
	if g.Search {
		select {
		case l.searchAgain <- wait:
		default:
		}
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.move != nil || l.ctx.Err() != nil {
		return
	}
	l.move = time.AfterFunc(wait, func() {
		l.c.prefer(addrs)
		l.end(errMoved)
	})
}

// gotGoaway reports whether the node has asked the client to reconnect elsewhere.
func (l *link) gotGoaway() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.move != nil
}

func (l *link) stopMove() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.move != nil {
		l.move.Stop()
	}
}

// follow sends a Follow frame, or queues it if too many are unanswered.
func (l *link) follow(s *subscription, f *wire.Follow) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f.Signals {
		l.readDatagrams()
	}
	// The lock is held until the id is known: the answer, and events that
	// overtake it on their own stream, look the subscription up by it.
	send := func() {
		s.id = l.session.Call(&wire.Frame{Body: &wire.Frame_Follow{Follow: f}}, s.answered)
		l.subs[s.id] = s
	}
	if l.unanswered >= maxConcurrentFollows {
		l.waiting = append(l.waiting, send)
		return
	}
	l.unanswered++
	send()
}

// followed sends the next queued Follow frame after one was answered.
func (l *link) followed() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waiting) == 0 {
		l.unanswered--
		return
	}
	send := l.waiting[0]
	l.waiting = l.waiting[1:]
	send()
}

// events passes received events to their subscription.
func (l *link) events(follow uint64, events [][]byte) {
	l.session.notifyBusy()
	if s := l.sub(follow); s != nil {
		s.events(events)
	}
}

// subscriptionFailed handles an error with which the node has ended a subscription.
func (l *link) subscriptionFailed(follow uint64, err *wire.Error) {
	if s := l.sub(follow); s != nil {
		s.ended(err)
	}
}

func (l *link) sub(follow uint64) *subscription {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.subs[follow]
}

func (l *link) forget(follow uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.subs, follow)
}
