// Package channels lists and finds public channels, and adds newcomers to an app's default ones.
//
// A public channel is a room that any user may read and join. A replica keeps the names of its group's
// channels in memory (catalogs.go). They only select candidates: each result is read from the store. A
// search for an exact name follows a Raft barrier. Browsing asks a near replica, which refuses if it is
// more than two seconds behind. A search in the copy of a limited site can lag further (limitedsites.go).
//
// In a team's app, a pre-send step keeps the names of public channels unique (unique.go).
//
// Its cluster tests are in test/mesh/messaging/channels_test.go and test/mesh/access/team_channels_*_test.go.
package channels

import (
	"context"
	"log/slog"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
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
	Index    *index.Index
	Keys     *replica.Keys
	Router   *router.Router
	Tasks    *tasks.Group
	Log      *slog.Logger
	Usage    *usage.Meter
	// ShowRoom is rooms.Service.Show, and Record is audit.Log.Record.
	ShowRoom func(ctx context.Context, id room.ID, after, reader string) (admin.RoomShown, error)
	Record   func(app string, e admin.AuditEntry)
	// Offline is peer.Peers.Offline.
	Offline func() bool
}

// Service serves the list of channels.
type Service struct {
	cfg      Config
	catalogs *catalogs
	turns    turns
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, catalogs: newCatalogs(cfg)}
	s.turns.last, s.turns.known = map[room.ID]*turn{}, map[room.ID]bool{}
	cfg.Cluster.OnAppEnded(s.turns.forgetRooms)
	query.Handle(cfg.Registry, admin.Channels, s.list)
	query.Handle(cfg.Registry, peerop.Channels, s.listHere)
	return s
}

// Run removes old names from memory until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	for ; ctx.Err() == nil; backoff.Sleep(ctx, sweepInterval) {
		s.catalogs.sweep()
	}
	return nil
}
