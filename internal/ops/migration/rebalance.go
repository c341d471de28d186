package migration

import (
	"context"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// rebalanceDuration is how long one call waits for moves. They go on afterwards.
	rebalanceDuration = 3 * time.Second
	// maxConcurrentRebalances limits the rooms that leave a group at once.
	maxConcurrentRebalances = 8
	// maxRebalancedEvents makes long histories leave one at a time: no further move starts while the
	// leaving rooms have this many events.
	maxRebalancedEvents = maxConcurrentRebalances * maxLagAtDeparture
)

// rebalanceRooms handles peerop.RebalanceRooms. It moves the next few rooms of a group that this
// node leads. A call that runs out of time names its own start, so that the next one joins its moves.
func (s *Service) rebalanceRooms(ctx context.Context, _ relay.Peer, a peerop.DisplacedRoomsArgs) (page peerop.RebalancePage, err error) {
	dir := s.cfg.Cluster.State()
	if dir.Placement() < a.Placement {
		return page, wire.Errorf(wire.CodeStale, "placement %d has not reached node %q yet", a.Placement, s.cfg.Cluster.Node).After(cluster.RetryDelay)
	}
	if err := s.cfg.Replicas.Host().Barrier(ctx, a.Group); err != nil {
		return page, err
	}
	var rooms []room.Info
	err = s.cfg.Replicas.Read(a.Group, func(r consensus.Reader) {
		rooms = room.ListAll(r, room.ID{App: a.AfterApp, Room: a.AfterRoom}, replica.ScanPage)
	})
	if err != nil {
		return page, err
	}
	ctx, cancel := context.WithTimeout(ctx, rebalanceDuration)
	defer cancel()
	page.AfterApp, page.AfterRoom = a.AfterApp, a.AfterRoom
	var moves []*move
	var events uint64
	for i, r := range rooms {
		movable := !r.State.Deleted && r.ID.App != directory.SystemApp && !room.NodesOnly(r.ID.Room)
		switch to, displaced := s.rebalanceTarget(dir, r.ID, a.Group); {
		case !displaced || !movable:
		case !s.cfg.Cluster.HasSpaceForRooms(to):
			page.Failed++
		default:
			mv := s.migrator.startMove(&move{moveKey: moveKey{r.ID, a.Group}, to: to, progressed: time.Now(), throttled: r.State.Head})
			if mv == nil {
				return page, wire.Errorf(wire.CodeShuttingDown, "the node is shutting down")
			}
			moves, events = append(moves, mv), events+r.State.Head
		}
		full := len(moves) >= maxConcurrentRebalances || events >= maxRebalancedEvents
		yields := len(moves) > 0 && s.cfg.ShortOfCPU()
		if !full && !yields && i < len(rooms)-1 {
			continue
		}
		failed, finished := awaitMoves(ctx, moves)
		if !finished {
			return page, nil
		}
		page.Failed, page.AfterApp, page.AfterRoom = page.Failed+failed, r.ID.App, r.ID.Room
		moves, events = nil, 0
	}
	page.Done = len(rooms) < replica.ScanPage
	return page, nil
}

func awaitMoves(ctx context.Context, moves []*move) (failed int, finished bool) {
	for _, mv := range moves {
		select {
		case <-mv.done:
			if mv.err != nil {
				failed++
			}
		case <-ctx.Done():
			return failed, false
		}
	}
	return failed, true
}

// rebalanceTarget returns the group to which the placement assigns a room, if that is another group
// with the region and the policy of the given one. A room that has followed its users is assigned within
// its present region.
func (s *Service) rebalanceTarget(dir *directory.State, id room.ID, from uint32) (to uint32, ok bool) {
	to, err := dir.Locate(id.App, id.Room)
	if g, _ := dir.Group(from); err == nil && !dir.SamePool(from, to) && s.cfg.Cluster.HasLocality(id.App) {
		to, err = dir.Home(id.App, id.Room, g.Pool())
	}
	return to, err == nil && to != from && dir.SamePool(from, to)
}
