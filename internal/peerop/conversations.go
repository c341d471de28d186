package peerop

import (
	"encoding/base64"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The operations of derived conversation lists. They need feature level 4.
var (
	// DeriveEntries brings inbox entries up to their rooms in a replica. It returns a result for each.
	DeriveEntries = define[DeriveEntriesArgs, []DerivedEntry]("conversations.derive.here")
	// AwaitChanges is the feed of a session: it waits until rooms that the session watches have changed.
	// After a while it returns none. After an error, all watches of the session are lost.
	AwaitChanges = define[AwaitChangesArgs, []RoomChange]("conversations.changes.here")
	// MemberStates returns what the inboxes in a replica store about rooms, for each membership.
	MemberStates = define[MemberStatesArgs, []MemberState]("conversations.members.here")
)

// ReadList reads an inbox for a node of another region, and derives the entries of the rooms near it.
// It needs feature level 6.
var ReadList = define[ReadListArgs, List]("conversations.list.here")

// ReadListArgs are the arguments of [ReadList].
type ReadListArgs struct {
	App, User    string
	Group        uint32
	Linearizable bool `arg:"flag=linearizable"`
}

// List is the result of [ReadList].
type List struct {
	// Moved is the group of another region for which the inbox has left. If it is set, no other field is.
	Moved         uint32                  `json:"moved,omitzero"`
	Page          []byte                  `json:"page,omitzero"` // an encoded wire.Page with all stored entries
	Blocked       room.Authors            `json:"blocked,omitzero"`
	BlocksVersion uint64                  `json:"blocks_version,omitzero"`
	Derived       map[string]DerivedEntry `json:"derived,omitzero"`   // by room
	Locations     []RoomLocation          `json:"locations,omitzero"` // of those rooms
}

// DeriveEntriesArgs are the arguments of [DeriveEntries].
type DeriveEntriesArgs struct {
	App     string
	Group   uint32
	Entries []*StoredEntry `arg:"json"`
	// Session, if set, watches each room. See StoredEntry.Lasting.
	Session string `arg:"optional"`
}

// StoredEntry is a user's inbox entry. If it names the inbox itself, the result has only its head.
type StoredEntry struct {
	User  string `json:"user"`
	Entry Entry  `json:"entry"`
	// NoText omits the texts, which must not enter the caller's region.
	NoText bool `json:"no_text,omitzero"`
	// Lasting asks for a watch that reports ordinary changes and goes on. Any other ends with the room's
	// next change. It needs feature level 6.
	Lasting bool `json:"lasting,omitzero"`
	// Blocked are the users whom User has blocked. nil repeats those of the user's previous entry.
	Blocked room.Authors `json:"blocked,omitzero"`
	// CatchUp asks for room.CatchUp, with the cutoff Old, if the room has at most that many members.
	CatchUp uint32 `json:"catch_up,omitzero"`
	Old     int64  `json:"old,omitzero"`
}

// DerivedEntry is the result for a [StoredEntry].
type DerivedEntry struct {
	Found bool `json:"found,omitzero"` // the group has the room
	// Entry is nil if the replica has nothing to add to the stored entry, or Unreadable is set.
	Entry      *Entry `json:"entry,omitzero"`
	Unreadable bool   `json:"unreadable,omitzero"` // the node lacks a content key
	// These are the other results of room.Summary.Derive and LastAlert.
	Mentions []room.Mention `json:"mentions,omitzero"`
	Alert    uint64         `json:"alert,omitzero"`
	Level    string         `json:"level,omitzero"`
	// GroupCall is the seq of the room's open group call.
	GroupCall uint64 `json:"group_call,omitzero"`
	// Updates are the encoded commands of room.CatchUp, for a room with this number of Members.
	Updates [][]byte `json:"updates,omitzero"`
	Members uint32   `json:"members,omitzero"`
	Left    bool     `json:"left,omitzero"` // there are none, because the user is no longer a member
}

// Entry is a conversation with a compact JSON form.
type Entry struct{ room.Conversation }

// MarshalText implements encoding.TextMarshaler.
func (e *Entry) MarshalText() ([]byte, error) {
	b, err := wire.ConversationOf(&e.Conversation).MarshalVT()
	return base64.RawStdEncoding.AppendEncode(nil, b), err
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (e *Entry) UnmarshalText(text []byte) error {
	var c wire.Conversation
	b, err := base64.RawStdEncoding.AppendDecode(nil, text)
	if err == nil {
		err = c.UnmarshalVT(b)
	}
	if known := c.Known(); known != nil {
		e.Conversation = *known
	}
	return err
}

// AwaitChangesArgs are the arguments of [AwaitChanges].
type AwaitChangesArgs struct{ Session string }

// RoomChange reports on a watched room. If it has only the ID, the room must be read again.
type RoomChange struct {
	room.ID
	Messages    *NewMessages `json:"messages,omitzero"`
	InboxEvents [][]byte     `json:"events,omitzero"` // as stored
}

// NewMessages sums up ordinary messages, which mention nobody.
type NewMessages struct {
	Room    Entry    `json:"room"`            // Head, Count and, if there are Authors, Last
	Authors []Author `json:"by,omitzero"`     // of those that the room's timeline shows
	Silent  bool     `json:"silent,omitzero"` // the last of these is
}

// Author names the sender of a message.
type Author struct {
	Seq  uint64 `json:"s"`
	User string `json:"u"`
}

// MemberStatesArgs are the arguments of [MemberStates].
type MemberStatesArgs struct {
	App     string
	Group   uint32
	Members []Membership `arg:"json"`
}

// Membership is a user in a room. An empty Room repeats that of the previous element.
type Membership struct {
	User string `json:"u"`
	Room string `json:"r,omitzero"`
}

// MemberState is the part of an inbox entry that other members and the room's leader need.
type MemberState struct {
	Absent    bool   `json:"absent,omitzero"` // the group does not have the inbox
	Listed    bool   `json:"listed,omitzero"` // the inbox knows that the user is a member
	Epoch     uint64 `json:"epoch,omitzero"`
	Complete  uint64 `json:"complete,omitzero"` // the entry has all of the user's messages up to this seq
	Read      uint64 `json:"read,omitzero"`
	Delivered uint64 `json:"delivered,omitzero"`
	Level     string `json:"level,omitzero"` // the user's choice, or none while the conversation is muted
	Alerted   bool   `json:"alerted,omitzero"`
}
