package api

import (
	"context"
	"errors"
	"strconv"
	"time"

	"connectrpc.com/connect"

	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/wire"
)

// codes are those of Connect and gRPC for ours; what is missing is internal.
var codes = map[string]connect.Code{
	wire.CodeBadRequest: connect.CodeInvalidArgument, wire.CodeTooLarge: connect.CodeInvalidArgument,
	wire.CodeUnauthenticated: connect.CodeUnauthenticated, wire.CodeTokenExpired: connect.CodeUnauthenticated,
	wire.CodeForbidden: connect.CodePermissionDenied, wire.CodeNotMember: connect.CodePermissionDenied, wire.CodeMuted: connect.CodePermissionDenied,
	wire.CodeNotFound: connect.CodeNotFound, wire.CodeDeleted: connect.CodeNotFound,
	wire.CodeAlreadyMember: connect.CodeAlreadyExists, wire.CodeExists: connect.CodeAlreadyExists,
	wire.CodeTooMany: connect.CodeFailedPrecondition, wire.CodeTooLate: connect.CodeFailedPrecondition, wire.CodeTooOld: connect.CodeFailedPrecondition,
	wire.CodeRejected: connect.CodeFailedPrecondition, wire.CodeHookAway: connect.CodeUnavailable, wire.CodeKeyMissing: connect.CodeUnavailable,
	wire.CodeEncrypted: connect.CodeFailedPrecondition, wire.CodeStaleGeneration: connect.CodeFailedPrecondition,
	wire.CodeConflict: connect.CodeFailedPrecondition, wire.CodeRegion: connect.CodeFailedPrecondition,
	wire.CodeRateLimited: connect.CodeResourceExhausted,
	wire.CodeOverloaded:  connect.CodeUnavailable, wire.CodePendingFull: connect.CodeUnavailable, wire.CodeIssuerAway: connect.CodeUnavailable,
	wire.CodeOutOfOrder: connect.CodeUnavailable, wire.CodeNotLeader: connect.CodeUnavailable, wire.CodeMoved: connect.CodeUnavailable,
	wire.CodeStale: connect.CodeUnavailable, wire.CodeUnavailable: connect.CodeUnavailable, wire.CodeShuttingDown: connect.CodeUnavailable,
	wire.CodeUnsupported: connect.CodeUnimplemented,
}

// refusal makes an error one of Connect, with ours among its details.
func refusal(ctx context.Context, err error) *connect.Error {
	e := wire.AsError(err)
	code, ok := codes[e.Code]
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded) && e.Unknown():
		code = connect.CodeDeadlineExceeded
	case !ok:
		code = connect.CodeInternal
	}
	c := connect.NewError(code, errors.New(e.Message))
	if detail, err := connect.NewErrorDetail(errorOf(e)); err == nil {
		c.AddDetail(detail)
	}
	if e.RetryAfterMs > 0 { // the header has whole seconds
		seconds := (time.Duration(e.RetryAfterMs)*time.Millisecond + time.Second - 1) / time.Second
		c.Meta().Set("Retry-After", strconv.Itoa(int(seconds)))
	}
	return c
}

func errorOf(e *wire.Error) *apiv1.Error {
	return &apiv1.Error{Code: e.Code, Message: e.Message, Retryable: e.Retryable, RetryAfterMs: e.RetryAfterMs, Limit: e.Limit, OfflineSite: e.OfflineSite}
}

// transientCodes are the errors that last only while a room changes its leader or moves.
var transientCodes = map[string]bool{
	wire.CodeUnavailable: true, wire.CodeNotLeader: true, wire.CodeMoved: true, wire.CodeStale: true, wire.CodeOutOfOrder: true,
}

// retries is the policy for the requests of a call.
var retries = retry.Policy{Delay: 20 * time.Millisecond, MaxDelay: time.Second, UseRetryAfter: true}

// ask makes a request, and repeats it after a transient error. Every request is safe to repeat,
// because each one that changes something has an ID.
func ask(ctx context.Context, f *wire.Frame) (answer *wire.Frame, err error) {
	c := ctx.Value(callKey{}).(*call)
	policy := retries
	policy.If = func(e *wire.Error) bool { return transientCodes[e.Code] && e.OfflineSite == "" }
	err = policy.Do(ctx, func() (err error) {
		if answer, err = c.Ask(ctx, &wire.Frame{Body: f.Body}); err != nil && ctx.Err() != nil {
			return wire.Errorf(wire.CodeUnavailable, "the request timed out; it is safe to retry with the same client_msg_id")
		}
		return err
	})
	if err == nil {
		return answer, nil
	}
	e := wire.AsError(err)
	if e.OfflineSite != "" { // not retryable, because SDKs would wait; an earlier attempt may have arrived
		e = &wire.Error{Code: wire.CodeUnavailable, Message: e.Message, OfflineSite: e.OfflineSite}
	}
	return nil, e
}
