// Package colocate keeps a room's companion in the room's region, so that its functions run while
// other regions are unreachable.
package colocate

import (
	"context"
	"log/slog"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/function/journal"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Placer creates and moves companions.
type Placer struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Router   *router.Router
	Log      *slog.Logger
	// MayHaveState reports whether some function can have effects in a room.
	MayHaveState func(room.ID) bool
}

// Place prepares a room of a group that this node leads for a time without other regions.
// It creates the companion now if that needs them. If follow is set, it also moves the companion here.
func (p Placer) Place(ctx context.Context, group uint32, id room.ID, follow bool) error {
	dir, companion := p.Cluster.State(), room.ID{App: id.App, Room: room.Companion(id.Room)}
	here, _ := dir.Group(group)
	// The second case is a room that was moved to get another policy.
	elsewhere := func(group uint32) bool {
		g, _ := dir.Group(group)
		return g.Region != here.Region || !g.Class.Equal(here.Class) && here.Class.Equal(dir.Class(id.App, id.Room))
	}
	places, err := dir.Places(companion.App, companion.Room)
	mayBeElsewhere := slices.ContainsFunc(places, elsewhere) || follow && p.Cluster.HasLocality(id.App)
	if err != nil || !mayBeElsewhere {
		return nil
	}
	if elsewhere(places[0]) && !follow {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	page, err := p.Router.Read(ctx, companion, &wire.History{Limit: router.HeadOnly}, 0)
	if err != nil {
		return err
	}
	if page.HeadSeq == 0 {
		if !p.MayHaveState(id) {
			return nil
		}
		if err := journal.New(p.Router, id, "").Create(ctx); err != nil {
			return err
		}
	}
	loc, err := p.Router.Find(ctx, companion)
	if err != nil || !follow || !elsewhere(loc.Group) {
		return err
	}
	by, _ := dir.Why(id.App, id.Room)
	takesException := by != directory.ByException && !p.Cluster.HasLocality(id.App) // their number is limited
	if dir.Paused() || dir.Crowded() && takesException {
		return nil
	}
	args := admin.MoveRoomArgs{App: id.App, Room: companion.Room, Region: here.Pool(), From: &loc.Group}
	_, err = query.CallLeader(ctx, p.Registry, loc.Group, admin.MoveRoom, args) // the move goes on after the call
	if err != nil && !wire.AsError(err).Retryable {                             // the app's rules allow no such place
		p.Log.Debug("cannot move the state of a room's functions", "app", id.App, "room", id.Room, "err", err)
		return nil
	}
	return err
}
