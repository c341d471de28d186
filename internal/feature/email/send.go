package email

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/outgoing"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/failures"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/wire"
)

const (
	// sendTimeout limits the wait for a connection slot, and then the conversation with the relay.
	sendTimeout = 30 * time.Second
	// maxWaiting limits the mails of one app that wait for a slot on a node.
	maxWaiting = 1000
	// A relay that has failed is probed after firstProbeDelay, and then at doubling intervals. maxProbeDelay
	// is below the time after which package failures forgets.
	firstProbeDelay, maxProbeDelay = 10 * time.Second, 4 * time.Minute
	// retryDelay is what the error of an outage suggests.
	retryDelay = 30 * time.Second
)

// Permanent reports whether an error of Send would recur: the mail is invalid, the relay refuses it or its
// recipient, or the app sends no email. Any other error is an outage, and so is a relay that refuses the
// app's login, because the operator can mend that.
func Permanent(err error) bool {
	codes := []string{wire.CodeBadRequest, wire.CodeTooLarge, wire.CodeRejected, wire.CodeNotFound}
	return slices.Contains(codes, wire.Code(err))
}

// Send returns once the relay has accepted a mail. After an error that is not Permanent, it may have. The
// error's text is for operators: it describes the relay.
func (s *Service) Send(ctx context.Context, app string, m Message) error {
	if err := clean(&m); err != nil {
		return err
	}
	v, err := s.viewOf(ctx, app)
	r := s.relayIn(v)
	switch {
	case err != nil:
		return err
	case r == nil && s.prints(app):
		return printMail(s.cfg.Print, app, &m)
	case r == nil:
		return wire.Errorf(wire.CodeNotFound, "app %q has no email relay here: see `%s`",
			app, shellcmd.Format("edge-node email setup --app %s", app))
	case s.isRevoked(app, r.storedRelay):
		return wire.Errorf(wire.CodeNotFound,
			"the email of app %q is off, because an operator key has leaked or a site was stolen: set it up again", app)
	case s.cfg.Gate.Check() != nil: // no outage of the relay
		return wire.Errorf(wire.CodeUnavailable, "%v", outgoing.ErrRehearsal).After(retryDelay)
	case r.site == "" && s.cfg.Cluster.AtSite():
		return s.sendThroughUplink(ctx, app, m)
	}
	return s.sendThroughRelay(ctx, app, r, &m)
}

func (s *Service) sendThroughUplink(ctx context.Context, app string, m Message) error {
	c := s.cfg.Cluster
	nodes := slices.DeleteFunc(c.Coordinators(), func(node string) bool { return !c.BeyondUplink(node) })
	if len(nodes) == 0 {
		e := wire.Errorf(wire.CodeUnavailable, "site %q is offline, and has no email relay of its own", c.Region)
		e.OfflineSite = c.Region
		return e.After(retryDelay)
	}
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	args := peerop.SendMailArgs{App: app, Mail: m}
	_, err := query.Call(ctx, s.cfg.Registry, geo.Rank(app, nodes)[0], peerop.SendMail, args)
	return err
}

func (s *Service) sendThroughRelay(ctx context.Context, app string, r *smtpRelay, m *Message) error {
	if err := r.acquire(ctx); err != nil {
		return err
	}
	defer r.release()
	f := s.deliver(ctx, app, r, m)
	switch {
	case f == nil:
		s.sent.Add(1)
		if stop := r.probing.Swap(nil); stop != nil { // its long pause would delay the notice of the next outage
			(*stop)()
		}
		s.noteOutcome(app, "")
		return nil
	case f.permanent:
		s.refused.Add(1)
	default:
		s.failed.Add(1)
	}
	// Neither a mistyped address nor a caller that has left says anything about the relay.
	if !(f.permanent && f.step == stepRecipient) && ctx.Err() != context.Canceled {
		s.noteOutcome(app, f.reason())
	}
	if f.step < stepRecipient {
		s.startProbe(app, r)
	}
	return f.wireError()
}

// startProbe starts a probe unless one is running.
func (s *Service) startProbe(app string, r *smtpRelay) {
	ctx, stop := context.WithCancel(s.cfg.Tasks.Context())
	if !r.probing.CompareAndSwap(nil, &stop) {
		stop()
		return
	}
	s.cfg.Tasks.Go(func() {
		defer stop()
		defer r.probing.CompareAndSwap(&stop, nil)
		s.probe(ctx, app, r)
	})
}

// noteOutcome informs the doctor. reason is "" after a success.
func (s *Service) noteOutcome(app, reason string) {
	s.cfg.Failures.Record(failures.Email, app, "relay", reason)
}

// probe logs in to a failing relay until that works or the settings change. So the doctor knows of an outage
// and of its end, however rarely the app sends.
func (s *Service) probe(ctx context.Context, app string, r *smtpRelay) {
	for n := 0; ; n++ {
		backoff.Sleep(ctx, backoff.Exponential(firstProbeDelay, maxProbeDelay, n))
		if v, _ := s.stored.Get(app); ctx.Err() != nil || s.relayIn(v) != r || s.isRevoked(app, r.storedRelay) {
			return
		}
		f := s.deliver(ctx, app, r, nil)
		if ctx.Err() != nil {
			return
		}
		if f == nil {
			s.noteOutcome(app, "")
			return
		}
		s.noteOutcome(app, f.reason())
		if n == 0 { // a probe has no recipient, so its error is fit for the log
			s.cfg.Log.Warn("cannot send an app's email", "app", app, "err", f.wireError().Message)
		}
	}
}

// acquire waits for one of the relay's connection slots.
func (r *smtpRelay) acquire(ctx context.Context) error {
	defer r.waiting.Add(-1)
	if r.waiting.Add(1) <= maxWaiting {
		select {
		case r.slots <- struct{}{}:
			return nil
		case <-ctx.Done():
		case <-time.After(sendTimeout):
		}
	}
	return wire.Errorf(wire.CodeOverloaded, "too many mails wait for the relay %s", r.Relay).After(retryDelay)
}

func (r *smtpRelay) release() { <-r.slots }
