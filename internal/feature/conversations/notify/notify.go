// Package notify decides whether a message alerts a user. Live lists, push and the offline webhook
// all ask it. [Alerts] is pure, and builds on the two rules that inboxes apply to stored alerts:
// room.Conversation.Quiet and room.Conversation.Notifies.
package notify

import (
	"cmp"
	"slices"

	"github.com/starling-im/starling/room"
)

// Preferences are what decides besides the conversation itself.
type Preferences struct {
	User string
	// Level is the user's default, and RoomLevel the room's; "" = not set.
	Level, RoomLevel string
	// Blocks reports whether the user has blocked another. It may be nil.
	Blocks func(other string) bool
}

// Message is a message that [Rings].
type Message struct {
	Seq    uint64
	Author string // "" = someone else who is not blocked
	// Mentions reports a mention of the user that the conversation does not list.
	Mentions bool
}

// Rings reports whether a message with this detail, which may be nil, can alert anyone.
func Rings(d *room.Detail) bool {
	if d == nil {
		return true
	}
	return !d.Silent && !d.Imported() && !d.Stream.IsOpen()
}

// Alerts reports whether a message alerts the user of a conversation at now, in Unix milliseconds.
func Alerts(c *room.Conversation, p Preferences, m Message, now int64) bool {
	if m.Seq <= c.Read || c.Over() {
		return false
	}
	mentioned := m.Mentions || slices.Contains(c.Mentions, m.Seq)
	if !Admits(Level(c, p, now), mentioned) {
		return false
	}
	if m.Author == "" {
		return true
	}
	return m.Author != p.User && (p.Blocks == nil || !p.Blocks(m.Author))
}

// Level returns the level that is in effect for a conversation, or "" if none is set.
func Level(c *room.Conversation, p Preferences, now int64) string {
	level := cmp.Or(c.Notify, p.Level, p.RoomLevel)
	switch {
	case c.Quiet(now):
		return room.NotifyNone
	case level == room.NotifyMentions && c.Notifies(0, level): // an invitation or a direct conversation
		return room.NotifyAll
	}
	return level
}

// Admits reports whether a result of [Level] lets a message alert.
func Admits(level string, mentioned bool) bool {
	return level != room.NotifyNone && (level != room.NotifyMentions || mentioned)
}
