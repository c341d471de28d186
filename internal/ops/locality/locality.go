// Package locality moves the inboxes and rooms of an app to the regions where its users connect
// (docs/adr/0060-locality.md).
//
// The node of a user's session keeps the user's evidence.Record in the inbox. After an event,
// the leader of a room reads the records of its writers, asks geo.RegionFor, and has package migration
// move the room. Only the times of the next checks are in memory.
//
// Its tests run on clusters, in test/mesh/locality.
package locality

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

// sweepInterval is how often a node looks for connected users whose records are due, and forgets idle rooms.
const sweepInterval = 15 * time.Second

// Config lists what a Service needs.
type Config struct {
	Cluster   *cluster.Cluster
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Keys      *replica.Keys
	Router    *router.Router
	Directory *dirsync.Directory
	Log       *slog.Logger

	// Move is migration.Service.Move.
	Move func(ctx context.Context, id room.ID, from, to uint32) error
	// HomeRegion is home.Service.RegionOf.
	HomeRegion func(ctx context.Context, id room.ID) (string, error)
	// Streaming is streams.Service.Streaming.
	Streaming func(room.ID) bool
	// Handling is consumers.Set.Handling.
	Handling func(consumer.Key) bool
	// IsBot reports whether a user is one of an app's bots.
	IsBot func(app, user string) bool

	// Restless is testhook.Hooks.RestlessRooms.
	Restless bool
	// ShortOfCPU reports whether moves should wait.
	ShortOfCPU func() bool
}

// Service records where users connect, and moves the rooms that this node leads.
type Service struct {
	cfg      Config
	users    *connectedUsers
	schedule *schedule
	// changed receives after a change of the directory.
	changed chan struct{}
	moving  sync.WaitGroup
	// A move holds an element of one of these while it runs.
	smallMoves, largeMoves chan struct{}

	localSends, remoteSends, moves atomic.Uint64
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{
		cfg: cfg, users: newConnectedUsers(), schedule: newSchedule(), changed: make(chan struct{}, 1),
		smallMoves: make(chan struct{}, maxSmallMoves), largeMoves: make(chan struct{}, maxLargeMoves),
	}
	query.Handle(cfg.Registry, peerop.ExplainLocality, s.explainHere)
	cfg.Replicas.Observe(replica.Observer{Event: s.committed})
	cfg.Router.OnPublished(s.countSend)
	cfg.Directory.Watch(dirsync.Watcher{After: s.directoryChanged})
	return s
}

// Run works until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	defer s.moving.Wait()
	defer s.schedule.stop()
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() { serve(ctx, s.users.due, maxConcurrentRecords, s.recordUser) })
	loops.Go(func() { serve(ctx, s.schedule.due, maxConcurrentChecks, s.checkRoom) })
	loops.Go(func() { s.watchRegions(ctx) })
	for backoff.Sleep(ctx, sweepInterval); ctx.Err() == nil; backoff.Sleep(ctx, sweepInterval) {
		if s.cfg.Cluster.RoomsCanMove() {
			s.users.queueDue(s.cfg.Cluster.HasLocality)
			s.schedule.forgetIdle()
		}
	}
	return nil
}

// serve calls work for the items of a queue, with at most limit calls at once, until ctx ends.
func serve[T any](ctx context.Context, queue <-chan T, limit int, work func(context.Context, T)) {
	var calls sync.WaitGroup
	defer calls.Wait()
	slots := make(chan struct{}, limit)
	for {
		select {
		case item := <-queue:
			slots <- struct{}{}
			calls.Go(func() {
				defer func() { <-slots }()
				work(ctx, item)
			})
		case <-ctx.Done():
			return
		}
	}
}

func (s *Service) countSend(id room.ID, _ string) {
	c := s.cfg.Cluster
	if c.HoldsAllRooms() || s.regionOf(id) == c.Region {
		s.localSends.Add(1)
	} else {
		s.remoteSends.Add(1)
	}
}

// regionOf returns the region in which a room was last seen.
func (s *Service) regionOf(id room.ID) string {
	g, _ := s.cfg.Cluster.State().Group(s.cfg.Router.LikelyGroup(id))
	return g.Region
}

// Sends counts this node's committed client sends whose room was in its region, and in another.
func (s *Service) Sends() (local, remote uint64) { return s.localSends.Load(), s.remoteSends.Load() }

var (
	metricSends = metric.New("region_sends_total", "Committed client sends, by the node's region and by whether the room was local or remote.", "region", "room")
	metricMoves = metric.New("locality_moves_total", "Rooms and inboxes that this node has moved to their users' region.")
)

// Collect reports the sends and the moves.
func (s *Service) Collect(sink metric.Sink) {
	sink.Counter(metricSends, s.localSends.Load(), s.cfg.Cluster.Region, "local")
	sink.Counter(metricSends, s.remoteSends.Load(), s.cfg.Cluster.Region, "remote")
	sink.Counter(metricMoves, s.moves.Load())
}
