package client

import (
	"errors"
	"fmt"

	"github.com/starling-im/starling/wire"
)

// ErrClosed is returned by what was closed by its owner.
var ErrClosed = errors.New("client: closed")

// What a node may answer, for errors.Is. The error itself is a *wire.Error,
// perhaps within another, and says more.
var (
	ErrBadRequest      error = &wire.Error{Code: wire.CodeBadRequest}
	ErrTooLarge        error = &wire.Error{Code: wire.CodeTooLarge}
	ErrTooMany         error = &wire.Error{Code: wire.CodeTooMany}
	ErrUnauthenticated error = &wire.Error{Code: wire.CodeUnauthenticated}
	ErrTokenExpired    error = &wire.Error{Code: wire.CodeTokenExpired}
	ErrForbidden       error = &wire.Error{Code: wire.CodeForbidden}
	ErrNotFound        error = &wire.Error{Code: wire.CodeNotFound}
	ErrDeleted         error = &wire.Error{Code: wire.CodeDeleted} // the room is over for all
	ErrNotMember       error = &wire.Error{Code: wire.CodeNotMember}
	ErrAlreadyMember   error = &wire.Error{Code: wire.CodeAlreadyMember}
	ErrExists          error = &wire.Error{Code: wire.CodeExists}
	ErrConflict        error = &wire.Error{Code: wire.CodeConflict}
	ErrRateLimited     error = &wire.Error{Code: wire.CodeRateLimited}
	ErrOverloaded      error = &wire.Error{Code: wire.CodeOverloaded}
	ErrReplaced        error = &wire.Error{Code: wire.CodeReplaced} // another device has the place of this one
	ErrUnavailable     error = &wire.Error{Code: wire.CodeUnavailable}
)

// Error is an error that a node has reported. Use errors.As to read its fields.
type Error = wire.Error

// ErrorCode returns the code of any error of this package, as listed in docs/reference/errors.md. The
// code of ErrClosed is "closed". It returns "" for other errors, such as those of a context.
func ErrorCode(err error) string {
	if _, ok := errors.AsType[*EpochChanged](err); ok {
		return wire.CodeEpochChanged
	}
	if _, ok := errors.AsType[*TooFar](err); ok {
		return wire.CodeTooFar
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	if errors.Is(err, ErrClosed) {
		return "closed"
	}
	return ""
}

// Rejected says that a send did not take effect and never will.
type Rejected struct {
	ID  string // of the message
	Err *wire.Error
}

func (e *Rejected) Error() string {
	return fmt.Sprintf("client: message %s was rejected: %v", e.ID, e.Err)
}

// Unwrap returns the node's error.
func (e *Rejected) Unwrap() error { return e.Err }

// Unknown says that a send was given up while it was not known whether it
// took effect. Sending it again with the same ID is safe.
type Unknown struct {
	ID  string // of the message
	Err error  // why it was given up
}

func (e *Unknown) Error() string {
	return fmt.Sprintf("client: the outcome of message %s is unknown: %v", e.ID, e.Err)
}

// Unwrap returns why the send was given up, such as context.Canceled.
func (e *Unknown) Unwrap() error { return e.Err }

// TooFar ends a Follow whose position is not kept any more. History before
// Head may be paged through, and a new Follow started from there.
type TooFar struct {
	Room string
	Head uint64
}

func (e *TooFar) Error() string {
	return fmt.Sprintf("client: room %q no longer has the events after this position; its newest seq is %d", e.Room, e.Head)
}

// EpochChanged ends a Follow whose room was restored from a backup, or recovered
// with loss after too many of its replicas were gone: what was read of it may
// differ from what it holds now. Discard it and start again.
type EpochChanged struct {
	Room     string
	Old, New uint64
	Head     uint64
}

func (e *EpochChanged) Error() string {
	return fmt.Sprintf("client: room %q was recovered or restored: its epoch changed from %d to %d", e.Room, e.Old, e.New)
}

// ConfigError says which field of a Config is wrong.
type ConfigError struct{ Field, Reason string }

func (e *ConfigError) Error() string { return "client: Config." + e.Field + " " + e.Reason }

// final reports whether what ended a session would end the next one too.
func final(err error) bool {
	var said *farewell
	if errors.As(err, &said) {
		return !wire.Reconnect(wire.CloseCode(said.said))
	}
	if code, ok := closedWith(err); ok {
		return !wire.Reconnect(code)
	}
	return false
}
