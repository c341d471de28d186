package block

import (
	"context"
	"log/slog"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/conversations"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/room"
)

// Config configures a Service.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Replicas *replica.Replicas
	Lists    *conversations.Service
	Router   *router.Router
	Tasks    *tasks.Group
	Log      *slog.Logger
	// Usage limits sends. A change to a block list counts as one.
	Usage *usage.Meter
	// PushConsumers is push.Service.Consumers. A block can lower the badge.
	PushConsumers func(app string) string
}

// Service serves and enforces block lists.
type Service struct {
	cfg   Config
	rooms roomsCache
}

// New returns a Service, and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg}
	query.Handle(cfg.Registry, admin.Block, s.block)
	query.Handle(cfg.Registry, admin.Unblock, s.unblock)
	query.Handle(cfg.Registry, admin.Blocks, s.list)
	query.Handle(cfg.Registry, peerop.Blocked, s.blockedHere)
	query.Handle(cfg.Registry, peerop.MemberRooms, s.memberRoomsHere)
	cfg.Router.CheckPendingWith(s.checkPendingBan)
	cfg.Cluster.OnAppEnded(s.rooms.endApp)
	return s
}

func inboxOf(app, user string) room.ID { return room.ID{App: app, Room: room.InboxID(user)} }

// atInbox runs an operation on a replica of an inbox: this node if it has one, else the leader.
func atInbox[A, R any](ctx context.Context, s *Service, inbox room.ID, op admin.Op[A, R], args A) (none R, _ error) {
	loc, err := s.cfg.Router.Find(ctx, inbox)
	if err != nil {
		return none, err
	}
	if s.cfg.Replicas.Has(loc.Group) {
		return query.Call(ctx, s.cfg.Registry, s.cfg.Cluster.Node, op, args)
	}
	return query.CallLeader(ctx, s.cfg.Registry, loc.Group, op, args)
}
