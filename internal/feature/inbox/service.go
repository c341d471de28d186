package inbox

import (
	"context"
	"log/slog"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/revocations"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/conversations"
	"github.com/starling-im/starling/internal/feature/home/localstore"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Config configures a Service.
type Config struct {
	Cluster     *cluster.Cluster
	Revocations *revocations.Mirror
	Registry    *query.Registry
	Replicas    *replica.Replicas
	Keys        *replica.Keys
	Router      *router.Router
	Hub         *relay.Hub
	Local       *localstore.Store
	Lists       *conversations.Service
	Tasks       *tasks.Group
	Log         *slog.Logger

	// ShowRoom describes a room to a reader, with the page of its users that follows
	// after (rooms.Service.Show).
	ShowRoom func(ctx context.Context, id room.ID, after, reader string) (admin.RoomShown, error)
	// RefreshPresence makes the node read a user's last-seen state again
	// (relay.Signals.Look). It may block.
	RefreshPresence func(relay.Subject)
	// FilterPending applies an app's filters to pending sends (filter.Service.Pending).
	FilterPending func(app string, p *wire.Pending) *wire.Pending
}

// Service reads and writes inboxes on behalf of their users.
type Service struct {
	cfg       Config
	scheduler scheduler
	roomScans chan struct{} // a semaphore

	pendingLists pendingLists
}

// New returns a Service, and registers its operation and its commit observer.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, roomScans: make(chan struct{}, maxRoomScans)}
	s.scheduler = scheduler{cfg: &s.cfg, cursors: map[uint32][]byte{}, deferred: map[dueKey]time.Time{}}
	s.pendingLists.lists = map[room.ID][]*pendingList{}
	cfg.Router.OnDirectPending(s.pendingLists.changed)
	query.Handle(cfg.Registry, admin.Readers, s.readers)
	query.Handle(cfg.Registry, peerop.ListedRooms, s.listedRoomsHere)
	cfg.Replicas.Observe(replica.Observer{Event: s.observeSeen, Moved: s.refreshPresence})
	cfg.Cluster.OnAppEnded(s.scheduler.endApp)
	return s
}

// Run sends scheduled messages and deletes expired ones until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	s.scheduler.run(ctx)
	return nil
}

// inboxOf returns the ID of a user's inbox.
func inboxOf(app, user string) room.ID { return room.ID{App: app, Room: room.InboxID(user)} }

// conversation returns what a user's inbox records about a room, or nil.
func (s *Service) conversation(ctx context.Context, id room.ID, user string, linearizable bool) (*wire.Conversation, error) {
	h := &wire.History{Limit: router.HeadOnly, User: user, Linearizable: linearizable, Conversation: &wire.Conversation{Room: id.Room}}
	page, err := s.cfg.Router.Read(ctx, inboxOf(id.App, user), h, 0)
	if err != nil {
		return nil, err
	}
	return page.Conversation, nil
}
