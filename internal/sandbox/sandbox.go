// Package sandbox runs the functions that apps upload: JavaScript in QuickJS, and WASI modules.
//
// Guests run in wazero, normally in a child process that holds no keys. They have no files,
// environment or sockets, and reach the node only through a Host. Their memory, stack, output
// and computation are bounded, and apps get equal shares of the processor.
// An instance serves one function of one app, and one call at a time.
package sandbox

import (
	"context"
	"encoding/json"
	"errors"
)

// Kind is the format of a module.
type Kind string

// The kinds of modules.
const (
	JavaScript Kind = "js"
	Wasm       Kind = "wasm"
)

// Limits that callers need to know.
const (
	// MaxModuleBytes bounds the source and the code of a function.
	MaxModuleBytes = 8 << 20
	// MaxMemoryBytes bounds the memory of an instance.
	MaxMemoryBytes = 32 << 20
	// MaxInputBytes bounds the input of a call, and the result of a host call.
	MaxInputBytes = 4 << 20
	// MaxOutputBytes bounds the result of a call, and the arguments of a host call.
	MaxOutputBytes = 1 << 20
	// BeforeSendSteps is the usual budget of a call that delays a send.
	BeforeSendSteps = 2_000_000
	// DefaultSteps is the budget of other calls.
	DefaultSteps = 200_000_000
)

// Module is the code of a function, as Build returned it.
type Module struct {
	Kind Kind
	// Hash identifies the code among the modules of an app.
	Hash string
	// Load returns the code. It is called only if the worker does not have it.
	Load func() ([]byte, error)
}

// Host answers a guest's host call. Arguments and result are JSON, and the guest sees an error
// as an exception. It runs on the goroutine that called Pool.Call, and never after that returns.
// To stop the guest, end the context of the call.
type Host func(ctx context.Context, op string, args []byte) ([]byte, error)

// Call is one call of a function's export.
type Call struct {
	App, Function string
	Module        Module
	Export        string
	// Input is the first argument, as JSON. Context is a JSON object whose fields appear on the second.
	Input, Context []byte
	// Steps is the budget, or 0 for DefaultSteps. Starting an instance has a budget of its own.
	Steps uint64
	// Host answers host calls. If it is nil, logs are dropped and other host calls fail.
	Host Host
}

// Result is the outcome of a call. The usage is valid also if the call failed.
type Result struct {
	// Output is JSON, or empty if the guest returned nothing.
	Output []byte
	// Ran reports whether any of the guest's code ran.
	Ran bool
	// Steps counts function entries and loop iterations, plus charges for copying and host calls.
	Steps uint64
	// MemoryByteMillis is the instance's memory size multiplied by the duration of the call.
	MemoryByteMillis uint64
}

// Info describes what a module exports.
type Info struct {
	// Exports lists the exported handlers, such as "onMessage".
	Exports []string
	// Schedule and Tool are the exported values with these names, or empty.
	Schedule, Tool json.RawMessage
}

// ErrorKind classifies an Error.
type ErrorKind string

// The kinds of errors. Busy and Unavailable are not the guest's fault.
const (
	Invalid       ErrorKind = "invalid"   // the module or the call is malformed or too large
	Exception     ErrorKind = "exception" // the guest threw, trapped or exited
	OutOfSteps    ErrorKind = "out_of_steps"
	OutOfMemory   ErrorKind = "out_of_memory"
	StackOverflow ErrorKind = "stack_overflow"
	TooMuchOutput ErrorKind = "too_much_output"
	Timeout       ErrorKind = "timeout"     // the context ended while the guest ran
	Busy          ErrorKind = "busy"        // too many calls are waiting, or the context ended before the guest ran
	Unavailable   ErrorKind = "unavailable" // the worker is down, or the code could not be loaded
)

// Error is the type of all errors from Build, Warm and Call.
type Error struct {
	Kind ErrorKind
	// Message includes the source file and line where they are known. It may contain the guest's text.
	Message string
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// KindOf returns the kind of an Error, or "" for any other error.
func KindOf(err error) ErrorKind {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Kind
	}
	return ""
}
