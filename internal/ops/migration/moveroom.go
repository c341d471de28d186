package migration

import (
	"context"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// moveWait is how long one call waits for the move to finish.
const moveWait = time.Second

// moveRoom routes a move to the leader of the room's group. A request from another node is not forwarded again.
func (s *Service) moveRoom(ctx context.Context, from relay.Peer, a admin.MoveRoomArgs) (progress admin.RoomMove, err error) {
	id := room.ID{App: a.App, Room: a.Room}
	if err := id.Validate(); err != nil {
		return progress, cluster.WireError(err)
	}
	if id.App == directory.SystemApp {
		return progress, wire.Errorf(wire.CodeForbidden, "rooms of the app %q cannot be moved", directory.SystemApp)
	}
	if a.From == nil {
		if err := s.beginManualMove(ctx, id, a.Region); err != nil {
			return progress, err
		}
		location, err := s.cfg.Router.Find(ctx, id)
		if err != nil {
			return progress, err
		}
		a.From = &location.Group
	}
	group := *a.From
	leader, err := s.cfg.Router.Leader(group)
	switch {
	case err != nil:
		return progress, err
	case leader == s.cfg.Cluster.Node:
		return s.moveLocalRoom(ctx, id, group, a.Region)
	case from.Node != "":
		return progress, s.cfg.Replicas.NotLeader(group)
	}
	if progress, err = query.Call(ctx, s.cfg.Registry, leader, admin.MoveRoom, a); err != nil {
		s.cfg.Replicas.NoteLeaderError(group, err)
	}
	return progress, err
}

// moveLocalRoom moves a room out of a group that this node leads, and reports the progress.
func (s *Service) moveLocalRoom(ctx context.Context, id room.ID, group uint32, region string) (progress admin.RoomMove, err error) {
	dir := s.cfg.Cluster.State()
	to, err := dir.Home(id.App, id.Room, region)
	if err != nil {
		regions := strings.Join(liveRegions(s.cfg.Cluster.Nodes()), ", ")
		return progress, wire.Errorf(wire.CodeNotFound, "%v; regions are %s", wire.AsError(cluster.WireError(err)).Message, regions)
	}
	if site, _ := dir.Site(region); !site.MayStore(id.Room) {
		return progress, wire.Errorf(wire.CodeConflict, "room %q cannot move to the limited site %q, which stores only %s", id.Room, region, site.Pattern())
	}
	progress = admin.RoomMove{App: id.App, Room: id.Room, From: group, To: to, Region: region}
	if err := s.cfg.Replicas.Host().Barrier(ctx, group); err != nil {
		return progress, err
	}
	var state room.State
	var exists, departed, arriving bool
	var movedTo uint32
	err = s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		state, exists = room.Load(r, id)
		_, departed = room.Left(r, id)
		movedTo, _ = room.Moved(r, id)
		arriving = room.Arriving(r, id)
	})
	switch {
	case err != nil:
		return progress, err
	case arriving:
		return progress, wire.Errorf(wire.CodeUnavailable, "room %q is still arriving in group %d", id.Room, group).After(retryDelay)
	case state.Deleted:
		return progress, cluster.RoomDeleted(id)
	case !exists && movedTo == 0:
		return progress, noRoom(id)
	case departed:
		progress.To = movedTo
	case !exists:
		return progressAt(progress, dir, movedTo), nil
	default:
		if progress = progressAt(progress, dir, group); progress.Moved {
			return progress, nil
		}
	}
	if err := s.checkMove(id, group, progress.To, region); err != nil {
		return progress, err
	}
	mv := s.migrator.start(id, group, progress.To)
	switch {
	case mv == nil:
		return progress, wire.Errorf(wire.CodeShuttingDown, "the node is shutting down")
	case mv.to != progress.To:
		return progress, wire.Errorf(wire.CodeUnavailable, "room %q is moving to group %d; wait for that move to finish", id.Room, mv.to).After(moveWait)
	}
	select {
	case <-mv.done:
		if err = mv.err; err == nil {
			progress = progressAt(progress, dir, mv.to)
		}
	case <-time.After(moveWait):
	case <-ctx.Done():
	}
	mv.mu.Lock()
	defer mv.mu.Unlock()
	progress.Events, progress.Of, progress.PausedMs = mv.copied, mv.head, mv.paused.Milliseconds()
	return progress, err
}

// progressAt updates progress for a room that is now in group. The move is complete if that group
// has the requested region and the policy that the app's rules want; otherwise it continues from there.
// A closed region's group does not count for its successor, because it returns when that region opens.
func progressAt(progress admin.RoomMove, dir *directory.State, group uint32) admin.RoomMove {
	target, _ := dir.Group(progress.To)
	if g, _ := dir.Group(group); g.Pool() == target.Pool() && g.Class.Equal(target.Class) {
		progress.To, progress.Moved = group, true
	} else {
		progress.From = group
	}
	return progress
}

func noRoom(id room.ID) error {
	return wire.Errorf(wire.CodeNotFound, "room %q not found in app %q", id.Room, id.App)
}
