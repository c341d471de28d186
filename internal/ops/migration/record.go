package migration

import (
	"context"
	"crypto/rand"
	"log/slog"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// directoryTimeout bounds recording a move.
const directoryTimeout = 5 * time.Second

// recordMove makes lookups find a room that has arrived: by a redirect if its app has locality and it is
// not pinned, and otherwise by the directory.
func (m *migrator) recordMove(ctx context.Context, mv *move, at router.Location) error {
	c, id := m.cfg.Cluster, mv.id
	origin, _ := c.State().Locate(id.App, id.Room)
	if origin == at.Group && c.State().SamePool(mv.from, origin) {
		return nil // the placement leads there, and the directory could not list every room of a region
	}
	level := slog.LevelInfo
	if mv.automatic {
		level = slog.LevelDebug
	}
	m.cfg.Log.Log(ctx, level, "a room has moved", "app", id.App, "room", id.Room, "from", mv.from, "to", mv.to, "events", mv.head, "paused", mv.paused)
	ctx, cancel := context.WithTimeout(ctx, directoryTimeout)
	defer cancel()
	if !c.HasLocality(id.App) && !c.State().IsGlobal(id.App) {
		if joinsItsRule(c.State(), id, mv.from, at.Group) {
			return nil
		}
		return m.recordInDirectory(ctx, id, at.Group)
	}
	if !at.Unconfirmed {
		m.announcer.add(peerop.RoomLocation{App: id.App, Room: id.Room, Group: at.Group, Stay: at.Stay})
	}
	// With an outdated placement, the redirect could go to a group that lookups will stop asking.
	if err := m.cfg.Directory.CatchUp(ctx); err != nil {
		return err
	}
	if isPinned(c.State(), id) {
		return pin(ctx, m.cfg, id, at.Group)
	}
	return m.updateRedirect(ctx, mv, at)
}

// updateRedirect points the group that keeps a room's name to the room.
func (m *migrator) updateRedirect(ctx context.Context, mv *move, at router.Location) error {
	origin, err := m.cfg.Cluster.State().Locate(mv.id.App, mv.id.Room)
	switch {
	case err != nil:
		return cluster.WireError(err)
	case origin == mv.from, origin == at.Group:
		return nil
	case at.Unconfirmed: // the room has moved on, and that move updates the redirect
		return nil
	}
	_, err = m.cfg.Router.ProposeWait(ctx, origin, room.UpdateRedirect(mv.id, at.Group, at.Stay))
	if wire.Code(err) == wire.CodeStale && m.redirects(ctx, mv.id, origin) {
		// The group still has the copy of an earlier move, which may wait for this one to end. Its
		// redirect leads to the room through that move's target.
		return nil
	}
	if wire.Code(err) == wire.CodeExists {
		m.cfg.Log.Error("a room exists in two groups", "app", mv.id.App, "room", mv.id.Room, "groups", []uint32{origin, at.Group})
		return nil
	}
	return err
}

// redirects reports whether a group has a redirect for a room.
func (m *migrator) redirects(ctx context.Context, id room.ID, group uint32) bool {
	location, err := m.cfg.Router.Probe(ctx, group, id, true)
	return err == nil && location.Unconfirmed
}

// recordInDirectory writes a room's group to the directory, unless it is there already. A room that
// follows its users' homes is found through them and through redirects.
func (m *migrator) recordInDirectory(ctx context.Context, id room.ID, group uint32) error {
	dir := m.cfg.Cluster.State()
	places, err := dir.Places(id.App, id.Room)
	recorded := err == nil && len(places) == 1 && places[0] == group
	if recorded || dir.MayFollowHome(id.App, id.Room) {
		return nil
	}
	return pin(ctx, m.cfg, id, group)
}

// joinsItsRule reports whether a move takes a room from a group that breaks its residency rule to the one that
// the rule assigns. Lookups ask that group first, and the directory could not list every older room of a rule.
func joinsItsRule(dir *directory.State, id room.ID, from, to uint32) bool {
	source, _ := dir.Group(from)
	assigned, _ := dir.Locate(id.App, id.Room)
	return assigned == to && !isPinned(dir, id) && !residency.Within(source.Class, dir.Class(id.App, id.Room))
}

func isPinned(dir *directory.State, id room.ID) bool {
	by, _ := dir.Why(id.App, id.Room)
	return by == directory.ByException
}

// pin records a room's group in the directory.
func pin(ctx context.Context, cfg *Config, id room.ID, group uint32) error {
	dir := cfg.Cluster.State()
	if recorded, _ := dir.Locate(id.App, id.Room); recorded == group && isPinned(dir, id) && cfg.Cluster.HasLocality(id.App) {
		return nil
	}
	change, err := locationChange(dir, id, group)
	if err != nil {
		return err
	}
	return cfg.Directory.Change(ctx, rand.Text(), directory.SystemApp, change)
}

// locationChange returns the directory change that records a move. It tries the change on dir
// first, because a refused change would still stay in the directory's log.
func locationChange(dir *directory.State, id room.ID, group uint32) (directory.Change, error) {
	change := directory.Change{MoveRoom: directory.Exception{App: id.App, Room: id.Room, Group: group}}
	_, err := dir.Apply(change)
	return change, cluster.WireError(err)
}
