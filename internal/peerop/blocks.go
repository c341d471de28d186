package peerop

// BlockedArgs are the arguments of Blocked.
type BlockedArgs struct {
	App  string `arg:"envelope"`
	User string
	// Version is a version of the block list that is recent enough. 0 asks for the latest.
	Version uint64
	Others  []string `arg:"json"`
}

// MemberRoomsArgs are the arguments of MemberRooms.
type MemberRoomsArgs struct {
	App  string `arg:"envelope"`
	User string
}

// RoomHashes lists a user's rooms, each as the first 8 bytes of the SHA-256 of its name.
type RoomHashes struct {
	Rooms []uint64 `json:"rooms"`
	// Unopened are direct conversations that the user has neither read nor written in.
	Unopened []uint64 `json:"unopened,omitempty"`
}

// These operations run on a replica of the user's inbox, so that its content stays in its regions.
var (
	// Blocked returns for each of the other users whether the user has blocked them.
	Blocked = define[BlockedArgs, []bool]("users.blocked.here")
	// MemberRooms returns the rooms of which a user is a member.
	MemberRooms = define[MemberRoomsArgs, RoomHashes]("users.rooms.here")
)
