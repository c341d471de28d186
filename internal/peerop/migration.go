package peerop

import "github.com/starling-im/starling/api/admin"

var (
	// DisplacedRooms scans a page of a group's rooms for those that a placement assigns
	// to another group. The group's leader serves it.
	DisplacedRooms = define[DisplacedRoomsArgs, DisplacedPage]("placement.displaced.here")
	// RebalanceRooms moves the next rooms of a group that belong in another group of the same region
	// and policy. The group's leader serves it.
	RebalanceRooms = define[DisplacedRoomsArgs, RebalancePage]("placement.rebalance.here")
	// LoadOfGroup returns a group's size and load. The group's leader serves it.
	LoadOfGroup = define[GroupLoadArgs, GroupLoad]("groups.load.here")
	// RoomTraffic returns one element: the traffic of a room at a node.
	RoomTraffic = define[admin.RoomHomeArgs, []NodeTraffic]("rooms.people.here")
)

// DisplacedRoomsArgs are the arguments of [DisplacedRooms].
type DisplacedRoomsArgs struct {
	Group     uint32
	Placement uint64
	AfterApp  string
	AfterRoom string
	// SkipUnplaced ignores the rooms to which the placement assigns no group. Release 0.3.0 refuses it.
	SkipUnplaced bool `arg:"flag=skip-unplaced"`
	// Copy lets any replica answer, for a site that is offline. Release 0.3.0 refuses it.
	Copy bool `arg:"flag=copy"`
}

// DisplacedPage is the result of [DisplacedRooms].
type DisplacedPage struct {
	Rooms []DisplacedRoom `json:"rooms"`
	// LastApp and LastRoom name the last room scanned. They are empty on the last page.
	LastApp  string `json:"last_app"`
	LastRoom string `json:"last_room"`
}

// DisplacedRoom is a room and the group to which the placement assigns it.
type DisplacedRoom struct {
	App   string `json:"app"`
	Room  string `json:"room"`
	Group uint32 `json:"group"`
}

// RebalancePage is the result of [RebalanceRooms].
type RebalancePage struct {
	// AfterApp and AfterRoom name the room after which the next call continues, unless Done is set.
	AfterApp  string `json:"after_app"`
	AfterRoom string `json:"after_room"`
	Done      bool   `json:"done"`
	Failed    int    `json:"failed"` // rooms that were passed and did not move
}

// GroupLoadArgs are the arguments of [LoadOfGroup].
type GroupLoadArgs struct {
	Group uint32
}

// GroupLoad is the result of [LoadOfGroup].
type GroupLoad struct {
	Node    string `json:"node"`
	Cores   int    `json:"cores"`
	Bytes   uint64 `json:"bytes"`    // on disk
	ApplyMs int64  `json:"apply_ms"` // time spent applying entries since the node started
}

// NodeTraffic is the traffic of a room at one node, and the node's distance to each region.
type NodeTraffic struct {
	admin.PeopleInfo
	Node    string  `json:"node"`
	Seconds float64 `json:"for_s"` // the length of the measurement
	// RegionLinks has the shortest link to each region. Links to all nodes would add
	// up to a million in a large mesh.
	RegionLinks []admin.LinkFacts `json:"far"`
}
