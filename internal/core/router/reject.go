package router

import (
	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// FromBackend reports whether an app's backend, an operator or a node has sent a command, under any
// user's name.
func FromBackend(c *room.Command) bool {
	p, _ := origin.Peer(c.Caller).(*relay.Peer)
	return c.Rank == room.Owner || p != nil && p.Reader() == ""
}

// Reject returns the plan that fails a command with err, unless it is the retry of a committed
// command, which gets its first ack.
func (rt *Router) Reject(c room.Command, err error) (Plan, error) {
	if !rt.SupportsOptions() {
		return Plan{}, err
	}
	c.Options, c.Content = room.RetryOnly, ""
	if c.Kind == room.Message || c.Kind == room.Action { // so that no step links its files or reads its source
		c.Detail = nil
	}
	return Plan{Command: c, MapError: func(error) error { return err }}, nil
}
