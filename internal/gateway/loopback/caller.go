package loopback

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/api"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/wire"
)

// responseGrace is how long a request that has begun may wait for its response once its credential
// is revoked. A send during a key rotation thus gets its ack.
const responseGrace = time.Second

// Authenticate returns a caller with the identity of token. It is the argument of api.New.
func (p *Pool) Authenticate(token string) (api.Caller, error) {
	credential, err := p.cfg.Door.Authenticate(token)
	if err != nil {
		return nil, err
	}
	return &caller{pool: p, credential: credential, token: token}, nil
}

// Caller returns a caller with a credential.
func (p *Pool) Caller(credential *edge.Credential) api.Caller {
	return &caller{pool: p, credential: credential}
}

// Vouched returns a caller with an identity that is already verified; see edge.Door.Vouch.
func (p *Pool) Vouched(id edge.Identity, check func() error) api.Caller {
	return p.Caller(p.cfg.Door.Vouch(id, check))
}

// caller makes requests over the session of one identity.
type caller struct {
	pool       *Pool
	credential *edge.Credential
	token      string // empty if the identity was verified elsewhere
}

// with calls request with the caller's session, unless the credential is no longer valid. The
// context of request ends grace after the credential expires or is revoked.
func (c *caller) with(ctx context.Context, grace time.Duration, request func(context.Context, *session) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if until := c.credential.Until; !until.IsZero() {
		defer time.AfterFunc(time.Until(until)+grace, cancel).Stop()
	}
	// The session comes first, so that the check proves that it belongs to the credential's app.
	s, err := c.pool.acquire(c.credential.Identity)
	if err != nil {
		return err
	}
	defer c.pool.release(s)
	unwatch, err := c.credential.Watch(func(error) { time.AfterFunc(grace, cancel) })
	if err != nil {
		return err
	}
	defer unwatch()
	c.pool.cfg.CountCall(s.id.App)
	if err := request(ctx, s); err != nil {
		return c.explain(err)
	}
	return nil
}

// explain replaces the error of an interrupted request if the credential is no longer valid.
// The deletion of an app can interrupt a request with not_found.
func (c *caller) explain(err error) error {
	if e := wire.AsError(err); !e.Unknown() && e.Code != wire.CodeNotFound {
		return err
	}
	return cmp.Or(c.credential.Err(), err)
}

// Ask implements api.Caller.
func (c *caller) Ask(ctx context.Context, request *wire.Frame) (answer *wire.Frame, err error) {
	err = c.with(ctx, responseGrace, func(ctx context.Context, s *session) error {
		answer, err = s.start(request)(ctx)
		return err
	})
	return answer, err
}

// AskAll implements api.Caller.
func (c *caller) AskAll(ctx context.Context, requests []*wire.Frame) ([]*wire.Frame, []error) {
	answers, errs := make([]*wire.Frame, len(requests)), make([]error, len(requests))
	err := c.with(ctx, responseGrace, func(ctx context.Context, s *session) error {
		for i, wait := range s.startAll(requests) {
			if answers[i], errs[i] = wait(ctx); errs[i] != nil {
				errs[i] = c.explain(errs[i])
			}
		}
		return nil
	})
	if err != nil {
		return answers, slices.Repeat([]error{err}, len(requests))
	}
	return answers, errs
}

// EraseApp implements api.Caller.
func (c *caller) EraseApp(ctx context.Context, app string) error {
	return erase.AppOrdered(ctx, c, app)
}

// Query implements erase.Mesh.
func (c *caller) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	answer, err := c.Ask(ctx, &wire.Frame{Body: &wire.Frame_Query{Query: &wire.Query{What: what, Args: args}}})
	return answer.GetAnswer().GetJson(), err
}

// A waitFunc waits for the response to a request.
type waitFunc = func(context.Context) (*wire.Frame, error)

// start queues the only request of a call.
func (s *session) start(request *wire.Frame) waitFunc {
	s.starting.Lock()
	defer s.starting.Unlock()
	s.attempt++
	setAttempt(request, s.attempt)
	return s.Start(request)
}

// startAll queues the requests of a call, up to the first for which the session has no space.
// No other call comes between them: its higher attempt would let them pass one that has failed.
func (s *session) startAll(requests []*wire.Frame) []waitFunc {
	s.starting.Lock()
	defer s.starting.Unlock()
	s.attempt++
	waits := make([]waitFunc, len(requests))
	var err error
	for i, request := range requests {
		if err == nil || !wire.AsError(err).Retryable {
			setAttempt(request, s.attempt)
			waits[i], err = s.tryStart(request)
		}
		if failure := err; failure != nil {
			waits[i] = func(context.Context) (*wire.Frame, error) { return nil, failure }
		}
	}
	return waits
}

// tryStart is Start, but returns the error at once if the request was not queued.
func (s *session) tryStart(request *wire.Frame) (waitFunc, error) {
	type response struct {
		frame *wire.Frame
		err   error
	}
	responses := make(chan response, 1)
	err := s.TryCall(request, func(f *wire.Frame, err error) { responses <- response{f, err} })
	return func(ctx context.Context) (*wire.Frame, error) {
		select {
		case r := <-responses:
			return r.frame, r.err
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}, err
}

// setAttempt assigns a write to an attempt. Calls are not ordered among themselves, so
// each is its own attempt: a failed call must not block later ones.
func setAttempt(request *wire.Frame, attempt uint32) {
	switch body := request.Body.(type) {
	case *wire.Frame_Publish:
		body.Publish.Attempt = attempt
	case *wire.Frame_Create:
		body.Create.Attempt = attempt
	}
}
