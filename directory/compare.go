package directory

import (
	"cmp"
	"maps"
	"slices"
)

// Without returns s without some apps, at the same version and placement. A node that skips changes
// uses it while it ends apps whose names are in use again.
func (s *State) Without(apps ...string) *State {
	next := *s
	next.apps = maps.Clone(s.apps)
	for _, name := range apps {
		delete(next.apps, name)
		next.deleteSiteApp(name)
	}
	next.index()
	return &next
}

// EventsSince returns the session revocations, suspensions and room moves that s has and old lacks, for the apps
// of both. A node that skips changes must still act on these.
func (s *State) EventsSince(old *State) (changes []Change) {
	for _, app := range old.Apps() {
		if added := s.suspensionsSince(old, app.Name); len(added) > 0 {
			changes = append(changes, Change{Suspend: Suspensions{App: app.Name, Users: added}})
		}
		for _, e := range s.revocations[app.Name] {
			if !old.Knows(e) {
				changes = append(changes, Change{Expel: e})
			}
		}
	}
	rooms := slices.AppendSeq(slices.Collect(maps.Keys(old.exceptions)), maps.Keys(s.exceptions))
	slices.SortFunc(rooms, func(a, b roomKey) int { return cmp.Or(cmp.Compare(a.app, b.app), cmp.Compare(a.room, b.room)) })
	for _, at := range slices.Compact(rooms) {
		if _, known := old.apps[at.app]; !known || old.exception(at) == s.exception(at) {
			continue
		}
		// Only a move makes a room's group certain for all placement versions.
		if group, from, r := s.locateAt(at.app, at.room, s.placement); r == nil && from == 0 {
			changes = append(changes, Change{MoveRoom: Exception{App: at.app, Room: at.room, Group: group}})
		}
	}
	return changes
}
