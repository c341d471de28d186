// Package confine finds the rooms that are stored against their app's residency rules or homes, and moves
// them (docs/adr/0066-no-central-region.md).
//
// A change of rules that misplaces older rooms starts a job, directory.Settings.Confining, which the leader
// of the directory carries out. The change is refused if it would leave rooms with fewer copies, or if one
// rule would override a residency rule, unless the operator accepts that. Rules from earlier releases start
// no job. An app's homes are no restriction at all until cluster.HomesRule makes them one.
//
// A job stores no cursor. A moved room is no longer found, so any node can resume or repeat the work.
package confine

import (
	"context"
	"log/slog"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// Router is the part of router.Router that the package needs.
type Router interface {
	GroupCutOff(group uint32) bool
}

// Rules is the part of placement.Reconciler that the package needs.
type Rules interface {
	RuleChange(ctx context.Context, a admin.PutRuleArgs) (directory.Change, error)
	ListRules(ctx context.Context, by relay.Peer, a admin.RulesArgs) ([]admin.RuleInfo, error)
}

// Config lists what a Service needs.
type Config struct {
	Cluster   *cluster.Cluster
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Router    Router
	Directory *dirsync.Directory
	Rules     Rules
	Log       *slog.Logger
	// AddGroups is placement.Reconciler.AddGroups.
	AddGroups query.Handler[admin.AddGroupsArgs, []admin.AddedInfo]
}

// Service changes placement rules, and moves the rooms that break them.
type Service struct {
	Config
	// localJobs has, by app, the jobs that the directory cannot store below feature level 8.
	localJobs sync.Map
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{Config: cfg}
	query.Handle(cfg.Registry, admin.PlanRule, s.planRule)
	query.Handle(cfg.Registry, admin.PutRule, s.putRule)
	query.Handle(cfg.Registry, admin.DeleteRule, s.deleteRule)
	query.Handle(cfg.Registry, admin.Confine, s.confine)
	query.Handle(cfg.Registry, admin.ConfineRooms, s.confineRooms)
	query.Handle(cfg.Registry, peerop.CountMisplaced, s.countMisplaced)
	query.Handle(cfg.Registry, peerop.ListMisplaced, s.listMisplaced)
	query.Handle(cfg.Registry, peerop.MisplacedRooms, s.misplacedForOlderNode)
	return s
}

// currentApp returns an app from the newest directory.
func (s *Service) currentApp(ctx context.Context, name string) (directory.App, error) {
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
