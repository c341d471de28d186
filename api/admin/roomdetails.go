package admin

import (
	"github.com/starling-im/starling/wire"
)

// ShowRoomArgs are the arguments of ShowRoom.
type ShowRoomArgs struct {
	Room  string `arg:"room"`
	After string `arg:"optional"` // the last user of the previous page
	// Name is a query as in ListUsersArgs. The result then has the 20 members who match it best,
	// without their metadata, and no settings.
	Name string `arg:"key=name"`
}

// RoomShown is the result of ShowRoom.
type RoomShown struct {
	Room     string        `json:"room"`
	Access   string        `json:"access"`
	Seq      uint64        `json:"seq"`
	Messages uint64        `json:"messages"` // the events that count as unread
	Members  uint32        `json:"members"`
	Settings []SettingInfo `json:"settings,omitempty"` // only on the first page
	Pinned   []uint64      `json:"pinned,omitempty"`
	// People is one page of the members and of the other users that the room has a
	// record of, ordered by name.
	People []PersonInfo `json:"people,omitempty"`
	// More is set if further users follow the last one of People.
	More bool `json:"more,omitempty"`
	// HidesHistory means that history_visibility = joined is in force.
	HidesHistory bool `json:"hides_history,omitzero"`
	// Encrypted means that the room is end-to-end encrypted.
	Encrypted bool `json:"encrypted,omitzero"`
	// Archived means that the room takes no new content until an admin reopens it.
	Archived bool `json:"archived,omitzero"`
	// Self is the calling user, without metadata, whichever page lists them. Servers get none.
	Self *PersonInfo `json:"self,omitempty"`
}

// SettingInfo is a setting of a room. A truncated value ends with "…".
type SettingInfo struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// PersonInfo is a room's record of a user.
type PersonInfo struct {
	User   string `json:"user"`
	Role   string `json:"role"`
	Joined uint64 `json:"joined_seq,omitempty"`
	Muted  int64  `json:"muted_until_ms,omitempty"`
	// Metadata is the app's own data about a member: a JSON object.
	Metadata RawJSON `json:"metadata,omitempty"`
	// Floor is the seq before which the user cannot read messages.
	Floor uint64 `json:"floor_seq,omitzero"`
}

// ReadersArgs are the arguments of Readers.
type ReadersArgs struct {
	Room string `arg:"room"`
	// Limit, if set, selects a page of the users after After. Use pages after the error too_large,
	// until one is shorter.
	Limit uint32 `arg:"optional"`
	After string `arg:"optional"`
	// User, if set, must be the caller. It selects their own position, which they can get in any room.
	User string `arg:"optional"`
}

// ReaderInfo is how far a member has read a room.
type ReaderInfo struct {
	User      string `json:"user"`
	Read      uint64 `json:"read_seq"`
	Delivered uint64 `json:"delivered_seq"`
	// Floor is the seq before which the user cannot see messages, so that neither position covers them.
	Floor uint64 `json:"floor_seq,omitzero"`
}

// ReactionsArgs are the arguments of Reactions.
type ReactionsArgs struct {
	Room string `arg:"room"`
	Seq  uint64 `arg:"bits=53"`
	// After is empty, or the user and the reaction that ended the previous page.
	After []string `arg:"max=2"`
}

// ReactionInfo is one user's reaction to a message.
type ReactionInfo struct {
	User     string `json:"user"`
	Reaction string `json:"reaction"`
}

var (
	// ShowRoom describes a room, with one page of its users.
	ShowRoom = Define[ShowRoomArgs, RoomShown](Spec{Name: "rooms.show", Permission: RoomRead})
	// Readers returns the read receipts of a room that has at most 1,000 members, sorted by user.
	Readers = Define[ReadersArgs, []ReaderInfo](Spec{Name: "rooms.readers", Permission: RoomRead})
	// Reactions returns one page of the reactions to a message. History only counts them.
	Reactions = Define[ReactionsArgs, []ReactionInfo](Spec{Name: "rooms.reactions", Permission: RoomRead})
	// MissingGroups lists the groups that have no reachable replica. Rooms omits their rooms.
	MissingGroups = Define[NoArgs, []uint32](Spec{Name: "rooms.missing", Permission: RoomRead})
)

// readersPage is the number of read receipts that fit into a client's frame.
const readersPage = 250

// AllReaders calls [Readers] through call, in pages if the receipts do not fit into one response.
func AllReaders(room string, call func(ReadersArgs) ([]ReaderInfo, error)) ([]ReaderInfo, error) {
	all, err := call(ReadersArgs{Room: room})
	if wire.Code(err) != wire.CodeTooLarge {
		return all, err
	}
	for after := ""; ; after = all[len(all)-1].User {
		page, err := call(ReadersArgs{Room: room, Limit: readersPage, After: after})
		if all = append(all, page...); err != nil || len(page) < readersPage {
			return all, err
		}
	}
}
