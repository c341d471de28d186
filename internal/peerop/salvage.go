package peerop

import "github.com/starling-im/starling/api/admin"

var (
	// RecoveredFiles serves admin.RecoveredFiles for one node.
	RecoveredFiles = define[admin.NoArgs, []admin.RecoveredInfo]("groups.recovered.here")
	// RoomDigests returns the history digests of a page of a group's rooms. The group's leader serves it.
	RoomDigests = define[RoomDigestsArgs, DigestPage]("rooms.heads.here")
	// MessageID returns the ID of one event of a room, or "" if there is none. The group's leader serves it,
	// also to a node through which the room's content must not pass.
	MessageID = define[MessageIDArgs, string]("rooms.message-id.here")
	// RecordBackup serves admin.RecordBackup for one node.
	RecordBackup = define[admin.NoArgs, []string]("backup.record.here")
)

// MessageIDArgs are the arguments of [MessageID].
type MessageIDArgs struct {
	Group uint32
	App   string
	Room  string
	Seq   uint64
}

// RoomDigestsArgs are the arguments of [RoomDigests].
type RoomDigestsArgs struct {
	Group     uint32
	AfterApp  string
	AfterRoom string
}

// DigestPage is the result of [RoomDigests]. Two copies of a room with the same digest have the same history.
type DigestPage struct {
	Epoch uint64            `json:"epoch"`
	Rooms map[string]string `json:"rooms"` // digests by room.ID.String
}
