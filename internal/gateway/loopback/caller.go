package loopback

import (
	"context"

	"github.com/starling-im/starling/api"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/wire"
)

// Authenticate returns a caller with the identity of token. It is the argument of api.New.
func (p *Pool) Authenticate(token string) (api.Caller, error) {
	id, err := p.cfg.Identify(token)
	if err != nil {
		return nil, err
	}
	return &caller{pool: p, id: id, token: token}, nil
}

// Caller returns a caller with an identity that is already verified.
func (p *Pool) Caller(id edge.Identity) api.Caller { return &caller{pool: p, id: id} }

// caller makes requests over the session of one identity.
type caller struct {
	pool  *Pool
	id    edge.Identity
	token string // empty if the identity was verified elsewhere
}

// Ask implements api.Caller.
func (c *caller) Ask(ctx context.Context, request *wire.Frame) (*wire.Frame, error) {
	s, err := c.pool.acquire(c.id)
	if err != nil {
		return nil, err
	}
	defer c.pool.release(s)
	c.pool.cfg.CountCall(c.id.App)
	setAttempt(request, s.attempt.Add(1))
	return s.Ask(ctx, request)
}

// AskAll implements api.Caller.
func (c *caller) AskAll(ctx context.Context, requests []*wire.Frame) ([]*wire.Frame, []error) {
	answers, errs := make([]*wire.Frame, len(requests)), make([]error, len(requests))
	s, err := c.pool.acquire(c.id)
	if err != nil {
		for i := range errs {
			errs[i] = err
		}
		return answers, errs
	}
	defer c.pool.release(s)
	c.pool.cfg.CountCall(c.id.App)
	attempt := s.attempt.Add(1)
	waits := make([]func(context.Context) (*wire.Frame, error), len(requests))
	for i, request := range requests {
		setAttempt(request, attempt)
		waits[i] = s.Start(request)
	}
	for i, wait := range waits {
		answers[i], errs[i] = wait(ctx)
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
