package peerop

var (
	// DelegateRooms binds a group to a placement, and scans a page of an app's rooms for those that
	// belong in another group. The group's leader serves it.
	DelegateRooms = define[DelegateRoomsArgs, DelegatePage]("placement.delegate.here")
	// ListedRooms returns the rooms of a replica that belong in a user's conversation list.
	ListedRooms = define[ListedRoomsArgs, []ListedRoom]("rooms.listed.here")
	// StoreHomes sets the homes of users, and returns those users whose inbox is unreachable. An
	// ordinary node serves it.
	StoreHomes = define[StoreHomesArgs, []string]("homes.store.here")
	// FollowHomes moves an inbox or direct conversation to where the homes in its users' inboxes
	// place it, and reports whether it is there. An ordinary node serves it.
	FollowHomes = define[FollowHomesArgs, bool]("homes.follow.here")
)

// StoreHomesArgs are the arguments of [StoreHomes].
type StoreHomesArgs struct {
	App   string
	Homes []HomeChoice `arg:"json"`
	// Force also replaces homes that were chosen later.
	Force bool `arg:"flag=force"`
}

// HomeChoice is the home that was chosen for a user at a time, in Unix milliseconds.
type HomeChoice struct {
	User   string `json:"user"`
	Region string `json:"region,omitzero"`
	At     int64  `json:"at"`
}

// FollowHomesArgs are the arguments of [FollowHomes].
type FollowHomesArgs struct {
	App  string
	Room string
}

// DelegateRoomsArgs are the arguments of [DelegateRooms].
type DelegateRoomsArgs struct {
	App       string
	Group     uint32
	Placement uint64
	After     string `arg:"optional"`
}

// DelegatePage is the result of [DelegateRooms].
type DelegatePage struct {
	// Redirects maps the rooms that need a redirect to the groups that hold them.
	Redirects map[string]uint32 `json:"redirects,omitempty"`
	// Moves lists the rooms that must follow their users to another region, or are on their way.
	Moves []string `json:"moves,omitempty"`
	// Next is the After of the next page, or "" on the last.
	Next string `json:"next,omitzero"`
}

// ListedRoomsArgs are the arguments of [ListedRooms].
type ListedRoomsArgs struct {
	App   string
	Group uint32
	User  string
}

// ListedRoom is a room with a read position: a seq, and the number of messages up to it.
type ListedRoom struct {
	Room      string `json:"room"`
	Read      uint64 `json:"read,omitzero"`
	ReadCount uint64 `json:"read_count,omitzero"`
	Invited   bool   `json:"invited,omitzero"`
	// Changed is the time of the room's last event, in Unix milliseconds.
	Changed int64 `json:"changed,omitzero"`
}
