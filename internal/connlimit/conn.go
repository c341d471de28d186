package connlimit

import (
	"container/list"
	"context"
	"net"
	"net/netip"
	"sync"
	"time"
)

// slot says how a connection is counted.
type slot uint8

const (
	noSlot slot = iota
	overflowSlot
	anonymousSlot
	authenticatedSlot
	exemptSlot // of a node or a proxy
)

// Conn is a counted connection. Its server reports each request with Begin and End.
type Conn struct {
	net.Conn
	limiter *Limiter

	mayHaveHeader bool
	header        sync.Once
	remote        net.Addr
	rest          []byte // read together with the header

	// The other fields are guarded by limiter.mu.
	ip                      netip.Addr
	node, proxy             bool
	authenticated, released bool
	slot                    slot
	requests, sessions      int
	prober                  *prober // set while the connection has priority
	queue                   *list.List
	queued, queuedAtAddress *list.Element
	since                   time.Time // when it was queued
}

func (c *Conn) regularSlot() slot {
	switch {
	case c.node || c.proxy:
		return exemptSlot
	case c.authenticated:
		return authenticatedSlot
	}
	return anonymousSlot
}

// Begin reports a request. It returns ErrFull or ErrAddress if the connection has no
// regular slot. The server must then close the connection after the response, and
// refuse the request unless it is exempt, as a probe is. Call End in either case.
func (c *Conn) Begin(exempt bool) error {
	l := c.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	c.requests++
	if c.slot != overflowSlot {
		l.unprioritize(c)
		l.dequeue(c)
		return nil
	}
	reason := l.makeRoom(c)
	if reason == nil {
		l.unprioritize(c)
		l.place(c, c.regularSlot())
	} else if !exempt {
		l.refused(reason, c.ip)
	}
	return reason
}

// End reports the end of a request. A connection without requests can be evicted.
func (c *Conn) End() {
	l := c.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.requests--; c.requests == 0 && c.slot != noSlot && c.slot != overflowSlot {
		l.enqueue(c, &l.idle)
	}
}

// Authenticate stops counting c against Config.PerAddress. Call it between Begin and
// End. One address gets at most half of the slots this way.
func (c *Conn) Authenticate() {
	l := c.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.slot == anonymousSlot && c.requests > 0 && l.address(c.ip).authenticated < l.clientSlots/2 {
		c.authenticated = true
		l.place(c, authenticatedSlot)
	}
}

// AuthenticateNode lets c use the slots of nodes, whatever its address. Call it before Begin.
func (c *Conn) AuthenticateNode() {
	l := c.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.node = true; c.slot == anonymousSlot {
		l.place(c, exemptSlot)
	}
}

// BeginSession stops counting c until end is called, because a session on it counts
// against the session limits. Call both between Begin and End.
func (c *Conn) BeginSession() (end func()) {
	l := c.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	c.sessions++
	l.place(c, noSlot)
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if c.sessions--; c.sessions > 0 || c.released {
			return
		}
		if l.makeRoom(c) == nil {
			l.place(c, c.regularSlot())
			return
		}
		c.released = true
		time.AfterFunc(minIdle, func() { _ = c.Conn.Close() }) // after the session's last event
	}
}

// Released stops counting c for good. A WebSocket upgrade calls it.
func (c *Conn) Released() {
	c.limiter.mu.Lock()
	defer c.limiter.mu.Unlock()
	c.limiter.release(c)
}

type authenticatedKey struct{}

// OnAuthenticated returns a request context for which Authenticated calls f.
func OnAuthenticated(ctx context.Context, f func()) context.Context {
	return context.WithValue(ctx, authenticatedKey{}, f)
}

// Authenticated reports that the request of ctx has valid credentials, so that its
// connection no longer counts as unauthenticated, whichever transport carries it.
func Authenticated(ctx context.Context) {
	if f, ok := ctx.Value(authenticatedKey{}).(func()); ok {
		f()
	}
}
