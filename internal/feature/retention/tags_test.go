package retention

import (
	"slices"
	"testing"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/room"
)

func TestExpirySelectsRoomsByLength(t *testing.T) {
	for app := (directory.App{Settings: directory.Settings{KeepMessages: 1}}); app.KeepMessages < 130; app.KeepMessages++ {
		wanted, keep := expiryTags(app, true), uint64(app.KeepMessages)
		selected := wanted == nil
		for seq := uint64(1); seq <= keep+1; seq++ {
			tagForRetention(room.ID{}, &room.Event{Seq: seq}, func(tag index.Tag) { selected = selected || slices.Contains(wanted, tag) })
			if selected && keep >= minTaggedLength && seq <= keep/2 {
				t.Fatalf("a limit of %d selects a room of %d events", keep, seq)
			}
		}
		if !selected {
			t.Fatalf("a limit of %d misses a longer room", keep)
		}
	}
	if tags := expiryTags(directory.App{Settings: directory.Settings{KeepS: 60, KeepMessages: 100}}, true); tags != nil {
		t.Errorf("a limit by age selects only %v", tags)
	}
}
