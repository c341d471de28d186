package backup

import (
	"math"
	"strings"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// restoreCutoff returns the time up to which a part of a room is restored, and updates
// state.expired for the room's next part.
//
// A companion room is cut off at the same time as its main room, so that the state of functions
// matches the messages. If the records of that time had expired when they were backed up, the
// cutoff moves to the next snapshot.
func restoreCutoff(id room.ID, p *wire.Part, state *partialRoom, until int64) int64 {
	if _, companion := room.CompanionOf(id.Room); !companion && room.NodesOnly(id.Room) {
		return math.MaxInt64 // it must match the app's settings, which have no history
	} else if !companion || until == math.MaxInt64 {
		return until
	}
	for _, b := range p.Events {
		e, err := wire.DecodeEvent(b)
		if err != nil || e.Seq <= state.Head { // replay reports the error
			continue
		}
		if e.TsMs > until && !state.expired {
			break
		}
		until = max(until, e.TsMs)
		state.expired = len(e.Removed) > 0 || state.expired && !strings.HasPrefix(e.Type, "snapshot")
	}
	return until
}
