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
