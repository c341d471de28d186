package admin

// RoomInfo is a room in a list.
type RoomInfo struct {
	Room   string `json:"room"`
	Seq    uint64 `json:"seq"`
	Group  uint32 `json:"group"`
	Region string `json:"region"`
}

// RoomsArgs selects a page of rooms.
type RoomsArgs struct {
	After string `arg:"optional"` // the last room of the previous page
}

// Rooms lists the rooms of the caller's app that the caller may read, by name.
var Rooms = Define[RoomsArgs, []RoomInfo](Spec{Name: "rooms", Permission: RoomRead})

// FindRoomsArgs are the arguments of FindRooms.
type FindRoomsArgs struct {
	Query string
	After string `arg:"optional"` // the FoundRooms.Next of the previous page
}

// FoundRooms is a page of rooms, by ID. It may be empty without being the last.
type FoundRooms struct {
	Rooms []RoomInfo `json:"rooms"`
	Next  string     `json:"next,omitempty"` // "" on the last page
}

// FindRooms searches the titles of the rooms of the caller's app.
var FindRooms = Define[FindRoomsArgs, FoundRooms](Spec{Name: "rooms.find", Permission: AppRead})

// InvolvedRoomsArgs selects a page of the rooms that may concern a user.
type InvolvedRoomsArgs struct {
	User  string
	After string `arg:"optional"` // the last room of the previous page
}

// InvolvedRoom is a room that may have events by or about a user.
type InvolvedRoom struct {
	RoomInfo
	// Gaps are some ranges of seqs that have none, in order, each as its first and last seq.
	Gaps Gaps `json:"gaps,omitempty"`
}

// Gaps are ranges of seqs that a reader can skip.
type Gaps [][2]uint64

// Skip returns the seq after which a reader continues who has read up to after.
func (gaps Gaps) Skip(after uint64) uint64 {
	for _, gap := range gaps {
		if gap[0] <= after+1 {
			after = max(after, gap[1])
		}
	}
	return after
}

// InvolvedRooms is Rooms without most of the rooms in which no event is by or about a user. Only an
// empty page ends the list. For a caller other than the app's backend it leaves out nothing.
var InvolvedRooms = Define[InvolvedRoomsArgs, []InvolvedRoom](Spec{Name: "rooms.involving", Permission: RoomRead})
