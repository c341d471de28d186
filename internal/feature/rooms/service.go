package rooms

import (
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/profile"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Config configures a Service.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Replicas *replica.Replicas
	Index    *index.Index
	Keys     *replica.Keys
	Router   *router.Router
	Profiles *profile.Service
	// Usage limits sends. A report counts as one.
	Usage *usage.Meter
	// IsAdmin and AdminMayInvite are the methods of access.Service.
	IsAdmin, AdminMayInvite func(app, user string) bool
}

// Service serves the room operations.
type Service struct {
	cfg         Config
	reportLimit reportLimiter
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg}
	cfg.Cluster.OnAppEnded(s.reportLimit.endApp)
	reg := cfg.Registry
	query.Handle(reg, admin.Rooms, s.list)
	query.Handle(reg, peerop.Rooms, s.listLocal)
	query.Handle(reg, admin.InvolvedRooms, s.listInvolved)
	query.Handle(reg, peerop.InvolvedRooms, s.listInvolvedLocal)
	query.Handle(reg, admin.FindRooms, s.find)
	query.Handle(reg, peerop.FindRooms, s.findLocal)
	query.Handle(reg, admin.MissingGroups, func(context.Context, relay.Peer, admin.NoArgs) ([]uint32, error) {
		return cfg.Cluster.UnreachableGroups(), nil
	})
	query.Handle(reg, admin.MentionReach, s.mentionReach)
	query.Handle(reg, admin.ShowRoom, func(ctx context.Context, p relay.Peer, a admin.ShowRoomArgs) (admin.RoomShown, error) {
		if a.Name != "" {
			if err := cfg.Profiles.AdmitQuery(p, a.Name); err != nil {
				return admin.RoomShown{}, err
			}
		}
		return s.show(ctx, peerop.ShowRoomArgs{App: p.App, Room: a.Room, After: a.After, Reader: p.Reader(), Name: a.Name})
	})
	query.Handle(reg, peerop.ShowRoom, s.showAtLeader)
	query.Handle(reg, admin.Reactions, s.reactions)
	query.Handle(reg, peerop.Reactions, s.reactionsAtLeader)
	query.Handle(reg, admin.OwnPermissions, s.permissions)
	query.Handle(reg, admin.AddReport, s.addReport)
	query.Handle(reg, admin.Reports, s.listReports)
	query.Handle(reg, admin.CloseReport, s.closeReport)
	return s
}

// askLeader runs an operation on the leader of a room whose data may pass through this node.
func askLeader[A, R any](ctx context.Context, s *Service, id room.ID, op admin.Op[A, R], args A) (R, error) {
	return router.AtRoom(ctx, s.cfg.Router, id, func(group uint32) (none R, _ error) {
		if err := s.cfg.Cluster.CheckTransit(id, group); err != nil {
			return none, err
		}
		return query.CallLeader(ctx, s.cfg.Registry, group, op, args)
	})
}

// readAsLeader reads the group of a room after a Raft barrier.
func (s *Service) readAsLeader(ctx context.Context, id room.ID, read func(consensus.Reader)) error {
	loc, err := s.cfg.Router.Find(ctx, id)
	if err != nil {
		return err
	}
	if err := s.cfg.Replicas.Host().Barrier(ctx, loc.Group); err != nil {
		return err
	}
	return s.cfg.Replicas.Read(loc.Group, read)
}

// mayRead reports whether a user may read a room. The reader "" is a server.
func mayRead(r consensus.Reader, id room.ID, reader string) bool {
	return reader == "" || room.MayRead(r, id, reader)
}

// noRoom is also the error for a room that the caller may not read.
func noRoom(id room.ID) error {
	return wire.Errorf(wire.CodeNotFound, "room %q does not exist", id.Room)
}
