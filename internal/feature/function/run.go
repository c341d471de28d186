package function

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/failures"
	"github.com/starling-im/starling/internal/journal"
	"github.com/starling-im/starling/internal/sandbox"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// runTimeout limits a run, including its host calls, and beforeSendTimeout a run of beforeSend.
	runTimeout, beforeSendTimeout = 10 * time.Second, 2 * time.Second
	// busyDelay is the retry hint after a run that the node could not make.
	busyDelay = 200 * time.Millisecond
)

// run is the handling of one trigger by one function. Its effects count only if it succeeds.
type run struct {
	s    *Service
	fn   *Deployed
	room ledRoom // beforeSend has only the ID
	user string
	// key identifies the trigger in every attempt, on every node.
	key string
	// hops is the number of functions that led to the trigger, and subject the user who began it.
	hops    int
	subject string
	// readOnly, if not empty, names what may neither change state nor send.
	readOnly string

	export     string
	stop       context.CancelCauseFunc
	values     map[string]json.RawMessage
	ownsValues bool // values is the run's own copy
	stateBytes int  // of values, once the run owns them
	sends      []journal.Message
	used       struct{ logLines, logBytes, fetches, histories int }
}

// guestError is a failure that is the function's own: an exception, or a limit that it exceeded.
type guestError struct {
	export, message string
	timeout         bool
}

func (e *guestError) Error() string { return e.message }

// newRun returns a run on the state after the lane's earlier runs. trigger identifies the trigger.
func (l *lane) newRun(fn *Deployed, user string, trigger ...any) *run {
	r := &run{s: l.s, fn: fn, room: l.room, user: user, key: digest(l.room.id.App, l.room.id.Room, l.key, digest(trigger...)), values: l.currentValues()}
	if !room.OfMesh(user) {
		r.subject = user
	}
	return r
}

// call calls an export. The error is a *guestError, or a *wire.Error if the function is not at fault.
func (r *run) call(ctx context.Context, export string, input []byte) ([]byte, error) {
	cfg, app := &r.s.cfg, r.room.id.App
	if err := cfg.Admit(app); err != nil {
		r.s.stats.countCall(export, outcomeDeferred)
		return nil, wire.AsError(err)
	}
	timeout, steps := runTimeout, uint64(sandbox.DefaultSteps)
	if export == admin.ExportBeforeSend {
		timeout, steps = beforeSendTimeout, sandbox.BeforeSendSteps
	}
	running, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	timed, cancel := context.WithTimeout(running, timeout)
	defer cancel()
	r.export, r.stop = export, stop
	fields, _ := json.Marshal(struct { // only strings
		App      string `json:"app"`
		Function string `json:"function"`
		Room     string `json:"room"`
		User     string `json:"user"`
		Key      string `json:"idempotencyKey"`
	}{app, r.fn.Name, r.room.id.Room, r.user, r.key})
	result, err := cfg.Sandbox.Call(timed, sandbox.Call{
		App: app, Function: r.fn.Name, Module: r.fn.Module, Export: export, Input: input, Context: fields, Steps: steps, Host: r.host,
	})
	if result.Ran {
		cfg.Count(app, result.Steps, result.MemoryByteMillis)
	}
	switch err = r.classify(ctx, context.Cause(running), err, timeout); {
	case err == nil:
		r.s.stats.countCall(export, outcomeOK)
		cfg.Failures.Record(failures.Function, app, r.fn.Name, "")
		return result.Output, nil
	case isGuestError(err):
		r.s.stats.countCall(export, outcomeFailed)
		r.log("error", err.Error())
		if export != admin.ExportOnCall { // a caller's bad input is not the operator's problem
			cfg.Failures.Record(failures.Function, app, r.fn.Name, export+" threw or exceeded a limit")
		}
	default:
		r.s.stats.countCall(export, outcomeDeferred)
	}
	return nil, err
}

// classify returns the error of a call. stopped is why a host call stopped it, if one did.
func (r *run) classify(ctx context.Context, stopped, err error, timeout time.Duration) error {
	switch kind := sandbox.KindOf(err); {
	case ctx.Err() != nil:
		return wire.Errorf(wire.CodeUnavailable, "function %q was interrupted", r.fn.Name).After(busyDelay)
	case stopped != nil:
		return stopped
	case err == nil:
		return nil
	case kind == sandbox.Busy:
		return wire.Errorf(wire.CodeOverloaded, "function %q cannot run now: %v", r.fn.Name, err).After(busyDelay)
	case kind == sandbox.Unavailable, kind == "":
		return wire.Errorf(wire.CodeUnavailable, "function %q cannot run now: %v", r.fn.Name, err).After(busyDelay)
	case kind == sandbox.Timeout:
		return &guestError{r.export, fmt.Sprintf("the function ran longer than the limit of %v", timeout), true}
	}
	return r.fail("%s", r.redact(err.Error()))
}

func (r *run) fail(format string, args ...any) *guestError {
	return &guestError{export: r.export, message: fmt.Sprintf(format, args...)}
}

// abort ends the run with an error that the guest cannot catch, and returns that error.
func (r *run) abort(err error) error {
	r.stop(err)
	return err
}

func isGuestError(err error) bool {
	_, is := errors.AsType[*guestError](err)
	return is
}
