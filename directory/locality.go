package directory

import (
	"cmp"
	"slices"
)

// The rooms of an app with Settings.Locality move without a change of the directory. The group that
// [State.Locate] returns creates a room, and keeps a redirect when the room has moved.

// startLocality starts the first placement version once a room can follow its users to another
// region, because nodes look rooms up only from then on.
func (s *State) startLocality() {
	if s.placement > 0 {
		return
	}
	regions := 0
	for _, r := range s.regions {
		if len(r.groups) > 0 {
			regions++
		}
	}
	for _, a := range s.apps {
		if a.Locality && regions > 1 {
			s.placement = 1
		}
	}
}

// Pins returns the current exceptions of an app, sorted by room. [Settings.Locality] does not move
// those rooms.
func (s *State) Pins(app string) (pins []Exception) {
	for at := range s.exceptions {
		if group := s.exception(at); at.app == app && group != 0 {
			pins = append(pins, Exception{App: app, Room: at.room, Group: group})
		}
	}
	slices.SortFunc(pins, func(a, b Exception) int { return cmp.Compare(a.Room, b.Room) })
	return pins
}
