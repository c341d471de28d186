package recovery

import (
	"context"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

func (s *Service) exportApps(_ context.Context, _ relay.Peer, a admin.ExportAppsArgs) ([]directory.App, error) {
	apps := slices.DeleteFunc(s.cfg.Cluster.State().Apps(), func(app directory.App) bool {
		return app.Name <= a.After || app.Name == directory.SystemApp
	})
	if page := query.Fit(apps); len(page) > 0 {
		return page, nil
	}
	// An oversized app must fail as too large. An empty page would silently end the backup.
	return apps[:min(1, len(apps))], nil
}

// importApp adds an app to the directory, unless one of that name exists.
func (s *Service) importApp(ctx context.Context, p relay.Peer, a admin.ImportAppArgs) (admin.AdoptedInfo, error) {
	app := a.App
	if existing, ok := s.cfg.Cluster.State().App(app.Name); ok {
		return admin.AdoptedInfo{Present: true, Homes: existing.Homes}, nil
	}
	if err := s.checkNewApp(ctx, app.Name); err != nil {
		return admin.AdoptedInfo{}, err
	}
	if len(app.Homes) == 0 { // a new app is at home in all regions
		system, _ := s.cfg.Cluster.State().App(directory.SystemApp)
		app.Homes = system.Homes
	}
	app, err := adaptHomes(app, a.Homes, s.cfg.Cluster.CanHome(app.Name))
	if err != nil {
		return admin.AdoptedInfo{}, err
	}
	if app.ID == "" {
		app.ID = s.cfg.Directory.NewAppID(ctx, a.ID, app)
	}
	if (app.Locality || app.AnyRegion) && !s.cfg.Directory.AwaitLevel(ctx, directory.LevelRelease05) {
		app.Locality, app.AnyRegion = false, false // new apps ask for it, also in a cluster that is held at a lower level
	}
	return admin.AdoptedInfo{Homes: app.Homes}, s.cfg.Directory.Change(ctx, a.ID, p.User, directory.Change{PutApp: app})
}

// adaptHomes removes the regions without nodes from the homes of an app and of its rules.
// Where none remain, it uses fallback, a comma-separated list of regions.
func adaptHomes(app directory.App, fallback string, hasNodesIn func(region string) bool) (directory.App, error) {
	app.Rules = slices.Clone(app.Rules)
	lists := []*[]string{&app.Homes}
	for i := range app.Rules {
		lists = append(lists, &app.Rules[i].Homes)
	}
	for _, homes := range lists {
		available := slices.DeleteFunc(slices.Clone(*homes), func(region string) bool { return !hasNodesIn(region) })
		switch {
		case len(available) > 0:
			*homes = available
		case fallback != "":
			*homes = strings.Split(fallback, ",")
		default:
			return app, wire.Errorf(wire.CodeNotFound, "app %q has the home regions %s, where this cluster has no node: choose other regions with --homes", app.Name, strings.Join(*homes, ", "))
		}
	}
	return app, nil
}
