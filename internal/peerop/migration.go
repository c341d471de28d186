package peerop

import "github.com/starling-im/starling/api/admin"

var (
	// DisplacedRooms scans a page of a group's rooms for those that a placement assigns
	// to another group. The group's leader serves it.
	DisplacedRooms = define[DisplacedRoomsArgs, DisplacedPage]("placement.displaced.here")
	// RoomTraffic returns one element: the traffic of a room at a node.
	RoomTraffic = define[admin.RoomHomeArgs, []NodeTraffic]("rooms.people.here")
)

// DisplacedRoomsArgs are the arguments of [DisplacedRooms].
type DisplacedRoomsArgs struct {
	Group     uint32
	Placement uint64
	AfterApp  string
	AfterRoom string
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

// NodeTraffic is the traffic of a room at one node, and the node's distance to each region.
type NodeTraffic struct {
	admin.PeopleInfo
	Node    string  `json:"node"`
	Seconds float64 `json:"for_s"` // the length of the measurement
	// RegionLinks has the shortest link to each region. Links to all nodes would add
	// up to a million in a large mesh.
	RegionLinks []admin.LinkFacts `json:"far"`
}
