// Package sandbox runs the functions that apps upload: JavaScript in QuickJS, and WASI modules.
//
// Guests run in wazero, normally in a child process that holds no keys. They have no files,
// environment or sockets, and reach the node only through a Host. Their memory, stack, output
// and computation are bounded, and apps get equal shares of the processor.
// An instance serves one function of one app, and one call at a time.
package sandbox

import (
	"context"
	"errors"

	"github.com/starling-im/starling/internal/feature/function/sandbox/guest"
	"github.com/starling-im/starling/internal/feature/function/sandbox/meter"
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
	MaxModuleBytes = meter.MaxBytes
	// MaxMemoryBytes bounds the memory of an instance.
	MaxMemoryBytes = guest.MaxMemoryBytes
	// MaxInputBytes bounds the input of a call, and the result of a host call.
	MaxInputBytes = 4 << 20
	// MaxOutputBytes bounds the result of a call, and the arguments of a host call.
	MaxOutputBytes = guest.MaxOutputBytes
	// BeforeSendSteps is the usual budget of a call that delays a send.
	BeforeSendSteps = 20_000_000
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
	// It includes the steps of starting an instance beyond the first two million.
	Steps uint64
	// MemoryByteMillis is the instance's memory size multiplied by the duration of the call.
	MemoryByteMillis uint64
}

// Info describes what a module exports: its functions, and the values "schedule" and "tool".
type Info = guest.Info

// ErrorKind classifies an Error.
type ErrorKind = guest.ErrorKind

// The kinds of errors. Busy and Unavailable are not the guest's fault.
const (
	Invalid       = guest.Invalid   // the module or the call is malformed or too large
	Exception     = guest.Exception // the guest threw, trapped or exited
	OutOfSteps    = guest.OutOfSteps
	OutOfMemory   = guest.OutOfMemory
	StackOverflow = guest.StackOverflow
	TooMuchOutput = guest.TooMuchOutput
	Timeout       = guest.Timeout     // the context ended while the guest ran
	Busy          = guest.Busy        // too many calls are waiting, or the time ran out and most of it was spent waiting
	Unavailable   = guest.Unavailable // the worker is down, or the code could not be loaded
)

// Error is the type of all errors from Build, Warm and Call. It has a Kind and a Message.
type Error = guest.Error

// KindOf returns the kind of an Error, or "" for any other error.
func KindOf(err error) ErrorKind {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Kind
	}
	return ""
}
