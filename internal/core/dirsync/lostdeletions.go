package dirsync

import (
	"slices"

	"github.com/starling-im/starling/directory"
)

// lostDeletions returns the deletions of apps that only old has. They end an app that a staler copy
// has brought back, and keep such a copy from doing so later.
func (j *jump) lostDeletions(old, recovered *directory.State) (lists [][]directory.Change) {
	last := recovered.LastDeletion()
	for _, d := range old.Deletions() {
		if max(recovered.LastDeletionOf(d.App), j.createdAfter[d.App]) >= d.Number {
			continue
		}
		app, exists := recovered.App(d.App)
		successor, reused := old.App(d.App)
		if exists && app.ID != d.ID || reused && (!exists || successor.ID == d.ID) {
			continue
		}
		// Under a new number, groups would remove the name's rooms again, also those of a successor.
		if d.Number <= last && (reused || !exists || !slices.Contains(j.regained, d.App)) {
			continue
		}
		last = max(last+1, d.Number)
		lists = append(lists, []directory.Change{{EndApp: directory.Deletion{App: d.App, ID: app.ID, Number: last}}})
	}
	return lists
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
