// Package guest runs one function's code in wazero, within limits on steps, memory, stack and output.
//
// A Program is compiled code, and an Instance is its state. An instance can reach nothing but
// the clock, random numbers and the Env of the running call.
package guest

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/starling-im/starling/internal/feature/function/sandbox/meter"
)

// The limits of an instance and of a call.
const (
	MaxMemoryBytes = meter.MaxMemoryPages << 16
	MaxStackBytes  = 8 << 20 // as meter estimates it
	MaxOutputBytes = 1 << 20 // of the result, and of the arguments of each host call
	MaxHostCalls   = 10_000
	MaxLogLines    = 1_000
	MaxLogBytes    = 256 << 10
	// StartSteps is the budget for starting an instance, which includes top-level code.
	StartSteps = 200_000_000

	maxOpBytes      = 64
	maxMessageBytes = 4 << 10 // of an error
)

// What things cost, in steps.
const (
	sliceSteps    = 16_384 // between two calls of Env.Pause
	hostCallSteps = 1_000
	wasiCallSteps = 20
	// hostBytesPerStep is lower than for a copy, because the bytes are also encoded and sent.
	hostBytesPerStep = 8
)

// ErrorKind classifies an Error.
type ErrorKind string

// The kinds of errors. Package sandbox describes them.
const (
	Invalid       ErrorKind = "invalid"
	Exception     ErrorKind = "exception"
	OutOfSteps    ErrorKind = "out_of_steps"
	OutOfMemory   ErrorKind = "out_of_memory"
	StackOverflow ErrorKind = "stack_overflow"
	TooMuchOutput ErrorKind = "too_much_output"
	Timeout       ErrorKind = "timeout"
	Busy          ErrorKind = "busy"
	Unavailable   ErrorKind = "unavailable"
)

// Error is a failure to compile, start or call a function.
type Error struct {
	Kind ErrorKind
	// Message includes the source file and line where they are known. It may contain the guest's text.
	Message string
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// Errorf returns an Error whose message is valid UTF-8 of bounded length.
func Errorf(kind ErrorKind, format string, args ...any) *Error {
	message := fmt.Sprintf(format, args...)
	if len(message) > maxMessageBytes {
		message = message[:maxMessageBytes] + "…"
	}
	return &Error{kind, strings.ToValidUTF8(message, "\uFFFD")}
}

// Env is the world outside a running guest. The guest stops if its context has ended when a method returns.
type Env interface {
	// Host answers a host call. args is valid until it returns.
	Host(op string, args []byte) ([]byte, error)
	// Pause is called at short intervals, and may block to let others run.
	Pause()
}

// Info describes what a module exports.
type Info struct {
	// Exports lists the exported functions, such as "onMessage", sorted.
	Exports []string `json:"exports"`
	// Schedule and Tool are the exported values with these names, or empty.
	Schedule json.RawMessage `json:"schedule,omitempty"`
	Tool     json.RawMessage `json:"tool,omitempty"`
}

// language is the part of an instance that differs between JavaScript and WASI.
type language interface {
	start(ctx context.Context) error
	describe(ctx context.Context) (Info, error)
	call(ctx context.Context, export string, input, callContext []byte) ([]byte, error)
	// usable reports whether the instance can go on after the last error.
	usable() bool
}
