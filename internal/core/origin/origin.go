// Package origin identifies the session, or the API call, that a command comes from. Commands of
// one origin to one room keep their order, and a failure holds back no other origin's commands.
package origin

import (
	"strconv"
	"sync/atomic"
)

// A Scope names a session or an API call within this process. It never equals a user ID.
type Scope string

var lastScope atomic.Uint64

// NewScope returns a scope that has not been used before.
func NewScope() Scope { return Scope("\x00" + strconv.FormatUint(lastScope.Add(1), 10)) }

// Origin is where a command comes from. It is zero for the node's own commands.
type Origin struct {
	Scope   Scope
	Attempt uint32
}

// CommandOrigin returns o, so that a Caller that embeds an Origin works with [Of].
func (o Origin) CommandOrigin() Origin { return o }

// Caller is the room.Command.Caller of a session's command.
type Caller struct {
	Origin
	Peer any // a *relay.Peer
	// ActsAs is set if a backend has named the command's user, whose ID may equal its own.
	ActsAs bool
}

// ActsAs reports whether a room.Command.Caller is a backend that has named the command's user.
func ActsAs(caller any) bool {
	c, ok := caller.(*Caller)
	return ok && c.ActsAs
}

// Of returns the origin in a room.Command.Caller.
func Of(caller any) Origin {
	if c, ok := caller.(interface{ CommandOrigin() Origin }); ok {
		return c.CommandOrigin()
	}
	return Origin{}
}

// Peer returns the Peer of a room.Command.Caller that is a [Caller], and any other unchanged.
func Peer(caller any) any {
	if c, ok := caller.(*Caller); ok {
		return c.Peer
	}
	return caller
}

// A Refusal wraps a retryable error that a check has found with one command. The command's room may
// well take those of other senders.
type Refusal struct{ Err error }

func (r Refusal) Error() string { return r.Err.Error() }

// Unwrap returns the check's error.
func (r Refusal) Unwrap() error { return r.Err }

// A CallStream is the stream of a session that unrelated calls share. Each call is one attempt, and
// its requests are contiguous.
type CallStream interface{ CarriesCalls() }
