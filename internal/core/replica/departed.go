package replica

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/room"
)

// A listing reads its groups at different times, so it could read a room's target before the arrival
// and its source after the departure. It therefore also reads the old copy in the source.

// DepartureGrace is how long a group keeps the old copy of a room with locality after its arrival. A
// listing waits two seconds for an ordinary node.
const DepartureGrace = 3 * time.Second

// Departed returns the rooms of an app that have left a group, and whose old copy is still there.
func Departed(r consensus.Reader, app string) []room.Transit {
	return slices.DeleteFunc(room.Transits(r, math.MaxInt), func(t room.Transit) bool { return t.ID.App != app || t.To == 0 })
}

// ListWithDeparted is [room.List] with the rooms of [Departed].
func ListWithDeparted(r consensus.Reader, app, after string, limit int) []room.Info {
	rooms := room.List(r, app, after, limit)
	for _, t := range Departed(r, app) {
		if t.ID.Room > after {
			rooms = append(rooms, t.Info)
		}
	}
	slices.SortFunc(rooms, func(a, b room.Info) int { return cmp.Compare(a.ID.Room, b.ID.Room) })
	return rooms[:min(len(rooms), max(limit, 0))]
}

// GroupOfListed returns the group of a room that [ListWithDeparted] has found in a group.
func GroupOfListed(r consensus.Reader, group uint32, id room.ID) uint32 {
	if to, moved := room.Moved(r, id); moved {
		return to
	}
	return group
}
