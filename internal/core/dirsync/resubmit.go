package dirsync

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/wire"
)

// A directory that is recovered with loss can lack groups and apps whose rooms and files still exist.
// A node whose copy has them submits them again before it gives up that copy. They therefore never
// end on that node, and a crash in between loses nothing. Site nodes are not trusted with this.

const (
	// resubmittedPrefix begins the ID of such a change. The last deletion in the node's copy follows.
	resubmittedPrefix = "resubmitted/"
	// maxResubmitRounds limits how often a node compares again, since concurrent changes can defeat its own.
	maxResubmitRounds = 8
)

// recordNew records a skipped change that the node's copy does not reflect.
func (j *jump) recordNew(a Applied, proposed directory.Change, id string) {
	if a.Recovery && proposed.EndApp.App != "" {
		j.reported = append(j.reported, proposed.EndApp)
	}
	if app, ok := a.Old.App(a.Change.DeleteApp); ok {
		j.deleted = append(j.deleted, cluster.EndedApp{Name: app.Name, ID: app.ID})
	}
	name := a.Change.App()
	_, existed := a.Old.App(name)
	if _, exists := a.New.App(name); existed || !exists {
		return
	}
	var after uint64
	if _, err := fmt.Sscanf(id, resubmittedPrefix+"%d/", &after); err != nil {
		after = math.MaxUint64 // an operator has created or restored it
	}
	if j.createdAfter == nil {
		j.createdAfter = map[string]uint64{}
	}
	j.createdAfter[name] = after
}

// resubmit submits what the recovered directory has lost, and extends the jump to include it.
func (d *Directory) resubmit(ctx context.Context, j *jump, recovered cluster.Copy) error {
	j.rounds++
	lost, err := d.planRepetition(j, recovered)
	state := recovered.State
	if err == nil {
		state, err = d.repeat(ctx, j, lost, state, concernsNodes)
	}
	if err == nil {
		state, err = d.resubmitApps(ctx, j, state)
	}
	if err == nil {
		_, err = d.repeat(ctx, j, lost, state, func(c directory.Change) bool { return !concernsNodes(c) })
	}
	j.repeated = true
	return err
}

// resubmitApps submits the lost apps, groups and deletions, and returns the expected state.
func (d *Directory) resubmitApps(ctx context.Context, j *jump, recovered *directory.State) (*directory.State, error) {
	old := d.cfg.Cluster.State()
	for _, changes := range slices.Concat(j.lostDeletions(old, recovered), lostKeyDeletions(old, recovered), j.lostChanges(old, recovered)) {
		for _, change := range changes {
			if site, ok := recovered.Site(change.PutSite.Name); ok { // it must list all of the site's apps
				change.PutSite.Apps = slices.Concat(site.Apps, change.PutSite.Apps)
			}
			id, app := fmt.Sprintf("%s%d/%s", resubmittedPrefix, old.LastDeletion(), rand.Text()), cmp.Or(change.App(), change.EndApp.App)
			c, err := stampedCommand(id, directory.SystemApp, withoutSameRules(recovered, change), recovered.LastDeletionOf(change.App()))
			if reportOnly := change.EndApp.App != "" && change.EndApp.Number <= recovered.LastDeletion(); err == nil && !reportOnly {
				recovered, err = recovered.Apply(change)
			}
			if err != nil {
				d.cfg.Log.Error("cannot repeat a change that the recovery of the directory has lost", "app", app, "groups", change.AddGroups, "err", err)
				break
			}
			attempt, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
			ack, err := d.cfg.Router.ProposeWait(attempt, 0, c)
			cancel()
			if err != nil {
				return nil, wire.AsError(err)
			}
			d.cfg.Log.Warn("resubmitted a change that the recovery of the directory had lost", "app", app, "groups", change.AddGroups)
			j.to = max(j.to, ack.Seq)
		}
	}
	return recovered, nil
}

// lostChanges returns the changes that add the groups and apps that only old has. Within each list,
// a change depends on the first. Of several nodes that submit them, the first wins.
func (j *jump) lostChanges(old, recovered *directory.State) (lists [][]directory.Change) {
	// Groups that were added together return together, because a region's additions are limited.
	type addition struct {
		region string
		since  uint64
	}
	var last addition
	for _, g := range old.Groups() {
		if _, exists := recovered.Group(g.ID); exists || old.IsSite(g.Region) {
			continue
		}
		if g.Origin.Region != "" { // the closure moves it again
			g.Region, g.Class = g.Origin.Region, g.Origin.Class
		}
		if this := (addition{g.Region, g.Since}); this != last {
			lists, last = append(lists, make([]directory.Change, 1)), this
		}
		// A first voter that has given up its replica must not create the group anew.
		change := &lists[len(lists)-1][0]
		change.AddGroups = append(change.AddGroups, directory.Group{ID: g.ID, Region: g.Region, Class: g.Class, Voters: g.Replicas().Voters})
	}
	for _, app := range old.Apps() {
		now, exists := recovered.App(app.Name)
		regained := now.ID == app.ID && slices.Contains(j.regained, app.Name)
		if exists && !regained || j.deletes(old, recovered, cluster.EndedApp{Name: app.Name, ID: app.ID}) {
			continue
		}
		if !exists && slices.ContainsFunc(j.deleted, func(a cluster.EndedApp) bool { return a.Name == app.Name }) {
			continue // another app of the name has had its rooms meanwhile
		}
		sites := lostSites(old, recovered, &app)
		var changes []directory.Change
		switch {
		case exists:
		case old.Level() >= directory.LevelLifecycle:
			changes = append(changes, directory.Change{ReplaceApp: directory.AppReplacement{App: app}})
		default:
			changes = append(changes, directory.Change{PutApp: app})
		}
		for _, e := range old.Revocations(app.Name) { // an earlier attempt may have been interrupted
			if !recovered.Knows(e) {
				changes = append(changes, directory.Change{Expel: e})
			}
		}
		for some := range slices.Chunk(old.Suspensions(app.Name), directory.MaxSuspensionsPerChange) {
			changes = append(changes, directory.Change{Suspend: directory.Suspensions{App: app.Name, Users: some}})
		}
		lists = append(lists, append(changes, sites...))
	}
	return lists
}

// lostSites returns the changes that give a lost app to its sites again. It takes the sites' rules
// out of app: they are invalid until those changes, which add them.
func lostSites(old, recovered *directory.State, app *directory.App) (changes []directory.Change) {
	for _, was := range old.Sites() {
		site, exists := recovered.Site(was.Name)
		if !exists || site.Added != was.Added || site.Successor != "" || was.Successor != "" || !was.HasApp(app.Name) || site.HasApp(app.Name) {
			continue
		}
		standard := directory.Rule{Pattern: site.Pattern(), Homes: []string{site.Name}}
		app.Rules = slices.DeleteFunc(slices.Clone(app.Rules), func(r directory.Rule) bool { return reflect.DeepEqual(r, standard) })
		changes = append(changes, directory.Change{PutSite: directory.Site{Name: site.Name, Apps: []string{app.Name}}})
	}
	return changes
}

// deletes reports whether an app of old was deleted on the way to next.
func (j *jump) deletes(old, next *directory.State, app cluster.EndedApp) bool {
	return next.DeletedAfter(app.Name, old.LastDeletion()) || slices.Contains(j.deleted, app) ||
		j.reports(app, old.LastDeletionOf(app.Name)+1)
}
