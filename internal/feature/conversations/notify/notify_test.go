package notify

import (
	"testing"

	"github.com/starling-im/starling/room"
)

func TestAlerts(t *testing.T) {
	const all, mentions, none = room.NotifyAll, room.NotifyMentions, room.NotifyNone
	for name, test := range map[string]struct {
		c    room.Conversation
		p    Preferences
		want bool
	}{
		"by default":             {want: true},
		"read":                   {c: room.Conversation{Read: 5}},
		"own":                    {p: Preferences{User: "alice"}},
		"blocked":                {p: Preferences{Blocks: func(user string) bool { return user == "alice" }}},
		"left":                   {c: room.Conversation{Role: room.Outsider}},
		"muted":                  {c: room.Conversation{Muted: 101, Notify: all, Mentions: []uint64{5}}},
		"mute has ended":         {c: room.Conversation{Muted: 100}, want: true},
		"room's level":           {p: Preferences{RoomLevel: mentions}},
		"mention":                {c: room.Conversation{Mentions: []uint64{5}}, p: Preferences{Level: mentions}, want: true},
		"mention at none":        {c: room.Conversation{Mentions: []uint64{5}}, p: Preferences{Level: none}},
		"user over room":         {p: Preferences{Level: all, RoomLevel: mentions}, want: true},
		"conversation over user": {c: room.Conversation{Notify: all}, p: Preferences{Level: none}, want: true},
		"direct by default":      {c: room.Conversation{Access: room.Direct}, p: Preferences{Level: mentions}, want: true},
		"direct by choice":       {c: room.Conversation{Access: room.Direct, Notify: mentions}},
	} {
		if got := Alerts(&test.c, test.p, Message{Seq: 5, Author: "alice"}, 100); got != test.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
