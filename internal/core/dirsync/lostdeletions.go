package dirsync

import (
	"slices"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
)

// lostDeletions returns the changes that repeat lost deletions of apps. They end an app that a
// staler copy has brought back, and keep such a copy from doing so later.
//
// A deletion keeps its number, because under a new one groups would also remove the rooms of a
// successor. After a later deletion the directory refuses that number, but the attempt stays in
// the log, which every returning node reads. The app is then removed without a record.
func (j *jump) lostDeletions(old, recovered *directory.State) (lists [][]directory.Change) {
	handled := map[uint64]bool{}
	for _, d := range slices.Concat(old.Deletions(), j.reported) {
		app, exists := recovered.App(d.App)
		successor, reused := old.App(d.App)
		restored := reused && successor.ID == d.ID && old.LastDeletionOf(d.App) >= d.Number
		if handled[d.Number] || restored || exists && app.ID != d.ID || max(recovered.LastDeletionOf(d.App), j.createdAfter[d.App]) >= d.Number {
			continue
		}
		handled[d.Number] = true
		if d.Number > recovered.LastDeletion() {
			lists = append(lists, []directory.Change{{EndApp: directory.Deletion{App: d.App, ID: app.ID, Number: d.Number}}})
			continue
		}
		if !j.reports(cluster.EndedApp{Name: d.App, ID: d.ID}, d.Number) {
			lists = append(lists, []directory.Change{{EndApp: directory.Deletion{App: d.App, ID: d.ID, Number: d.Number}}})
		}
		if exists {
			lists = append(lists, []directory.Change{{DeleteApp: d.App}})
		}
	}
	return lists
}

// reports tells whether the log has a lost deletion of an app with at least the given number.
func (j *jump) reports(app cluster.EndedApp, number uint64) bool {
	return slices.ContainsFunc(j.reported, func(d directory.Deletion) bool {
		return d.App == app.Name && d.ID == app.ID && d.Number >= number
	})
}

// lostKeyDeletions returns the changes that delete keys, or mark them as leaked, as old has done.
func lostKeyDeletions(old, recovered *directory.State) (lists [][]directory.Change) {
	for _, was := range old.Apps() {
		app, exists := recovered.App(was.Name)
		lost := slices.DeleteFunc(slices.Clone(was.DeletedKeys), func(k directory.DeletedKey) bool {
			return !app.HasSecret(k.Fingerprint) && (!k.Leaked || recovered.Leaked(app.Name, k.Fingerprint))
		})
		if !exists || app.ID != was.ID || len(lost) == 0 {
			continue
		}
		next := app.WithDeletedKeys(lost)
		if app.Name == directory.SystemApp && !slices.ContainsFunc(next.Keys, func(k directory.Key) bool { return len(k.Scopes) == 0 }) {
			continue // operators would be locked out
		}
		lists = append(lists, []directory.Change{{ReplaceApp: directory.AppReplacement{App: next, Was: app.Digest()}}})
	}
	return lists
}
