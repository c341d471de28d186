package client

import (
	"context"
	"errors"
)

// errSuspended ends the connection, or the attempt to connect, of a suspended client.
var errSuspended = errors.New("client: suspended")

// A suspension lasts from Suspend to Resume.
type suspension struct {
	idle    chan struct{} // closed when the client has no connection
	resumed chan struct{}
}

// Suspend closes the connection and opens no other until Resume, as an app must in the background.
// It returns when the connection is closed, so do not call it from one of the client's callbacks.
// Subscriptions keep their positions. Sends and requests wait for Resume, or until their contexts end.
func (c *Client) Suspend() {
	c.mu.Lock()
	if c.suspension == nil {
		c.suspension = &suspension{idle: make(chan struct{}), resumed: make(chan struct{})}
		c.deactivate(errSuspended)
	}
	s := c.suspension
	c.mu.Unlock()
	select {
	case <-s.idle:
	case <-s.resumed:
	case <-c.done:
	}
}

// Resume reconnects a suspended client, without waiting for the connection. Subscriptions then
// deliver what they have missed, and waiting sends go out. It does nothing to any other client.
func (c *Client) Resume() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.suspension != nil {
		close(c.suspension.resumed)
		c.suspension = nil
	}
}

// awaitResume waits while the client is suspended, and then renews c.active. It returns false if
// the client was closed.
func (c *Client) awaitResume() bool {
	for c.ctx.Err() == nil {
		c.mu.Lock()
		s := c.suspension
		if s == nil && c.active.Err() != nil {
			c.active, c.deactivate = context.WithCancelCause(c.ctx)
		}
		c.mu.Unlock()
		if s == nil {
			return true
		}
		close(s.idle)
		select {
		case <-s.resumed:
		case <-c.ctx.Done():
		}
	}
	return false
}
