package missed

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/conversations"
	"github.com/starling-im/starling/internal/feature/email"
	"github.com/starling-im/starling/internal/feature/profile"
	"github.com/starling-im/starling/internal/feature/push"
	"github.com/starling-im/starling/internal/feature/usage/keylimit"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

const (
	// consumerName is stored in backlog records and must never change.
	consumerName = "missed"
	// maxRooms limits the rooms and inboxes in a node's memory; a scan finds the others.
	maxRooms = 128 << 10
	// maxConcurrentVisits limits those that are examined at once.
	maxConcurrentVisits = 256
	// visitTimeout covers the reads for one mail, and the relay's answer.
	visitTimeout = 2 * time.Minute
	// maxAge is how long a message is worth a mail.
	maxAge = 7 * 24 * time.Hour
)

// Config configures a Service.
type Config struct {
	Cluster   *cluster.Cluster
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Keys      *replica.Keys
	Router    *router.Router
	Consumers *consumers.Set
	Log       *slog.Logger

	Email    *email.Service
	Profiles *profile.Service
	Lists    *conversations.Service
	Push     *push.Service

	// Offline is peer.Peers.Offline.
	Offline func() bool
	// UsesSingleSignOn is access.Service.UsesSingleSignOn.
	UsesSingleSignOn func(ctx context.Context, app, user string) (bool, error)
}

// Service sends the mails, and serves their unsubscribe links.
type Service struct {
	cfg          Config
	unsubscribes *keylimit.Limiter // by network address

	mu      sync.Mutex
	sending map[string]int // by app, the mails under way
}

// New returns a Service, and registers its operation and its consumer.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, sending: map[string]int{}}
	s.unsubscribes = keylimit.New(unsubscribeInterval, unsubscribeBurst)
	query.Handle(cfg.Registry, peerop.HandOverMissed, s.accept)
	cfg.Consumers.Add(consumers.Consumer{
		Name: consumerName, Wants: s.wants, Visit: s.visit, Timeout: visitTimeout,
		MaxConcurrent: maxConcurrentVisits, MaxRooms: maxRooms, WaitsForRestore: true,
	})
	return s
}

// wants selects the events of rooms. A handover marks the inbox by itself.
func (s *Service) wants(app directory.App, c *room.Command) bool {
	if app.StoreVersion == "" || !isWorthMail(c.Kind, c.Detail) {
		return false
	}
	if addressed := hasMentions(c.Detail) || room.Parties(c.ID.Room) != nil; !addressed || room.NodesOnly(c.ID.Room) {
		return false
	}
	// While this node downloads the settings, it marks the event. Otherwise it would never be mailed.
	current := s.cfg.Email.Current(app.Name)
	_, enabled := s.cfg.Email.Delay(app.Name)
	return enabled || !current
}

func (s *Service) visit(ctx context.Context, r consumer.Range, state *any) (consumer.Result, error) {
	pace, enabled, err := s.pace(ctx, r.ID.App)
	switch {
	case err != nil:
		return consumer.Result{}, err
	case !enabled:
		return consumer.Result{Delivered: r.Head}, nil
	case ownerOf(r.ID) != r.ID.Room:
		return s.visitInbox(ctx, r, pace, stateOf[inboxProgress](state))
	}
	return s.visitRoom(ctx, r, pace, stateOf[roomProgress](state))
}

func stateOf[T any](state *any) *T {
	if *state == nil {
		*state = new(T)
	}
	return (*state).(*T)
}

// pace has the times that follow from an app's delay.
type pace struct {
	// delay is how long a message stays unread before it is mailed, and the least time between a user's mails.
	delay time.Duration
}

// gather is how long a room collects messages before it hands them over. Most are read by then, and cost
// their inbox no write.
func (p pace) gather() time.Duration { return p.delay / 15 }

// settle is how long an inbox waits after a late handover or a cut. It exceeds the pause between retries,
// so that the other rooms and the user's read marks arrive in time for the same mail.
func (p pace) settle() time.Duration { return p.delay / 5 }

// retryDelay is the pause after a number of failures in a row.
func (p pace) retryDelay(failures int) time.Duration {
	return consumer.RetryDelay(time.Second, max(time.Second, min(p.gather(), time.Minute)), failures)
}

// pace returns an app's times, and whether it sends mail.
func (s *Service) pace(ctx context.Context, app string) (_ pace, enabled bool, _ error) {
	if err := s.cfg.Email.Ready(ctx, app); err != nil {
		return pace{}, false, err
	}
	delay, enabled := s.cfg.Email.Delay(app)
	return pace{delay}, enabled, nil
}

// localTime converts a time of the cluster's clock, in Unix milliseconds, for consumer.Result.RetryAt.
func (s *Service) localTime(ms int64) time.Time {
	return time.Now().Add(time.UnixMilli(ms).Sub(s.cfg.Cluster.Now()))
}

func inboxOf(app, user string) room.ID { return room.ID{App: app, Room: room.InboxID(user)} }

func ownerOf(inbox room.ID) string { return strings.TrimPrefix(inbox.Room, room.InboxID("")) }
