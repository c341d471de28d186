package retention

import (
	"math/bits"
	"strconv"

	"github.com/starling-im/starling/internal/core/audit"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/feature/bot"
	"github.com/starling-im/starling/internal/feature/rooms"
	"github.com/starling-im/starling/room"
)

var (
	// copiesTag marks the events that may hold a copy of any user's messages; see redactCopies and eraseCopies.
	copiesTag = index.NewTag("copies")
	// auditTag marks the audit log, whose retention does not depend on settings.
	auditTag = index.NewTag("audit")
)

// minTaggedLength is the number of events from which a room has tags for its length.
const minTaggedLength = 16

// lengthTag marks the rooms that have reached a number of events, rounded down to a power of two.
func lengthTag(events uint64) index.Tag {
	return index.NewTag("length " + strconv.Itoa(bits.Len64(events)))
}

func tagForRetention(id room.ID, e *room.Event, add func(index.Tag)) {
	if e.Seq >= minTaggedLength && bits.OnesCount64(e.Seq) == 1 {
		add(lengthTag(e.Seq))
	}
	_, isCompanion := room.CompanionOf(id.Room)
	switch {
	case isCompanion, id.Room == rooms.ReportsRoom:
		add(copiesTag)
	case id.Room == audit.Room:
		add(auditTag)
	case e.Kind == room.Edit && bot.DropHistory(new(*e)):
		add(copiesTag)
	}
}
