package forward

import (
	"context"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// sourceTimeout limits how long a forward waits for its source.
const sourceTimeout = 5 * time.Second

// Config configures a Service.
type Config struct {
	Cluster *cluster.Cluster
	Router  Router
	Tasks   *tasks.Group

	// Inbox reads a source without the messages that its reader has hidden.
	Inbox Inbox
}

// Router is the part of router.Router that knows where content may be stored.
type Router interface {
	MayCopy(ctx context.Context, from, to room.ID) (bool, error)
}

// Inbox is the part of inbox.Service that reads history.
type Inbox interface {
	History(ctx context.Context, p relay.Peer, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error)
}

// Service resolves forwards. It has no background work.
type Service struct {
	cfg Config
}

// New returns a Service.
func New(cfg Config) *Service { return &Service{cfg: cfg} }

// PreSend returns the step that replaces a forward with its copy.
func (s *Service) PreSend() router.Step { return router.Step{Name: "forward", Plan: s.plan} }

func (s *Service) plan(c room.Command) (router.Plan, error) {
	plan := router.Plan{Command: c}
	// With an author, it comes from a backend that supplies the content too.
	if c.Detail != nil && c.Detail.Forward != nil && c.Detail.Forward.User == "" {
		plan.Wait, plan.MapError = s.resolver()
	}
	return plan, nil
}

// resolver returns the function that resolves one forward, and the one that reports its refusal.
//
// A retry must get the first ack, although the source may have been edited or deleted since. So the
// client_msg_id alone identifies a copy, and a forward that is refused still looks for an earlier ack.
func (s *Service) resolver() (router.WaitFunc, func(error) error) {
	var refusal error
	resolve := func(c room.Command) (room.Command, error) {
		p, err := s.check(&c)
		if err != nil {
			return c, err
		}
		ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), sourceTimeout)
		defer cancel()
		copied, err := s.resolve(ctx, p, c)
		switch {
		case err == nil:
			copied.Options |= room.Rewritten
			return copied, nil
		case isTransient(err):
			return c, wire.Errorf(wire.CodeUnavailable, "cannot read the message to forward now").After(time.Second)
		}
		refusal, c.Options, c.Detail = err, room.RetryOnly, nil
		return c, nil
	}
	return resolve, func(err error) error {
		if refusal != nil && wire.Code(err) == wire.CodeNotFound {
			return refusal
		}
		return err
	}
}

// check validates a forward, and returns the identity of its session.
func (s *Service) check(c *room.Command) (*relay.Peer, error) {
	p, ok := origin.Peer(c.Caller).(*relay.Peer)
	switch d := c.Detail; {
	case !ok:
		return nil, wire.Errorf(wire.CodeForbidden, "only a client's session can forward a message")
	case d.Imported() || d.Forward.TS != 0:
		return nil, wire.Errorf(wire.CodeBadRequest, "a forward with a time must also have its original author (forward.user) and its content")
	case c.Kind != room.Message:
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid kind %v: a forward must be a message", c.Kind)
	case c.Content != "" || c.Type != "" || d.Attachments != "":
		return nil, wire.Errorf(wire.CodeBadRequest, "a forward must not have content, a type or attachments: they are copied; send a comment as another message")
	}
	return p, s.cfg.Cluster.Require(directory.LevelConsumers, "forwarding messages")
}

// isTransient reports whether a read may succeed later.
func isTransient(err error) bool { return wire.Code(err) == "" || wire.AsError(err).Retryable }
