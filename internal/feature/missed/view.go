package missed

import (
	"slices"

	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/conversations/notify"
	"github.com/starling-im/starling/internal/feature/push"
	"github.com/starling-im/starling/room"
)

// inboxView applies a user's choices and read positions. It lasts for one read of a local inbox.
type inboxView struct {
	store   room.Reader
	decode  replica.Decoder
	err     func() error // reports whether anything could not be decrypted
	id      room.ID
	choices push.Choices
	now     int64
}

func (s *Service) viewOf(store room.Reader, inbox room.ID) *inboxView {
	decrypter := s.cfg.Keys.Decrypter(inbox)
	return &inboxView{
		store: store, decode: decrypter.Decode, err: decrypter.Err, id: inbox,
		choices: push.LocalChoices(store, decrypter.Decode, inbox), now: s.cfg.Cluster.Now().UnixMilli(),
	}
}

func (v *inboxView) queue() queue {
	record, _ := room.RecordOf(v.store, v.decode, v.id, room.RecordNotifications, queueRecord)
	return decodeQueue(record.Content)
}

// entry returns the user's entry for a room, which the inbox may not list yet.
func (v *inboxView) entry(name string) *room.Conversation {
	c, _ := room.ConversationOf(v.store, v.decode, v.id, name)
	if c.Room = name; room.Parties(name) != nil {
		c.Access = room.Direct
	}
	return &c
}

// wanted returns those references to a room that are unread, and that the user wants to be notified of.
func (v *inboxView) wanted(entry *room.Conversation, references []reference) []reference {
	if !v.choices.Email {
		return nil
	}
	preferences := notify.Preferences{User: ownerOf(v.id), Level: v.choices.Level, Blocks: v.blocks}
	return slices.DeleteFunc(slices.Clone(references), func(m reference) bool {
		c := *entry
		if m.Thread != 0 {
			c.Read = v.readPosition(entry, m)
		}
		isMention := c.Access != room.Direct
		if isMention && c.Head < m.Event { // the room's update is on its way, and may bring the conversation back
			c.Role, c.Archived = 0, false
		}
		alerts := notify.Alerts(&c, preferences, notify.Message{Seq: m.Seq, Author: m.User, Mentions: isMention}, v.now)
		return !alerts || isWithdrawn(entry, m) || v.now-m.TS > maxAge.Milliseconds()
	})
}

// readPosition returns the position that counts for a reply. One that shows only in a followed thread stays
// unread when the room is read.
func (v *inboxView) readPosition(entry *room.Conversation, m reference) uint64 {
	thread, _ := room.ThreadOf(v.store, v.decode, v.id, entry.Room, m.Thread)
	if slices.Contains(thread.Unread, m.Seq) && !slices.Contains(thread.InRoom, m.Seq) {
		return thread.Read
	}
	return max(thread.Read, entry.Read)
}

// isWithdrawn reports whether an entry shows that a message was deleted, or mentions the user no longer.
func isWithdrawn(entry *room.Conversation, m reference) bool {
	if entry.Access == room.Direct {
		return slices.Contains(entry.Own, m.Seq)
	}
	return entry.Head >= m.Event && !slices.Contains(entry.Mentions, m.Seq)
}

func (v *inboxView) blocks(other string) bool {
	_, blocked := room.RecordOf(v.store, replica.DecodeEvent, v.id, room.RecordBlocks, other)
	return blocked
}
