package hook

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// senderRetryDelay is the retry delay suggested to a sender when a hook is busy or unavailable.
	senderRetryDelay = 200 * time.Millisecond
	// maxReasonBytes limits the rejection reason that is passed to the sender.
	maxReasonBytes = 256
)

// Asker is the client for apps' before_send hooks, which accept, reject or rewrite a message before
// it is committed. It is safe for concurrent use.
type Asker struct {
	caller *Caller
	log    *slog.Logger

	mu    sync.Mutex
	hooks map[hookKey]*hookState
}

// hookState is the concurrency limit and circuit breaker of one hook.
type hookState struct {
	slots     chan struct{}
	failures  int       // consecutive calls without a response
	openUntil time.Time // the hook is not called before this time
}

// errBreakerOpen means that a hook was not called because its recent calls got no response.
var errBreakerOpen = errors.New("the hook is paused after repeated failures")

// errBusy means that a message timed out waiting for a request slot.
var errBusy = errors.New("too many concurrent requests to the hook")

// verdict is the response body of a before_send hook.
type verdict struct {
	Action  string  `json:"action"`  // accept, reject or rewrite; "" = accept
	Reason  string  `json:"reason"`  // for reject; shown to the sender
	Content *string `json:"content"` // for rewrite; the new content

	invalidRewrite bool // the node rejects what the hook made of the message
}

// NewAsker returns an Asker that sends its requests through caller.
func NewAsker(caller *Caller, log *slog.Logger) *Asker {
	return &Asker{caller: caller, log: log, hooks: map[hookKey]*hookState{}}
}

// Ask submits c to the before_send hook h and returns the command to send, possibly rewritten. If
// the hook gives no valid response, Ask fails, or with h.FailOpen returns c unchanged.
//
// Errors are of type *wire.Error, with the code rejected and the hook's reason; hook_away if a
// fail-closed hook gives no valid response; overloaded if too many requests to the hook are in
// progress; or shutting_down if ctx ends first.
func (a *Asker) Ask(ctx context.Context, h directory.Hook, c room.Command, now time.Time) (room.Command, error) {
	reply, err := a.call(ctx, h, &c, now)
	switch {
	case err == nil && reply.Action == "reject":
		return c, rejectionOf(reply)
	case err == nil && reply.Action == "rewrite":
		c.Content = *reply.Content
		return c, nil
	case err == nil:
		return c, nil
	case ctx.Err() != nil: // the hook has not approved the message
		return c, wire.Errorf(wire.CodeShuttingDown, "the node shut down while waiting for the app's before_send hook")
	case err == errBusy: // never fail open here, or a flood could bypass the hook
		return c, wire.Errorf(wire.CodeOverloaded, "the app's before_send hook is already checking %d other messages; retry later", AskedAtOnce).After(senderRetryDelay)
	case err != errBreakerOpen:
		a.log.Warn("a before_send hook did not respond", "app", c.ID.App, "hook", h.Name, "fail_open", h.FailOpen, "err", err)
	}
	if h.FailOpen {
		return c, nil
	}
	return c, wire.Errorf(wire.CodeHookAway, "the app's before_send hook did not respond; retry later").After(senderRetryDelay)
}

// call calls a hook once, unless its circuit breaker is open. An invalid response is an error.
func (a *Asker) call(ctx context.Context, h directory.Hook, c *room.Command, now time.Time) (reply verdict, err error) {
	state, ok := a.stateOf(hookKey{c.ID.App, h.Name})
	if !ok {
		return reply, errBreakerOpen
	}
	timeout := time.Duration(h.WithinMs) * time.Millisecond
	select {
	case state.slots <- struct{}{}:
		defer func() { <-state.slots }()
	case <-time.After(timeout):
		return reply, errBusy
	case <-ctx.Done():
		return reply, ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, timeout) // queueing does not count against the hook's timeout
	defer cancel()
	// A retried message has the same request ID on every node.
	sum := sha256.Sum256([]byte(c.ID.String() + "\x00" + c.User + "\x00" + c.ClientMsgID))
	id := hex.EncodeToString(sum[:16])
	body := encode(TypeBeforeSend+"."+c.Kind.String(), id, c.ID, 0, room.Event{
		User: c.User, ClientMsgID: c.ClientMsgID, Type: c.Type, Content: c.Content, Detail: c.Detail, TS: now.UnixMilli(),
	})
	_, err = a.caller.callAndParse(ctx, c.ID.App, h, id, body, func(b []byte) (err error) {
		if len(b) > 0 {
			reply, err = a.parseVerdict(h, c, b)
		}
		return err
	})
	// An error status counts as a response. Otherwise a sender could open the circuit breaker, and
	// so disable checks for everyone, with messages that make the hook fail.
	a.recordOutcome(state, err == nil || errors.Is(err, errResponded) || errors.Is(err, errInvalidResponse))
	return reply, err
}

// stateOf returns a hook's state. ok is false if its circuit breaker is open.
func (a *Asker) stateOf(at hookKey) (state *hookState, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	state = a.hooks[at]
	if state == nil {
		state = &hookState{slots: make(chan struct{}, AskedAtOnce)}
		a.hooks[at] = state
	}
	return state, !time.Now().Before(state.openUntil)
}

// recordOutcome updates a hook's circuit breaker after a call.
func (a *Asker) recordOutcome(state *hookState, responded bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if state.failures++; responded {
		state.failures = 0
	} else if state.failures >= BreaksAfter {
		state.openUntil = time.Now().Add(BrokenFor)
	}
}

// parseVerdict decodes a hook's response. A rewrite that makes the command invalid becomes a
// rejection, so that the original text is not sent either.
func (a *Asker) parseVerdict(h directory.Hook, c *room.Command, b []byte) (reply verdict, err error) {
	if err := json.Unmarshal(b, &reply); err != nil {
		return reply, fmt.Errorf("the response is not valid JSON: %w", err)
	}
	switch reply.Action {
	case "", "accept", "reject":
		return reply, nil
	case "rewrite":
		if reply.Content == nil {
			return reply, errors.New("the response has the action rewrite but no content")
		}
		if c.Detail.CallState(c.Kind) != "" || c.UsesE2EE() { // the text is not the user's
			return verdict{}, nil
		}
		rewritten := *c
		rewritten.Rank = room.Owner // only the content is new, and a forward has its author by now
		if c.Detail == nil || !c.Detail.Stream.IsOpen() {
			rewritten.Content = *reply.Content
		}
		if err := rewritten.Validate(); err != nil {
			a.log.Warn("a before_send hook returned an invalid rewritten message", "app", c.ID.App, "hook", h.Name, "err", err)
			return verdict{Action: "reject", invalidRewrite: true}, nil
		}
		return reply, nil
	}
	return reply, fmt.Errorf("invalid action %.40q in the response: must be accept, reject or rewrite", reply.Action)
}

// rejectionOf returns an error with the rejection reason for the sender, as valid UTF-8 of limited length.
func rejectionOf(reply verdict) error {
	if reply.invalidRewrite {
		return wire.Errorf(wire.CodeRejected, "the app rewrote this message, and the result is invalid").
			WithReason(wire.ReasonAppFailed)
	}
	reason := strings.ToValidUTF8(reply.Reason, "")
	if len(reason) > maxReasonBytes {
		reason = strings.ToValidUTF8(reason[:maxReasonBytes], "")
	}
	if reason == "" {
		return wire.Errorf(wire.CodeRejected, "the app rejected this message").WithReason(wire.ReasonUnexplained)
	}
	return wire.Errorf(wire.CodeRejected, "%s", reason)
}
