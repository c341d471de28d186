package migration

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/core/upstream"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Config lists what a Service needs.
type Config struct {
	Cluster   *cluster.Cluster
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Router    *router.Router
	Upstream  *upstream.Upstream
	Directory *dirsync.Directory
	Hub       *relay.Hub
	Log       *slog.Logger

	// ExplainGroup returns the plan of any group; see placement.Reconciler.Explain.
	ExplainGroup func(ctx context.Context, group uint32) (admin.GroupPlan, error)
	// HomeRegion is home.Service.RegionOf.
	HomeRegion func(ctx context.Context, id room.ID) (string, error)
	// ExplainLocality is locality.Service.Explain.
	ExplainLocality func(ctx context.Context, id room.ID, group uint32) (string, error)
	// CarryErasures is retention.Service.CarryErasures.
	CarryErasures func(ctx context.Context, id room.ID, from, to uint32) error
	// ServedDuringCut is retention.Service.ServedDuringCut.
	ServedDuringCut func(group uint32) bool
	// ScheduleScrub is retention.Service.ScheduleScrub.
	ScheduleScrub func(group uint32) error
	// SaveDeparted is recovery.Service.SaveDeparted.
	SaveDeparted func(ctx context.Context, group uint32, id room.ID) error
	// PauseConsumers is consumers.Set.Pause.
	PauseConsumers func(ctx context.Context, key consumer.Key, to uint32) (_ consumers.Progress, resume func())
	// MovesPerHour limits the rooms of apps without locality that this node moves to its region by
	// itself. Zero disables that.
	MovesPerHour int

	// FastHoming makes automatic moves wait for minutes instead of a day, for tests.
	FastHoming bool
	// DropArrival, if set, drops the last command of a move whenever it returns true, for tests.
	DropArrival func() bool
	// ShortOfCPU reports whether rooms should leave for new groups one at a time.
	ShortOfCPU func() bool
}

// Service moves rooms between groups.
type Service struct {
	cfg      Config
	migrator *migrator
	settler  *settler
	realign  *realigner
	revived  *revivedRooms
	traffic  *trafficStats
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, traffic: newTrafficStats(cfg.Cluster.Started)}
	s.migrator = newMigrator(&s.cfg)
	s.settler = &settler{cfg: &s.cfg, migrator: s.migrator}
	s.realign = &realigner{cfg: &s.cfg}
	s.revived = newRevivedRooms(&s.cfg, s.migrator)
	reg := cfg.Registry
	query.Handle(reg, admin.MoveRoom, s.moveRoom)
	query.Handle(reg, admin.UnpinRoom, s.unpin)
	query.Handle(reg, admin.AdviseRoom, s.adviseRoom)
	query.Handle(reg, admin.ExplainRoom, s.explainRoom)
	query.Handle(reg, peerop.RoomTraffic, s.roomTraffic)
	query.Handle(reg, admin.SettlePlacement, s.settler.settle)
	query.Handle(reg, peerop.DisplacedRooms, s.settler.displacedRooms)
	query.Handle(reg, peerop.RebalanceRooms, s.rebalanceRooms)
	query.Handle(reg, peerop.DelegateRooms, s.delegateRooms)
	query.Handle(reg, peerop.MovedRooms, s.revived.movedRooms)
	query.Handle(reg, peerop.UnconfirmedRecoveries, s.unconfirmedRecoveries)
	query.Handle(reg, admin.ConfirmLoss, s.confirmLoss)
	query.Handle(reg, peerop.BusyRooms, s.busyRooms)
	query.Handle(reg, admin.PreviewLocality, s.previewLocality)
	cfg.Directory.Watch(dirsync.Watcher{After: s.observeDelegations})
	cfg.Directory.Watch(dirsync.Watcher{After: s.realign.observe})
	cfg.Directory.Watch(dirsync.Watcher{After: s.migrator.restores.observe})
	cfg.Router.OnPublished(func(id room.ID, user string) { s.traffic.recordSend(id, user, time.Now()) })
	cfg.Replicas.OnDelivered(func(id room.ID, clients int) { s.traffic.recordDelivery(id, clients, time.Now()) })
	cfg.Cluster.OnAppEnded(s.traffic.endApp)
	return s
}

// Settle continues to finalize the placement, as admin.SettlePlacement does.
func (s *Service) Settle(ctx context.Context) (admin.SettleInfo, error) {
	return s.settler.settle(ctx, relay.Peer{User: directory.SystemApp}, admin.NoArgs{})
}

// Move moves a room out of a group that this node leads, behind other traffic, and waits until it has
// arrived. The move goes on if ctx ends.
func (s *Service) Move(ctx context.Context, id room.ID, from, to uint32) error {
	mv := s.migrator.startMove(&move{moveKey: moveKey{id, from}, to: to, progressed: time.Now(), automatic: true})
	if mv == nil {
		return wire.Errorf(wire.CodeShuttingDown, "the node is shutting down")
	}
	select {
	case <-mv.done:
		return mv.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// BeforeRecovery must be called before this node recovers a group with loss.
func (s *Service) BeforeRecovery(group uint32) { s.revived.expect(group) }

// Run runs moves until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var loops sync.WaitGroup
	loops.Go(func() { s.migrator.run(ctx) })
	loops.Go(func() { (&delegator{cfg: &s.cfg}).run(ctx) })
	loops.Go(func() { s.realign.run(ctx) })
	loops.Go(func() { s.revived.run(ctx) })
	loops.Go(func() { s.migrator.announcer.run(ctx) })
	if s.cfg.MovesPerHour > 0 {
		loops.Go(func() { newAutoMover(s).run(ctx) })
	}
	loops.Wait()
	return nil
}
