package function

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/feature/function/deploy"
	"github.com/starling-im/starling/internal/feature/function/host"
	"github.com/starling-im/starling/internal/feature/function/inbound"
	"github.com/starling-im/starling/internal/feature/function/journal"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxForwardedBytes limits the HTTP requests that a node has passed to leaders, to half of what a
	// link queues. maxAppForwardedBytes limits those of one app.
	maxForwardedBytes, maxAppForwardedBytes = 4 << 20, 2 << 20
	// minRequestBytes is the least that a request counts for. So strangers get at most 32 of an app's
	// calls, and leave the others to its users.
	minRequestBytes = maxAppForwardedBytes / 32
	// maxSenderForwardedBytes limits one address's requests to an app, so that others still get in.
	maxSenderForwardedBytes = maxAppForwardedBytes * 3 / 4
	// maxWaitingRequests limits the HTTP requests that wait for another attempt on a node, and the
	// other two those of one app, and of one address to one app.
	maxWaitingRequests, maxAppWaitingRequests, maxSenderWaitingRequests = 2048, 512, 256
	// maxRequestRetryDelay limits the mean pause between two attempts.
	maxRequestRetryDelay = time.Second
)

// forwardedRequests counts the bytes of the HTTP requests in progress. The zero value is empty.
type forwardedRequests struct {
	byApp, bySender               appCounts
	waitingByApp, waitingBySender appCounts // in requests
}

// deliver calls forward within the limits, and again after a burst or a failover until ctx ends.
// Some senders, such as GitHub, never repeat a request that was refused.
func (f *forwardedRequests) deliver(ctx context.Context, app string, from netip.Prefix, size int, forward func() error) error {
	for attempt := 0; ; attempt++ {
		release, err := f.admit(app, from, size)
		if err == nil {
			err = forward()
			release()
		}
		if err == nil || !passesSoon(wire.AsError(err)) || !f.wait(ctx, app, from, attempt) {
			return err
		}
	}
}

// passesSoon reports whether an error is worth waiting out, unlike a daily quota or an offline site.
func passesSoon(e *wire.Error) bool {
	return e.Retryable && e.OfflineSite == "" && time.Duration(e.RetryAfterMs)*time.Millisecond <= maxRequestRetryDelay
}

// wait pauses after an attempt. It returns false if too many requests are waiting, or ctx has ended.
func (f *forwardedRequests) wait(ctx context.Context, app string, from netip.Prefix, attempt int) bool {
	sender := app + " " + from.String()
	total, ofApp := f.waitingByApp.add(app, 1)
	defer f.waitingByApp.add(app, -1)
	_, ofSender := f.waitingBySender.add(sender, 1)
	defer f.waitingBySender.add(sender, -1)
	if total > maxWaitingRequests || ofApp > maxAppWaitingRequests || ofSender > maxSenderWaitingRequests {
		return false
	}
	backoff.Sleep(ctx, backoff.Jitter(backoff.Exponential(busyDelay, maxRequestRetryDelay, attempt)))
	return ctx.Err() == nil
}

// admit counts a request until release is called, unless it exceeds a limit.
func (f *forwardedRequests) admit(app string, from netip.Prefix, size int) (release func(), err error) {
	size = max(size, minRequestBytes)
	sender := app + " " + from.String()
	if _, ofSender := f.bySender.add(sender, size); ofSender > maxSenderForwardedBytes {
		f.bySender.add(sender, -size)
		return nil, wire.Errorf(wire.CodeOverloaded, "too many requests to functions from this address are in progress").After(busyDelay)
	}
	release = func() {
		f.byApp.add(app, -size)
		f.bySender.add(sender, -size)
	}
	if total, ofApp := f.byApp.add(app, size); total > maxForwardedBytes || ofApp > maxAppForwardedBytes {
		release()
		return nil, wire.Errorf(wire.CodeOverloaded, "too many requests to functions are in progress on this node").After(busyDelay)
	}
	return release, nil
}

// Handler returns the handler of inbound.Pattern.
func (s *Service) Handler() http.Handler { return &inbound.Handler{Run: s.serveRequest} }

// serveRequest is inbound.Handler.Run.
func (s *Service) serveRequest(ctx context.Context, c inbound.Call) (response inbound.Response, replayed bool, err error) {
	if _, ok := s.cfg.Cluster.State().App(c.App); !ok {
		return response, false, cluster.NoApp(c.App)
	}
	if (room.ID{App: c.App, Room: c.Room}).Validate() != nil || room.NodesOnly(c.Room) || len(room.Parties(c.Room)) > 0 || !s.cfg.Cluster.Supports(directory.LevelLifecycle) {
		return response, false, wire.Errorf(wire.CodeNotFound, "room %.100q receives no requests", c.Room)
	}
	input, _ := json.Marshal(c.Request) // strings and bytes
	// A request without a key gets one, because it may be repeated.
	call := peerop.FunctionCall{
		Room: c.Room, Function: c.Function, Export: admin.ExportFetch, ID: digest(cmp.Or(c.Key, rand.Text())), Input: string(input),
		User: s.cfg.Usage.Users().GuestID(c.App, c.From), // only for the limits per user
	}
	var result admin.FunctionResult
	err = s.forwarded.deliver(ctx, c.App, c.From, len(input), func() (err error) {
		result, err = s.forward(ctx, c.App, call)
		return err
	})
	if err == nil { // checked again, because the leader may be a site's node
		response, _, err = inbound.ParseResponse(result.Output)
	}
	return response, result.Duplicate, err
}

// runRequest runs the export fetch, and commits its effects unless those of the same key are committed.
//
// Unlike a call, a repeated request runs again. Only the function can authenticate its sender, and
// nobody else may learn the first response or use up a key.
func (l *lane) runRequest(ctx context.Context, f *deploy.Function, c peerop.FunctionCall) (result admin.FunctionResult, err error) {
	var request inbound.Request
	if err := json.Unmarshal([]byte(c.Input), &request); err != nil {
		return result, wire.Errorf(wire.CodeBadRequest, "the request is malformed")
	}
	r, input := l.newRun(f, "", c.Export, c.ID), digest(request.Method, string(request.Body))
	r.payer = c.User
	if err := l.s.cfg.Usage.Users().AdmitCall(l.room.id.App, r.payer); err != nil {
		return result, err
	}
	r.DeriveKey = func(name string) string {
		input = digest(name) // the function knows which requests are the same, whatever their bodies
		return l.runKey(c.Export, "named", name)
	}
	output, err := r.call(ctx, c.Export, []byte(c.Input))
	if err != nil {
		return result, err
	}
	response, changed, err := inbound.ParseResponse(output)
	if err != nil {
		r.log("error", err.Error())
		return result, r.fail("%v", err)
	}
	if len(changed) > 0 {
		r.log("warn", "these headers of the response are not allowed, or not with their values: "+host.Redact(strings.Join(changed, ", "), r.Secrets))
	}
	result.Output, _ = json.Marshal(response) // strings, bytes and a number
	if l.accept(r); !l.hasEffects() {
		return result, nil
	}
	if response.Status >= http.StatusBadRequest {
		r.log("warn", fmt.Sprintf("the run's messages and state changes were dropped, because its response has the status %d", response.Status))
		return result, nil
	}
	const notKept, subject = "null", "the idempotency key"
	call := journal.Call{ID: r.Key, Input: input, Output: result.Output, TS: l.s.cfg.Cluster.Now().UnixMilli()}
	if len(call.Output) > admin.MaxFunctionInput {
		call.Output = json.RawMessage(notKept)
	}
	earlier, err := l.earlierResult(call, subject)
	if err == nil && !earlier.Duplicate {
		return result, l.commitCall(ctx, call, f.Author(), subject)
	}
	if string(earlier.Output) == notKept {
		earlier.Output = result.Output
	}
	return earlier, err
}
