package directory

import (
	"cmp"
	"maps"
	"slices"
)

// MaxDeletions limits the records of deleted apps. Beyond it, the oldest is dropped.
const MaxDeletions = 1024

// Deletion is the record of a deleted app. Since directory format 8.
type Deletion struct {
	App string `json:"app"`
	ID  string `json:"id,omitzero"` // the app's ID
	// Number is greater than that of every earlier deletion. It is derived from the time in Unix
	// milliseconds, so that a directory that has lost changes does not use a number twice.
	Number uint64 `json:"number"`
	// DeletedKeys are the app's, so that restoring it revives none. State.Apply sets them.
	DeletedKeys []DeletedKey `json:"deleted_keys,omitempty"`
}

// Deletions returns the records of deleted apps, oldest first.
func (s *State) Deletions() []Deletion { return s.deletions }

// LastDeletion returns the number of the newest deletion, or 0.
func (s *State) LastDeletion() uint64 {
	if len(s.deletions) == 0 {
		return 0
	}
	return s.deletions[len(s.deletions)-1].Number
}

// LastDeletionOf returns the number of the newest recorded deletion of an app name, or 0.
func (s *State) LastDeletionOf(app string) uint64 { return s.deleted[app] }

// LastReused returns the number of the newest deletion whose name is, or may be, in use again.
func (s *State) LastReused() uint64 { return s.reused }

// Released returns the number of the deletion up to which all groups have removed the apps' rooms.
// The names of later deletions cannot be used.
func (s *State) Released() uint64 { return s.released }

// Deleted reports whether an app's deletion is recorded and no new app has its name.
func (s *State) Deleted(app string) bool {
	if s.deleted[app] == 0 {
		return false
	}
	_, exists := s.apps[app]
	return !exists
}

// DeletedAfter reports whether an app of this name was deleted after the deletion with the given
// number. If the records do not reach back that far, it assumes so.
func (s *State) DeletedAfter(app string, number uint64) bool {
	return app != SystemApp && max(s.deleted[app], s.horizon()) > number
}

// horizon returns the number before which records may have been dropped.
func (s *State) horizon() uint64 {
	if len(s.deletions) < MaxDeletions {
		return 0
	}
	return s.deletions[0].Number
}

// App returns the app whose entry, placement exceptions or revocations c writes, or "".
func (c Change) App() string {
	d := documentOf(c)
	return cmp.Or(d.App.Name, d.Exception.App, d.Rule.App, d.Issuer.App, d.Settings.App, d.Key.App, d.Hook.App, d.Expelled.App, d.Homes.App, d.Delegation.App, d.Suspensions.App)
}

// endApp deletes an app and records that. The app need not exist: a deletion below LevelLifecycle
// may have left rooms behind.
func (s *State) endApp(d Deletion) *Refusal {
	if r := checkName("app", d.App, nameBytes); r != nil {
		return r
	}
	app, exists := s.apps[d.App]
	switch {
	case s.level < LevelLifecycle:
		return refuse(CodeBadRequest, "recording the deletion of an app needs feature level %d", LevelLifecycle)
	case d.App == SystemApp:
		return refuse(CodeBadRequest, "app %q is the system app and cannot be deleted", d.App)
	case d.Number <= s.LastDeletion():
		return refuse(CodeConflict, "another app was deleted at the same time: try again")
	case app.ID != d.ID:
		return refuse(CodeNotFound, "app %q with the ID %q not found", d.App, d.ID)
	case s.horizon() > s.released:
		return refuse(CodeTooMany, "%d deletions of apps are unfinished, which is the limit: see edge-node apps deletions", MaxDeletions)
	}
	if exists {
		if r := s.deleteApp(d.App); r != nil {
			return r
		}
	}
	d.DeletedKeys = app.DeletedKeys
	s.earlier, s.exceptions = maps.Clone(s.earlier), maps.Clone(s.exceptions)
	delete(s.earlier, d.App)
	maps.DeleteFunc(s.exceptions, func(at roomKey, _ []exceptionVersion) bool { return at.app == d.App })
	s.deletions = append(slices.Clone(s.deletions[max(0, len(s.deletions)+1-MaxDeletions):]), d)
	return nil
}

// withKeysDeletedEarlier returns a without the keys that it had lost when it was deleted, if it
// returns from a backup.
func (s *State) withKeysDeletedEarlier(a App) App {
	if !s.Deleted(a.Name) {
		return a
	}
	for _, d := range s.deletions {
		if d.App == a.Name && d.ID == a.ID {
			a = a.WithDeletedKeys(d.DeletedKeys)
		}
	}
	return a
}

// changeDeletions applies EndApp or ReleaseApps.
func (s *State) changeDeletions(c Change) *Refusal {
	if c.ReleaseApps == 0 {
		return s.endApp(c.EndApp)
	}
	s.released = max(s.released, c.ReleaseApps)
	return nil
}

func (s *State) indexDeletions() {
	s.deleted, s.reused = make(map[string]uint64, len(s.deletions)), s.horizon()
	for _, d := range s.deletions {
		s.deleted[d.App] = d.Number
		if _, exists := s.apps[d.App]; exists {
			s.reused = d.Number
		}
	}
}

func (s *State) checkDeletions() *Refusal {
	if s.released > s.LastDeletion() {
		return refuse(CodeNotFound, "deletion %d not found", s.released)
	}
	previous := uint64(0)
	for i, d := range s.deletions {
		if d.Number <= previous || i >= MaxDeletions || s.level < LevelLifecycle {
			return refuse(CodeBadRequest, "the record of the deleted app %q is invalid", d.App)
		}
		if _, exists := s.apps[d.App]; exists && d.Number > s.released {
			return refuse(CodeConflict, "an earlier app %q is still being deleted: see edge-node apps deletions", d.App)
		}
		previous = d.Number
	}
	return nil
}
