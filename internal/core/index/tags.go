package index

import (
	"hash/fnv"

	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
)

// A Tag is a key by which rooms can be found, and not only the blocks of one room.
type Tag uint64

// NewTag returns the tag with a name.
func NewTag(name string) Tag {
	h := fnv.New64a()
	_, _ = h.Write([]byte(name)) // it never fails
	return Tag(h.Sum64())
}

// User returns the tag of the events that a user has sent, or that name, quote or answer the user. The
// user's inbox and direct conversations have it too.
func User(id string) Tag { return NewTag("user " + id) }

var (
	// Public tags the rooms that non-members may read, or could at some time.
	Public = NewTag("public")
	// Open tags the open and the live rooms.
	Open = NewTag("open")
	// Configured tags the rooms that have or had settings.
	Configured = NewTag("configured")
	// unreadable tags what could not be decrypted, and so may have any key.
	unreadable = NewTag("unreadable")
)

// maxCheckedBytes limits the events that one result of View.Concerning reads. A room counts as checkedRoomBytes.
const maxCheckedBytes, checkedRoomBytes = 16 << 20, 512

// Concerning returns a test of whether a room may have the tag [User]. Unlike a [Selection], it reads the events
// that are not indexed yet, unless they are many.
func (v View) Concerning(user string) func(room.Info) bool {
	tag, budget := User(user), maxCheckedBytes
	return func(info room.Info) (found bool) {
		if budget -= checkedRoomBytes; budget < 0 {
			return true
		}
		note := func(t Tag) { found = found || t == tag }
		addRoomTags(info.ID, &info.State, note)
		blocks := v.Find(info.ID, &info.State, [][]uint64{{uint64(tag)}})
		unindexed := info.State.Head - blocks.Indexed
		if found || len(blocks.list) > 0 || unindexed > urgentEvents {
			return true
		}
		events := room.Read(v, info.ID, blocks.Indexed, int(unindexed), stepBytes)
		for _, encoded := range events {
			e, err := replica.DecodeEvent(encoded)
			budget, found = budget-len(encoded), found || err != nil
			addUserTags(v, info.ID, &e, note)
		}
		return found || uint64(len(events)) < unindexed
	}
}

func addRoomTags(id room.ID, state *room.State, add func(Tag)) {
	for _, user := range room.Parties(id.Room) {
		add(User(user))
	}
	if !state.Guarded() || state.Needs(room.Reading) <= room.Outsider {
		add(Public)
	}
	if IsOpen(state) {
		add(Open)
	}
	if state.Settings > 0 {
		add(Configured)
	}
}

func addUserTags(r room.Reader, id room.ID, e *room.Event, add func(Tag)) {
	addUsers := func(users ...string) {
		for _, user := range users {
			if user != "" {
				add(User(user))
			}
		}
	}
	addUsers(e.User)
	d := e.Detail
	if d == nil {
		return
	}
	addUsers(d.Subject)
	addUsers(d.Mentions...)
	addUsers(d.Users...)
	if d.Forward != nil {
		addUsers(d.Forward.User)
	}
	if d.Conversation != nil {
		addUsers(d.Conversation.Last.User, d.Conversation.Last.Origin)
	}
	if isAnswer := d.Stream != nil && d.ReplyTo > 0; isAnswer {
		for _, encoded := range room.Read(r, id, d.ReplyTo-1, 1, 0) {
			question, _ := replica.DecodeEvent(encoded)
			addUsers(question.User)
		}
	}
}
