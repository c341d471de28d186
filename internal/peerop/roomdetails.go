package peerop

import "github.com/starling-im/starling/api/admin"

// ShowRoomArgs are the arguments of ShowRoom.
type ShowRoomArgs struct {
	App    string `arg:"envelope"`
	Room   string
	After  string
	Reader string // the user who must be allowed to read the room; "" = a server
	Name   string `arg:"key=name"`
	// Users, one per line, replace the page of people. It needs feature level 5.
	Users string `arg:"key=users"`
}

// ReactionsArgs are the arguments of Reactions.
type ReactionsArgs struct {
	App           string `arg:"envelope"`
	Room          string
	Seq           uint64 `arg:"bits=53"`
	AfterUser     string
	AfterReaction string
	Reader        string // as in ShowRoomArgs
}

var (
	// ShowRoom is admin.ShowRoom on the leader of the room's group.
	ShowRoom = define[ShowRoomArgs, admin.RoomShown]("rooms.show.here")
	// Reactions is admin.Reactions on the leader of the room's group.
	Reactions = define[ReactionsArgs, []admin.ReactionInfo]("rooms.reactions.here")
)
