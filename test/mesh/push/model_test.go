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
	beforeFault                  bool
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

// allowed returns the texts that a device may show for a room; "" = no notification.
func (all *model) allowed(u *modelUser, room string) (texts []string) {
	newerDeleted := false
	for _, m := range slices.Backward(all.messages) {
		switch {
		case m.room != room:
		case m.deleted:
			newerDeleted = true
		case !u.counts(m) || !u.wants(m):
		case !m.beforeFault:
			return []string{m.text}
		case !newerDeleted:
			return []string{m.text, noText}
		default: // a new leader may show an older message instead, or none
			texts = append(texts, m.text, noText)
		}
	}
	return append(texts, "")
}

// noText stands for a notification whose room did not answer.
const noText = "(no text)"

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
		texts[p.Room] += cmp.Or(p.Body, noText)
	}
	return texts
}

// differences compares the pushes to a user's device with the model.
func (all *model) differences(u *modelUser, pushes []pushtest.Push) (found []string) {
	for _, p := range pushes {
		wanted := func(m *modelMessage) bool {
			return m.room == p.Room && u.wants(m) && (m.text == p.Body || p.Body == "")
		}
		if !p.Clear && !slices.ContainsFunc(all.messages, wanted) {
			found = append(found, fmt.Sprintf("%s was notified of %q in %s", u.name, p.Body, p.Room))
		}
	}
	for _, room := range u.rooms {
		if got, want := screen(pushes)[room], all.allowed(u, room); !slices.Contains(want, got) {
			found = append(found, fmt.Sprintf("%s sees %q for %s, want one of %q", u.name, got, room, want))
		}
	}
	return found
}
