package backup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/internal/ops/recovery/appmerge"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// selectedApp is an app to restore, with what was revoked in it up to the newest backup.
type selectedApp struct {
	archivedApp
	revocations map[string]directory.Expelled   // by user
	suspensions map[string]directory.Suspension // by user
	logged      map[entry.Key]entry.Entry       // from its revocation log
	signInSalt  string                          // in the newest backup
	report      appmerge.Report
	store       *archivedStore // see conflictingStore
	paused      bool
	resumed     bool // an earlier restore has left the app paused
	// erased are the erasures that apply to all rooms of the cluster's app. If that is another app
	// than the backup's, its users are other people, and only its own erasures do.
	erased room.Erased
}

// selectApps reads the apps to restore. A deleted app is restored only if it is asked for by name.
func (r *restoration) selectApps(ctx context.Context, a *Archive, m *Manifest) error {
	apps, err := a.archivedApps(ctx, m)
	if err != nil {
		return err
	}
	r.apps, r.skipped = map[string]*selectedApp{}, map[string]bool{}
	for _, app := range sortedApps(apps) {
		if r.App == "" && app.Deleted {
			r.skipped[app.Name] = true
			r.done.Settings = append(r.done.Settings, admin.RestoredApp{App: app.Name, Action: admin.AppSkipped})
		} else if r.App == "" || r.App == app.Name {
			app.Restoring, app.RevocationLog, app.KeptSignIns, app.BeforeSendFunctions = "", false, false, ""
			app.Confining = "" // a restore places each room by its rule
			r.apps[app.Name] = &selectedApp{archivedApp: app, revocations: map[string]directory.Expelled{}, suspensions: map[string]directory.Suspension{}, logged: map[entry.Key]entry.Entry{}}
			r.apps[app.Name].learn(app)
		}
	}
	if r.App != "" && len(r.apps) == 0 {
		return wire.Errorf(wire.CodeNotFound, "backup %s has no app %q", m.Name, r.App)
	}
	return nil
}

// learn takes over the deleted keys, revocations and suspensions of the app's entry in a later backup. It returns
// false if that is a successor, whose users are other people.
func (s *selectedApp) learn(later archivedApp) bool {
	related := s.is(later) || appmerge.SharesSecret(s.identity(), later.identity())
	if !related && later.History.NameDeleted {
		return false
	}
	var deleted []directory.DeletedKey
	if related {
		deleted = later.identity().DeletedKeys
	}
	// Older releases recorded no deletions, so a key that is gone counts as deleted. That does not hold
	// for the app of a repeated setup, which never had the key.
	repeatedSetup := !related && slices.ContainsFunc(later.Keys, func(k directory.Key) bool { return k.ID == s.Name+"-1" })
	if !later.History.Complete && later.ID == s.ID && !repeatedSetup {
		deleted = append(deleted, appmerge.NotIn(later.App, appmerge.Records(s.Keys...))...)
	}
	s.App = s.report.DropDeletedKeys(s.App, deleted)
	s.signInSalt = cmp.Or(later.History.SignInSalt, s.signInSalt)
	for _, u := range later.History.Suspensions {
		if u.At > s.suspensions[u.User].At {
			s.suspensions[u.User] = u
		}
	}
	for _, e := range later.History.Revocations {
		if e.Before > s.revocations[e.User].Before {
			s.revocations[e.User] = e
		}
	}
	return true
}

// restoreApps restores the apps' settings. It plans all apps before it changes one.
func (r *restoration) restoreApps(ctx context.Context, a *Archive, m *Manifest) error {
	list, err := r.mesh.Apps(ctx)
	if err != nil {
		return err
	}
	existing := map[string]directory.App{}
	for _, app := range list {
		existing[app.Name] = app
	}
	var plans []admin.RestoredApp
	for _, name := range slices.Sorted(maps.Keys(r.apps)) {
		if r.apps[name].store, err = r.conflictingStore(ctx, a, m, existing[name]); err != nil {
			return fmt.Errorf("cannot compare the stored settings of app %s: %w", name, err)
		}
		plan, err := r.restoreApp(ctx, m, admin.RestorePlan, r.apps[name].App, existing[name])
		if err != nil {
			return fmt.Errorf("cannot restore app %s: %w", name, err)
		}
		if err := r.checkPlan(plan, existing[name]); err != nil {
			return err
		}
		plans = append(plans, plan)
	}
	if err := r.checkEffects(ctx, a, m, plans, existing); err != nil {
		return err
	}
	for _, result := range plans {
		app := r.apps[result.App]
		if err := r.mergeStore(ctx, app, true); err != nil {
			return err
		}
		if !r.DryRun {
			if result, err = r.restoreApp(ctx, m, admin.RestoreApply, app.App, existing[app.Name]); err != nil {
				return fmt.Errorf("cannot restore app %s: %w", app.Name, err)
			}
		}
		app.paused, app.resumed = result.Paused, existing[app.Name].Restoring != ""
		r.done.Effects.addSettings(app, result.Action)
		r.done.Settings = append(r.done.Settings, result)
		if err := cmp.Or(r.restoreRevocations(ctx, app), r.restoreRevocationLog(ctx, app)); err != nil {
			return fmt.Errorf("cannot restore the revocations of app %s: %w", app.Name, err)
		}
		if err := r.restoreSuspensions(ctx, app); err != nil {
			return fmt.Errorf("cannot restore the suspensions of app %s: %w", app.Name, err)
		}
		if err := r.mergeStore(ctx, app, false); err != nil {
			return err
		}
		if err := r.mergeKnowledge(ctx, a, m, existing[app.Name]); err != nil {
			return fmt.Errorf("cannot restore the knowledge bases of app %s: %w", app.Name, err)
		}
		r.done.Settings[len(r.done.Settings)-1].Items, app.store = append(result.Items, app.report...), nil
		if result.Action == admin.AppCreated || result.Action == admin.AppAdopted || appmerge.Same(app.identity(), existing[app.Name]) {
			app.erased = r.erasedUsers(app.Name)
		}
		if result.Action == admin.AppCreated {
			r.done.Apps = append(r.done.Apps, app.Name)
		} else if err := r.loadClusterErasures(ctx, app.Name); err != nil {
			return fmt.Errorf("cannot get the erased users of app %s: %w", app.Name, err)
		}
	}
	return nil
}

// checkPlan returns ErrUnbound if the app would lack a residency rule.
func (r *restoration) checkPlan(plan admin.RestoredApp, existing directory.App) error {
	if r.Anywhere || plan.Action == admin.AppCreated || plan.Action == admin.AppAdopted {
		return nil
	}
	archived := r.apps[plan.App].App
	if plan.Action == admin.AppMerged {
		existing = new(appmerge.Report).Merge(existing, archived)
	}
	return checkResidency(archived, existing)
}

func (r *restoration) restoreApp(ctx context.Context, m *Manifest, mode string, app, existing directory.App) (result admin.RestoredApp, err error) {
	if r.caller != nil {
		o := admin.RestoreAppOptions{Homes: r.Homes, MergeSettings: r.MergeSettings, Anywhere: r.Anywhere, IntoNewApp: r.IntoNewApp, MergesValues: r.apps[app.Name].store != nil}
		if m.Format >= saltedFormat {
			o.Level = directory.LevelLifecycle
		}
		return call(ctx, r.caller, admin.RestoreApp, admin.RestoreAppArgs{Backup: m.Name, Mode: mode, App: app, Options: o})
	}
	// An older release can only create the app.
	var report appmerge.Report
	if len(r.apps[app.Name].revocations) > 0 {
		report.Add(admin.ItemNote, "revocations", "of sessions", "the node's release cannot restore them")
	}
	action, present := admin.AppCreated, existing.Name != ""
	if present {
		report.Compare(existing, app)
	} else if m.Format < saltedFormat && app.ID == "" {
		app = report.Downgrade(app)
	}
	if mode == admin.RestoreApply {
		present, err = r.mesh.AdoptApp(ctx, app)
	}
	if present {
		action = admin.AppKept
	}
	return admin.RestoredApp{App: app.Name, Action: action, Items: report}, err
}

// restoreRevocations keeps the tokens of disconnected and erased users invalid.
func (r *restoration) restoreRevocations(ctx context.Context, app *selectedApp) error {
	if r.caller == nil || r.DryRun {
		return nil
	}
	all := slices.SortedFunc(maps.Values(app.revocations), func(x, y directory.Expelled) int { return cmp.Compare(x.Before, y.Before) })
	for some := range slices.Chunk(all, admin.MaxRestoreBatch) {
		if _, err := call(ctx, r.caller, admin.RestoreRevocations, admin.RestoreRevocationsArgs{App: app.Name, Revocations: some}); err != nil {
			return err
		}
	}
	return nil
}

// restoreSuspensions locks suspended users out before any room is restored.
func (r *restoration) restoreSuspensions(ctx context.Context, app *selectedApp) error {
	if len(app.suspensions) == 0 || r.DryRun {
		return nil
	}
	if r.caller == nil {
		return wire.Errorf(wire.CodeUnsupported, "the node's release cannot suspend users: upgrade it")
	}
	all := slices.SortedFunc(maps.Values(app.suspensions), func(x, y directory.Suspension) int { return cmp.Compare(x.At, y.At) })
	for some := range slices.Chunk(all, directory.MaxSuspensionsPerChange) {
		if _, err := call(ctx, r.caller, admin.RestoreSuspensions, admin.RestoreSuspensionsArgs{App: app.Name, Users: some}); err != nil {
			return err
		}
	}
	return nil
}

// resumeApps restores users' homes and pins, and lets the apps' bots, functions and scheduled messages run.
func (r *restoration) resumeApps(ctx context.Context, m *Manifest) error {
	for i, app := range r.done.Settings {
		if err := r.restoreHomes(ctx, &r.done.Settings[i]); err != nil {
			return err
		}
		if err := r.restorePins(ctx, &r.done.Settings[i]); err != nil {
			return err
		}
		if !app.Paused {
			continue
		}
		_, err := call(ctx, r.caller, admin.EndRestore, admin.EndRestoreArgs{App: app.App, Backup: m.Name})
		if err != nil && wire.Code(err) != wire.CodeNotFound { // the app may have been deleted
			return fmt.Errorf("cannot end the restore of app %s: %w", app.App, err)
		}
		r.done.Settings[i].Paused = false
	}
	return nil
}
