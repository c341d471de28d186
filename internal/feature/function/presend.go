package function

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/core/sendcheck"
	"github.com/starling-im/starling/internal/failures"
	"github.com/starling-im/starling/internal/feature/function/deploy"
	"github.com/starling-im/starling/internal/feature/function/host"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// maxReasonBytes limits the reason of a rejection that a sender receives.
const maxReasonBytes = 256

// HasBeforeSend reports whether this node knows of a beforeSend function of an app.
func (s *Service) HasBeforeSend(app string) bool {
	for _, f := range s.cfg.Deployed.Functions(app) {
		if f.Has(admin.ExportBeforeSend) {
			return true
		}
	}
	return false
}

// Loading reports whether this node may lack a beforeSend of an app. Call it before HasBeforeSend.
func (s *Service) Loading(app string) bool { return s.cfg.Deployed.Loading(app) }

// BeforeSend passes a command through the app's beforeSend functions, in the order of their names.
// Its errors are those of hook.Asker.Ask.
func (s *Service) BeforeSend(ctx context.Context, c room.Command) (room.Command, error) {
	for _, f := range s.cfg.Deployed.Functions(c.ID.App) {
		if !f.Has(admin.ExportBeforeSend) || !f.Covers(c.ID.Room) || c.User == f.Author() {
			continue
		}
		content, err := s.check(ctx, f, c)
		failure, isGuests := errors.AsType[*guestError](err)
		switch code := wire.Code(err); {
		case err == nil:
			c.Content = content
		case code == wire.CodeRejected:
			return c, err
		case ctx.Err() != nil:
			return c, wire.Errorf(wire.CodeShuttingDown, "the node shut down while the app checked the message")
		case code == wire.CodeOverloaded: // or a sender could get past the check by sending a lot
			return c, err
		case code == wire.CodeUnavailable && !hasCode(f): // the function has not failed, and the node downloads it again
			return c, err
		case s.failsOpen(f):
		case isGuests && !failure.timeout: // a retry would fail too, and hold up the sender's later messages
			return c, wire.Errorf(wire.CodeRejected, "the app's function %q failed to check this message", f.Name).
				WithReason(wire.ReasonAppFailed)
		default:
			return c, wire.Errorf(wire.CodeHookAway, "the app's function %q cannot check messages now; retry later", f.Name).After(busyDelay)
		}
	}
	return c, nil
}

// failsOpen reports whether this node allows a send that a function has failed to check.
func (s *Service) failsOpen(f *deploy.Function) bool {
	check, _ := sendcheck.OfFunction(&f.Function)
	return check.FailsOpen(s.cfg.Cluster.AtSite()) || check.CallsOut && s.cfg.Cluster.State().Rehearsal()
}

// Checks returns the beforeSend functions of an app that this node knows.
func (s *Service) Checks(app string) (checks []sendcheck.Check) {
	for _, f := range s.cfg.Deployed.Functions(app) {
		if check, ok := sendcheck.OfFunction(&f.Function); ok {
			checks = append(checks, check)
		}
	}
	return checks
}

func hasCode(f *deploy.Function) bool {
	_, err := f.Module.Load()
	return err == nil
}

// check returns the content that one function lets a command have.
func (s *Service) check(ctx context.Context, f *deploy.Function, c room.Command) (string, error) {
	r := s.newRun(f, ledRoom{id: c.ID}, c.User, digest(c.ID.App, c.ID.Room, f.Name, c.User, c.ClientMsgID))
	if !router.FromBackend(&c) {
		r.payer = c.User
	}
	e := room.Event{User: c.User, Kind: c.Kind, ClientMsgID: c.ClientMsgID, Type: c.Type, Content: c.Content, Detail: c.Detail, TS: s.cfg.Cluster.Now().UnixMilli()}
	output, err := r.call(ctx, admin.ExportBeforeSend, messageOf(c.ID, 0, e).encode())
	if err != nil {
		return c.Content, err
	}
	content, err := r.applyVerdict(c, output)
	outcome := ""
	if isGuestError(err) {
		outcome = "beforeSend returned an invalid result"
	}
	s.cfg.Failures.Record(failures.Function, c.ID.App, f.Name, outcome)
	return content, err
}

// applyVerdict returns the content that the result of beforeSend lets a command have.
func (r *run) applyVerdict(c room.Command, output []byte) (string, error) {
	if len(output) == 0 {
		return c.Content, nil
	}
	var verdict struct {
		Action, Reason string
		Content        *string
	}
	switch err := json.Unmarshal(output, &verdict); {
	case err != nil:
	case verdict.Action == "allow" || string(output) == "null":
		return c.Content, nil
	case verdict.Action == "reject" && verdict.Reason == "":
		return "", wire.Errorf(wire.CodeRejected, "the app rejected this message").WithReason(wire.ReasonUnexplained)
	case verdict.Action == "reject":
		return "", wire.Errorf(wire.CodeRejected, "%s", cut(verdict.Reason, maxReasonBytes))
	case verdict.Action == "rewrite" && c.UsesE2EE():
		return c.Content, nil
	case verdict.Action == "rewrite" && verdict.Content != nil:
		if c.Detail != nil && c.Detail.Stream.IsOpen() || c.Detail.CallState(c.Kind) != "" { // it has no text from its user
			return c.Content, nil
		}
		c.Content, c.Rank = *verdict.Content, room.Owner // only the content is new, and a forward has its author by now
		if err := c.Validate(); err != nil {
			r.log("error", "the rewritten message is invalid: "+err.Error())
			return "", wire.Errorf(wire.CodeRejected, "the app rewrote this message, and the result is invalid").
				WithReason(wire.ReasonAppFailed)
		}
		return c.Content, nil
	}
	failure := r.fail("beforeSend returned %s: it must return nothing, or the action allow, reject, or rewrite with content", cut(host.Redact(string(output), r.Secrets), 100))
	r.log("error", failure.message)
	return "", failure
}
