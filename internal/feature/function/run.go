package function

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/failures"
	"github.com/starling-im/starling/internal/feature/function/deploy"
	"github.com/starling-im/starling/internal/feature/function/host"
	"github.com/starling-im/starling/internal/feature/function/journal"
	"github.com/starling-im/starling/internal/feature/function/sandbox"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// runTimeout limits a run, including its host calls, and beforeSendTimeout a run of beforeSend.
	runTimeout, beforeSendTimeout = 10 * time.Second, 5 * time.Second
	// maxHistoryBytes limits the stored size of the messages that a run reads at once, and maxHistoryPages
	// the reads for them in a room that has few messages among its events.
	maxHistoryBytes, maxHistoryPages = 256 << 10, 8
	// busyDelay is the retry hint after a run that the node could not make.
	busyDelay = 200 * time.Millisecond
)

// run is the handling of one trigger by one function. Its effects count only if it succeeds.
type run struct {
	s    *Service
	fn   *deploy.Function
	room ledRoom // beforeSend has only the ID
	user string
	// reader is the user whose floor applies to the room's history.
	reader string
	// hops is the number of functions that led to the trigger, and subject the user who began it.
	hops    int
	subject string
	ttl     uint64 // of the message that the trigger is about, in seconds
	export  string // that is running
	payer   string // the user whose limits the run counts against, or ""

	host.Run
}

// guestError is a failure that is the function's own: an exception, or a limit that it exceeded.
type guestError struct {
	export, message string
	timeout         bool
}

func (e *guestError) Error() string { return e.message }

func (s *Service) newRun(fn *deploy.Function, in ledRoom, user, key string) *run {
	r := &run{s: s, fn: fn, room: in, user: user, reader: user}
	r.Run = host.Run{Function: fn.Name, Hosts: fn.Hosts, Secrets: fn.Secrets, HTTP: s.cfg.HTTP, Key: key, Log: r.log, History: r.history, Prepare: r.prepare}
	return r
}

// newRun returns a run on the state after the lane's earlier runs. trigger identifies the trigger.
func (l *lane) newRun(fn *deploy.Function, user string, trigger ...any) *run {
	r := l.s.newRun(fn, l.room, user, l.runKey(trigger...))
	r.Values = l.currentValues()
	if !room.OfMesh(user) {
		r.subject = user
	}
	return r
}

// runKey returns the idempotency key of the runs on a trigger.
func (l *lane) runKey(trigger ...any) string {
	return digest(l.room.id.App, l.room.id.Room, l.key, digest(trigger...))
}

// call calls an export. The error is a *guestError, or a *wire.Error if the function is not at fault.
func (r *run) call(ctx context.Context, export string, input []byte) ([]byte, error) {
	cfg, app := &r.s.cfg, r.room.id.App
	// beforeSend runs beyond the app's quota. Skipping it would turn moderation off, and refusing the
	// send would let a few users silence all others. Each sender's own limit still applies.
	if export != admin.ExportBeforeSend {
		if err := cfg.Usage.AdmitFunction(app); err != nil {
			r.s.stats.countCall(export, outcomeDeferred)
			return nil, wire.AsError(err)
		}
	}
	timeout, steps := runTimeout, uint64(sandbox.DefaultSteps)
	if export == admin.ExportBeforeSend {
		timeout, steps = beforeSendTimeout, sandbox.BeforeSendSteps
	}
	running, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	timed, cancel := context.WithTimeout(running, timeout)
	defer cancel()
	r.export, r.Stop, r.BeforeSend = export, stop, export == admin.ExportBeforeSend
	fields, _ := json.Marshal(struct { // only strings
		App      string `json:"app"`
		Function string `json:"function"`
		Room     string `json:"room"`
		User     string `json:"user"`
		Key      string `json:"idempotencyKey"`
	}{app, r.fn.Name, r.room.id.Room, r.user, r.Key})
	start := time.Now()
	result, err := cfg.Sandbox.Call(timed, sandbox.Call{
		App: app, Function: r.fn.Name, Module: r.fn.Module, Export: export, Input: input, Context: fields, Steps: steps, Host: r.Call,
	})
	if result.Ran {
		cfg.Usage.CountFunction(app, result.Steps, result.MemoryByteMillis)
		cfg.Usage.Users().CountFunction(app, r.payer, time.Since(start), result.Steps, result.MemoryByteMillis)
	}
	switch err = r.classify(ctx, context.Cause(running), err, timeout); {
	case err == nil:
		r.s.stats.countCall(export, outcomeOK)
		if export != admin.ExportBeforeSend { // whose result may still be invalid
			cfg.Failures.Record(failures.Function, app, r.fn.Name, "")
		}
		return result.Output, nil
	case isGuestError(err):
		r.s.stats.countCall(export, outcomeFailed)
		r.log("error", err.Error())
		if export != admin.ExportOnCall && export != admin.ExportFetch { // a caller's bad input is not the operator's problem
			cfg.Failures.Record(failures.Function, app, r.fn.Name, export+" threw or exceeded a limit")
		}
	default:
		r.s.stats.countCall(export, outcomeDeferred)
	}
	return nil, err
}

// classify returns the error of a call. stopped is why a host call stopped it, if one did.
func (r *run) classify(ctx context.Context, stopped, err error, timeout time.Duration) error {
	limit, exceeded := errors.AsType[host.LimitError](stopped)
	switch kind := sandbox.KindOf(err); {
	case ctx.Err() != nil:
		return wire.Errorf(wire.CodeUnavailable, "function %q was interrupted", r.fn.Name).After(busyDelay)
	case exceeded:
		return r.fail("%s", limit)
	case stopped != nil:
		return wire.AsError(stopped)
	case err == nil:
		return nil
	case kind == sandbox.Busy:
		return wire.Errorf(wire.CodeOverloaded, "function %q cannot run now: %v", r.fn.Name, err).After(busyDelay)
	case kind == sandbox.Unavailable, kind == "":
		return wire.Errorf(wire.CodeUnavailable, "function %q cannot run now: %v", r.fn.Name, err).After(busyDelay)
	case kind == sandbox.Timeout:
		return &guestError{r.export, fmt.Sprintf("the function ran longer than the limit of %v", timeout), true}
	}
	return r.fail("%s", host.Redact(err.Error(), r.Secrets))
}

func (r *run) fail(format string, args ...any) *guestError {
	return &guestError{export: r.export, message: fmt.Sprintf(format, args...)}
}

func isGuestError(err error) bool {
	_, is := errors.AsType[*guestError](err)
	return is
}

func (r *run) log(level, text string) {
	r.s.logs.Add(r.room.id.App, logEntry(r.s, r.fn.Name, r.fn.Version, r.export, r.room.id.Room, level, text))
}

// prepare is host.Run.Prepare.
func (r *run) prepare(m *journal.Message, index int) error {
	m.ID, m.Room, m.Subject = messageID(r.hops+1, r.Key, index), cmp.Or(m.Room, r.room.id.Room), r.subject
	if m.Room == r.room.id.Room && r.s.cfg.Cluster.Supports(directory.LevelLifecycle) { // an answer may quote the message
		m.TTL = r.ttl
	}
	if err := commandOf(r.room.id.App, r.fn.Author(), *m).Validate(); err != nil || isPublic(m.Room) {
		return err
	}
	return fmt.Errorf("functions cannot send to room %q", m.Room)
}

// history is host.Run.History.
func (r *run) history(limit int, before uint64) (any, error) {
	messages := []message{}
	err := r.s.read(r.room, func(v view) {
		epoch, size := room.Epoch(v.store, v.id), 0
		for page := 0; page < maxHistoryPages && len(messages) < limit && size < maxHistoryBytes/2; page++ {
			events, first := v.messages(room.Range{Before: before, Newest: true, Reader: r.reader, Limit: limit - len(messages)})
			for _, e := range slices.Backward(events) {
				m := messageOf(v.id, epoch, e)
				messages, size = append(messages, m), size+len(m.Content)+len(m.Detail)
			}
			if before = first; first <= max(v.state.Cut, v.state.Floor(v.store, v.id, r.reader))+1 {
				break
			}
		}
	})
	slices.Reverse(messages)
	return messages, err
}
