package recovery

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/ops/recovery/appmerge"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// maxBackupNameBytes limits directory.Settings.Restoring.
const maxBackupNameBytes = 64

// appRestore is the plan for one app of a backup.
type appRestore struct {
	admin.RestoreAppOptions
	state              *directory.State
	archived, existing directory.App // existing is zero if the cluster has no such app
	action             string
	planOnly           bool
	report             appmerge.Report
	groups             []directory.Group // to add; state already has them
}

func checkMode(mode string) error {
	if mode != admin.RestorePlan && mode != admin.RestoreApply {
		return wire.Errorf(wire.CodeBadRequest,
			"invalid mode %.40q: must be %s or %s", mode, admin.RestorePlan, admin.RestoreApply)
	}
	return nil
}

// restoreApp handles admin.RestoreApp. A repeated request finds nothing left to change.
func (s *Service) restoreApp(ctx context.Context, p relay.Peer, a admin.RestoreAppArgs) (result admin.RestoredApp, _ error) {
	if err := checkMode(a.Mode); err != nil {
		return result, err
	}
	switch {
	case a.Backup == "" || len(a.Backup) > maxBackupNameBytes:
		return result, wire.Errorf(wire.CodeBadRequest, "the backup's name must have 1 to %d bytes", maxBackupNameBytes)
	case a.App.Name == "" || a.App.Name == directory.SystemApp:
		return result, wire.Errorf(wire.CodeBadRequest, "app %q cannot be restored", a.App.Name)
	}
	if err := s.cfg.Directory.CatchUp(ctx); err != nil {
		return result, err
	}
	lifecycle := s.cfg.Directory.AwaitLevel(ctx, directory.LevelLifecycle)
	r := &appRestore{RestoreAppOptions: a.Options, state: s.cfg.Cluster.State(), archived: a.App, planOnly: a.Mode == admin.RestorePlan}
	r.existing, _ = r.state.App(a.App.Name)
	app, err := s.planApp(ctx, r)
	if err != nil {
		return result, err
	}
	var change directory.Change
	switch {
	case !lifecycle:
		app.Restoring = ""
		change.PutApp = r.report.Downgrade(app)
	case r.action == admin.AppKept:
		change.SetApp = directory.AppSettings{App: app.Name, Settings: directory.Settings{Restoring: a.Backup}}
	default:
		app.Restoring = a.Backup
		change.ReplaceApp = directory.AppReplacement{App: app, Was: r.existing.Digest()}
	}
	if err := s.checkRestorable(r, app, change); err != nil {
		return result, err
	}
	result = admin.RestoredApp{App: app.Name, Action: r.action, Items: r.report, Paused: lifecycle}
	if next, err := r.state.Apply(change); err != nil || next == r.state || a.Mode == admin.RestorePlan {
		return result, cluster.WireError(err)
	}
	if len(r.groups) > 0 {
		if err := s.cfg.Directory.Change(ctx, rand.Text(), p.User, directory.Change{AddGroups: r.groups}); err != nil {
			return result, err
		}
	}
	return result, s.cfg.Directory.Change(ctx, rand.Text(), p.User, change)
}

// checkRestorable returns an error if the cluster cannot take the backup, or if the change would make
// it refuse all messages of the app.
func (s *Service) checkRestorable(r *appRestore, app directory.App, change directory.Change) error {
	c, level := s.cfg.Cluster, max(r.Level, change.Level())
	if err := c.Require(level, "this backup"); err != nil {
		if slices.ContainsFunc(c.NodeLevels(c.State()), func(n admin.NodeLevel) bool { return n.Held && n.Supports < level }) {
			return wire.Errorf(wire.CodeConflict, "%s", wire.AsError(err).Message) // retries would not help
		}
		return err
	}
	if app.Sealed && !r.existing.Sealed && !s.cfg.Keys.Ring().Has(app.Name, c.Now()) {
		return wire.Errorf(wire.CodeConflict, "app %q requires encryption at rest, and node %s has no content key for it: set content_keys", app.Name, c.Node)
	}
	if r.action == admin.AppAdopted && app.ID != r.existing.ID {
		return s.checkDirectoryWhole(app.Name)
	}
	return nil
}

// planApp returns the app as the restore leaves it.
func (s *Service) planApp(ctx context.Context, r *appRestore) (app directory.App, _ error) {
	h, err := s.history(ctx, r.archived.Name, false)
	if err != nil {
		return app, err
	}
	if r.action, err = s.chooseAction(ctx, r, h); err != nil {
		return app, err
	}
	r.archived = r.report.DropDeletedKeys(r.archived, h.deletedKeys(r.state, r.archived))
	if err := r.adaptPlacement(s.cfg.Cluster); err != nil {
		return app, err
	}
	s.dropFiltersWithoutList(r)
	switch r.action {
	case admin.AppCreated:
		return r.archived, nil
	case admin.AppAdopted:
		return r.report.Adopt(r.existing, r.archived), nil
	case admin.AppMerged:
		return r.report.Merge(r.existing, r.archived), nil
	}
	r.report.Compare(r.existing, r.archived)
	return r.existing, nil
}

func (s *Service) chooseAction(ctx context.Context, r *appRestore, h appHistory) (string, error) {
	name := r.archived.Name
	if r.existing.Name == "" {
		return admin.AppCreated, s.checkNewApp(ctx, name)
	}
	isArchived := func(app directory.App) bool { return appmerge.Same(app, r.archived) }
	if slices.ContainsFunc(h.ended, isArchived) && !isArchived(r.existing.WithDeletedKeys(h.current.DeletedKeys)) && !r.IntoNewApp {
		return "", wire.Errorf(wire.CodeConflict, "the backup's app %q was deleted, and a new app has its name: delete that app first, or give it the old rooms with --into-new-app", name)
	}
	if h.initial == setupDigest(r.existing) {
		// An app with rooms is in use: another retention or ID would delete its messages or files.
		used, err := s.hasRooms(ctx, name)
		if err != nil {
			return "", err
		}
		if !used && s.cfg.CheckAppNameFree(ctx, name) == nil {
			return admin.AppAdopted, nil
		}
	}
	if r.MergeSettings {
		return admin.AppMerged, nil
	}
	return admin.AppKept, nil
}

// hasRooms asks the leader of every group whether an app has rooms. Silence does not count as no.
func (s *Service) hasRooms(ctx context.Context, app string) (bool, error) {
	for _, group := range s.cfg.Cluster.GroupsOf(app) {
		groups, err := query.CallLeader(ctx, s.cfg.Registry, group, peerop.GroupsWithApp, peerop.AppDataArgs{App: app})
		if err != nil {
			return false, wire.Errorf(wire.CodeUnavailable, "group %d is unreachable: cannot check whether app %q has rooms", group, app).After(time.Second)
		}
		if len(groups) > 0 {
			return true, nil
		}
	}
	return false, nil
}

// adaptPlacement fits the archived app's home regions and rules to the cluster.
func (r *appRestore) adaptPlacement(c *cluster.Cluster) error {
	app, err := adaptHomes(r.archived, cmp.Or(r.Homes, strings.Join(r.existing.Homes, ",")), c.CanHome(r.archived.Name))
	if err != nil {
		return err
	}
	noteHomes := func(kind, name string, was, now []string) {
		if r.action != admin.AppKept && !slices.Equal(was, now) {
			r.report.Add(admin.ItemNote, kind, name, "the regions "+strings.Join(was, ", ")+" become "+strings.Join(now, ", "))
		}
	}
	if r.action != admin.AppMerged {
		noteHomes("setting", "homes", r.archived.Homes, app.Homes)
	}
	var rules []directory.Rule
	for i, rule := range app.Rules {
		if rule.Survive == c.DefaultSurvive() { // groups omit the default too
			rule.Survive = ""
		}
		if r.Homes != "" || slices.Contains(r.archived.Rules[i].Homes, c.Region) {
			r.planGroup(c, rule)
		}
		if r.Anywhere && !r.hasGroupsFor(rule) {
			r.report.Add(admin.ItemNote, "rule", rule.Pattern, "left out, because the cluster has no groups for it")
			continue
		}
		noteHomes("rule", rule.Pattern, r.archived.Rules[i].Homes, rule.Homes)
		rules = append(rules, rule)
	}
	r.archived, r.archived.Rules = app, rules
	return nil
}

// planGroup adds the group that a rule needs to a cluster of one node. There is no placement to choose,
// and the operator cannot add a group whose policy names regions that are still to be rebuilt.
func (r *appRestore) planGroup(c *cluster.Cluster, rule directory.Rule) {
	if r.action == admin.AppKept || len(r.state.Nodes()) > 1 || r.hasGroupsFor(rule) {
		return
	}
	g := directory.Group{ID: 1, Region: c.Region, Voters: []string{c.Node}, Class: rule.Class}
	for _, other := range r.state.Groups() {
		g.ID = other.ID + 1
	}
	// If the policy forbids this region, the rule is refused with that reason.
	if next, err := r.state.Apply(directory.Change{AddGroups: []directory.Group{g}}); err == nil {
		r.state, r.groups = next, append(r.groups, g)
	}
}

func (r *appRestore) hasGroupsFor(rule directory.Rule) bool {
	groups := r.state.Groups()
	return !slices.ContainsFunc(rule.Homes, func(region string) bool {
		return !slices.ContainsFunc(groups, func(g directory.Group) bool { return g.Pool() == region && g.Class.Equal(rule.Class) })
	})
}

// dropFiltersWithoutList leaves out the filters whose lists are in the backup's app store, if the app
// has a store of its own. Without its list, a filter refuses all messages.
func (s *Service) dropFiltersWithoutList(r *appRestore) {
	r.archived.Hooks = slices.DeleteFunc(r.archived.Hooks, func(h directory.Hook) bool {
		if _, exists := r.existing.Hook(h.Name); exists || !h.Stored || r.existing.StoreVersion == "" {
			return false
		}
		if r.MergesValues && (r.planOnly || r.action == admin.AppKept) { // the list comes before the filter
			return false
		}
		_, err := s.cfg.Store.Stat(r.existing.Name, "filters/"+h.Name)
		if err != nil {
			r.report.Add(admin.ItemFailed, h.Kind, h.Name, "the app lacks its word list: put the filter again")
		}
		return err != nil
	})
}
