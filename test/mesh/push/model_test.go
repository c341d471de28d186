package push_test

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
)

// model says what each device should show, from the whole history. It follows docs/guide/push.md and
// shares no code with the nodes.
type model struct {
	users    []*modelUser
	messages []*modelMessage
}

type modelUser struct {
	name                 string
	level, blocks, mutes string // the default level, a user and a room
	rooms                []string
	read                 map[string]uint64
}

type modelMessage struct {
	room, author, text, mentions string
	seq                          uint64
	silent, deleted              bool
}

// counts reports whether a message is in the user's badge.
func (u *modelUser) counts(m *modelMessage) bool {
	unread := !m.deleted && m.seq > u.read[m.room]
	return u.receives(m) && unread && m.author != u.blocks
}

func (u *modelUser) receives(m *modelMessage) bool {
	return slices.Contains(u.rooms, m.room) && m.author != u.name && m.room != u.mutes
}

// wants reports whether a message notifies the user while it counts.
func (u *modelUser) wants(m *modelMessage) bool {
	if !u.receives(m) || m.silent || m.author == u.blocks {
		return false
	}
	return u.level != client.NotifyMentions || m.mentions == u.name || m.room == client.DirectRoom(m.author, u.name)
}

// shown returns the text that a device must show for a room; "" = no notification.
func (all *model) shown(u *modelUser, room string) string {
	for _, m := range slices.Backward(all.messages) {
		if m.room == room && u.counts(m) && u.wants(m) {
			return m.text
		}
	}
	return ""
}

func (all *model) badge(u *modelUser) (n int) {
	for _, m := range all.messages {
		if u.counts(m) {
			n++
		}
	}
	return n
}

// screen returns the texts by room that a device shows after these pushes.
func screen(pushes []pushtest.Push) map[string]string {
	byTag := map[string]pushtest.Push{}
	for _, p := range pushes {
		switch {
		case p.Seq < byTag[p.Tag].Seq:
		case p.Clear:
			delete(byTag, p.Tag)
		default:
			byTag[p.Tag] = p
		}
	}
	texts := map[string]string{}
	for _, p := range byTag {
		texts[p.Room] += cmp.Or(p.Body, "(no text)")
	}
	return texts
}

// differences compares the pushes to a user's device with the model.
func (all *model) differences(u *modelUser, pushes []pushtest.Push) (found []string) {
	for _, p := range pushes {
		wanted := func(m *modelMessage) bool {
			hidesDeleted := m.deleted && p.Body == "" // until the room answers
			return m.room == p.Room && u.wants(m) && (m.text == p.Body || hidesDeleted)
		}
		if !p.Clear && !slices.ContainsFunc(all.messages, wanted) {
			found = append(found, fmt.Sprintf("%s was notified of %q in %s", u.name, p.Body, p.Room))
		}
	}
	for _, room := range u.rooms {
		if got, want := screen(pushes)[room], all.shown(u, room); got != want {
			found = append(found, fmt.Sprintf("%s sees %q for %s, want %q", u.name, got, room, want))
		}
	}
	return found
}
