package retention

import (
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/feature/bot"
	"github.com/starling-im/starling/internal/feature/moderation"
	"github.com/starling-im/starling/internal/feature/rooms"
	"github.com/starling-im/starling/room"
)

var (
	// copiesTag marks the events that may hold a copy of any user's messages; see redactCopies and eraseCopies.
	copiesTag = index.NewTag("copies")
	// auditTag marks the audit log, whose retention does not depend on settings.
	auditTag = index.NewTag("audit")
)

func tagForRetention(id room.ID, e *room.Event, add func(index.Tag)) {
	_, isCompanion := room.CompanionOf(id.Room)
	switch {
	case isCompanion, id.Room == rooms.ReportsRoom:
		add(copiesTag)
	case id.Room == moderation.AuditRoom:
		add(auditTag)
	case e.Kind == room.Edit && bot.DropHistory(new(*e)):
		add(copiesTag)
	}
}
