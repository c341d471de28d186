package peerop

import (
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
)

// These operations need feature level 5, and do not cross the uplink of a site.
var (
	// LocateRooms returns those of some rooms that a node's replicas hold.
	LocateRooms = define[LocateRoomsArgs, []RoomLocation]("rooms.locate.here")
	// AnnounceMoves notifies a node of rooms that have moved without a change of the directory.
	AnnounceMoves = define[AnnounceMovesArgs, struct{}]("rooms.moved.here")
	// MovedRooms scans a page of a group's rooms for those that have moved there. The leader serves it.
	MovedRooms = define[MovedRoomsArgs, MovedPage]("rooms.arrived.here")
	// ExplainLocality returns the reason for which a room stays or moves. The group's leader serves it.
	ExplainLocality = define[RoomInGroupArgs, string]("locality.explain.here")
	// BusyRooms returns the rooms to which a node's clients have sent most. Without an app, it covers
	// the apps that lack locality.
	BusyRooms = define[admin.AppArgs, []RoomSends]("rooms.busy.here")
	// EraseInRoom erases a user from one room. The group's leader serves it.
	EraseInRoom = define[EraseInRoomArgs, struct{}]("erase.room.here")
)

// RoomLocation is the group of a room, and the number of its moves.
type RoomLocation struct {
	App   string `json:"app"`
	Room  string `json:"room"`
	Group uint32 `json:"group"`
	Stay  uint32 `json:"stay"`
}

// LocateRoomsArgs are the arguments of [LocateRooms].
type LocateRoomsArgs struct {
	App   string
	Rooms []string `arg:"json"`
}

// AnnounceMovesArgs are the arguments of [AnnounceMoves].
type AnnounceMovesArgs struct {
	Rooms []RoomLocation `arg:"json"`
}

// MovedRoomsArgs are the arguments of [MovedRooms].
type MovedRoomsArgs struct {
	Group     uint32
	AfterApp  string
	AfterRoom string
}

// MovedPage is the result of [MovedRooms].
type MovedPage struct {
	Rooms []RoomLocation `json:"rooms"`
	// LastApp and LastRoom name the last room scanned. They are empty on the last page.
	LastApp  string `json:"last_app"`
	LastRoom string `json:"last_room"`
}

// RoomInGroupArgs are the arguments of [ExplainLocality].
type RoomInGroupArgs struct {
	App   string
	Room  string
	Group uint32
}

// RoomSends counts the sends of one region's clients to a room.
type RoomSends struct {
	App    string `json:"app"`
	Room   string `json:"room"`
	Group  uint32 `json:"group"`
	Region string `json:"region"`
	Sends  uint64 `json:"sends"`
}

// EraseInRoomArgs are the arguments of [EraseInRoom].
type EraseInRoomArgs struct {
	App   string
	Room  string
	Group uint32
	User  string
	// Until, OnlyRestored and Reused are as in admin.EraseUserArgs.
	Until        int64
	OnlyRestored bool `arg:"flag=only-restored"`
	Reused       bool `arg:"flag=reused"`
}

// UnconfirmedRecoveries returns the recoveries for which new rooms wait, as far as the receiving node knows.
var UnconfirmedRecoveries = define[admin.NoArgs, []directory.Recovery]("groups.unconfirmed.here")
