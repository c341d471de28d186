package backup

import (
	"math"
	"strings"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// untilOf returns the time up to which a part of a room is restored, and notes in is what the
// room's next part needs to know.
//
// A companion ends with its room, so that the state of functions matches the messages. If the records
// of that time had expired when they were backed up, it goes on to the next snapshot.
func untilOf(id room.ID, p *wire.Part, is *half, until int64) int64 {
	if _, companion := room.CompanionOf(id.Room); !companion && room.NodesOnly(id.Room) {
		return math.MaxInt64 // it must match the app's settings, which have no history
	} else if !companion || until == math.MaxInt64 {
		return until
	}
	for _, b := range p.Events {
		e, err := wire.DecodeEvent(b)
		if err != nil || e.Seq <= is.Head { // follow reports the error
			continue
		}
		if e.TsMs > until && !is.expired {
			break
		}
		until = max(until, e.TsMs)
		is.expired = len(e.Removed) > 0 || is.expired && !strings.HasPrefix(e.Type, "snapshot")
	}
	return until
}
