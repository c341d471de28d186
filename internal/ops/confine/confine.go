// Package confine finds the rooms that are stored against their app's residency rules or homes, and moves
// them (docs/adr/0066-no-central-region.md).
//
// A rule places only new rooms, so older ones stay in groups without its restrictions. An app's homes are no
// restriction at all until cluster.HomesRule makes them one. Nothing here happens by itself, because a move
// can leave a room with fewer copies.
//
// The package stores nothing. The caller holds the cursor, and a moved room is no longer found, so any node
// can resume or repeat the work.
package confine

import (
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

// Router is the part of router.Router that the package needs.
type Router interface {
	GroupCutOff(group uint32) bool
}

// Config lists what the operations need.
type Config struct {
	Cluster   *cluster.Cluster
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Router    Router
	Directory *dirsync.Directory
	// AddGroups is placement.Reconciler.AddGroups.
	AddGroups query.Handler[admin.AddGroupsArgs, []admin.AddedInfo]
}

type service struct{ Config }

// Serve registers the package's operations.
func Serve(cfg Config) {
	s := &service{cfg}
	query.Handle(cfg.Registry, admin.Confine, s.confine)
	query.Handle(cfg.Registry, admin.ConfineRooms, s.confineRooms)
	query.Handle(cfg.Registry, peerop.CountMisplaced, s.countMisplaced)
	query.Handle(cfg.Registry, peerop.ListMisplaced, s.listMisplaced)
	query.Handle(cfg.Registry, peerop.MisplacedRooms, s.misplacedForOlderNode)
}

// currentApp returns an app from the newest directory.
func (s *service) currentApp(ctx context.Context, name string) (directory.App, error) {
	if s.Cluster.AtSite() {
		return directory.App{}, wire.Errorf(wire.CodeForbidden,
			"a site cannot confine rooms: use a node outside the site")
	}
	if err := s.Directory.CatchUp(ctx); err != nil {
		return directory.App{}, err
	}
	app, ok := s.Cluster.State().App(name)
	switch {
	case !ok:
		return app, cluster.NoApp(name)
	case name == directory.SystemApp:
		return app, wire.Errorf(wire.CodeForbidden, "rooms of the app %q cannot be moved", name)
	case app.Restoring != "":
		return app, wire.Errorf(wire.CodeConflict, "app %q is being restored: finish the restore first", name)
	}
	return app, nil
}
