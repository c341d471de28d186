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
