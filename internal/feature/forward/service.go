package forward

import (
	"cmp"
	"context"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/core/cluster"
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
	Router  *router.Router
	Tasks   *tasks.Group

	// History reads a page without the messages that its reader has hidden (inbox.Service.History).
	History func(ctx context.Context, p relay.Peer, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error)
}

// Service resolves forwards. It has no background work.
type Service struct {
	cfg  Config
	gate *hook.Gate // holds a sender's messages while a source is read
}

// New returns a Service and registers it with the router. It must be called before the components
// that check messages register theirs.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, gate: hook.NewGate(cfg.Router.GenerationCounter(), cfg.Tasks.Go)}
	cfg.Router.Intercept(s.intercept)
	return s
}

// intercept replaces a forward with its copy. The sender's later messages to the room wait for it.
func (s *Service) intercept(c room.Command, generation uint64, next router.SendFunc, done router.Done) {
	lane := hook.Lane{Room: c.ID, Sender: cmp.Or(c.Sender, c.User)}
	// With an author, it comes from a backend that supplies the content too.
	isForward := c.Detail != nil && c.Detail.Forward != nil && c.Detail.Forward.User == ""
	if !isForward && !s.gate.Holds(lane) {
		next(c, generation, done)
		return
	}
	var resolve hook.Ask
	if isForward {
		resolve, done = s.resolver(done)
	}
	// The command keeps its own generation, because earlier commands bypassed the gate and may fail
	// while this one waits.
	send := func(c room.Command, _ uint64, done router.Done) { next(c, generation, done) }
	s.gate.Pass(lane, c, generation, false, resolve, send, done)
}

// resolver returns the function that resolves one forward, and the Done for its outcome.
//
// A retry must get the first ack, although the source may have been edited or deleted since. So the
// client_msg_id alone identifies a copy, and a forward that is refused still looks for an earlier ack.
func (s *Service) resolver(done router.Done) (hook.Ask, router.Done) {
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
	return resolve, func(ack *wire.Ack, err error) {
		if refusal != nil && wire.Code(err) == wire.CodeNotFound {
			err = refusal
		}
		done(ack, err)
	}
}

// check validates a forward, and returns the identity of its session.
func (s *Service) check(c *room.Command) (*relay.Peer, error) {
	p, ok := c.Caller.(*relay.Peer)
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
