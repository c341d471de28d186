package peerop

import (
	"cmp"

	"github.com/starling-im/starling/api/admin"
)

// Node returns a node's own status.
var Node = define[admin.NoArgs, admin.NodeHere]("node.here")

// Level returns the highest feature level that a node supports.
var Level = define[admin.NoArgs, admin.NodeLevel]("level.here")

// RoomsArgs selects a page of an app's rooms.
type RoomsArgs struct {
	App    string `arg:"envelope"`
	After  string `arg:"optional"`
	Reader string `arg:"optional"` // lists only rooms that this user may read; "" = all
}

// Rooms lists the rooms in a node's replicas.
var Rooms = define[RoomsArgs, []admin.RoomInfo]("rooms.here")

// InvolvedRoomsArgs are the arguments of InvolvedRooms.
type InvolvedRoomsArgs struct {
	App   string `arg:"envelope"`
	User  string
	After string `arg:"optional"`
}

// InvolvedRooms is admin.InvolvedRooms for an ordinary node's replicas.
var InvolvedRooms = define[InvolvedRoomsArgs, []admin.InvolvedRoom]("rooms.involving.here")

// FindRoomsArgs are the arguments of FindRooms.
type FindRoomsArgs struct {
	App   string `arg:"envelope"`
	Query string
	After string `arg:"optional"`
}

// FindRooms searches the titles in a node's replicas, and returns one page.
var FindRooms = define[FindRoomsArgs, []admin.FoundRooms]("rooms.find.here")

// SurvivorsArgs names a group. With AcceptLoss, the node's replica continues alone in a new epoch.
type SurvivorsArgs struct {
	Group      uint32
	AcceptLoss bool `arg:"flag=accept-loss"`
}

// Survivors describes a node's replica of a group, if it has one.
var Survivors = define[SurvivorsArgs, []admin.Survivor]("groups.recover.here")

// ExportReplica opens a snapshot export of a node's replica of a group, and returns its name.
var ExportReplica = define[admin.ExportReplicaArgs, string]("backup.replica.here")

// Blank reports whether a replica has at most its first configuration, and so knows nothing of its group.
func Blank(s admin.Survivor) bool { return s.Last <= 1 }

// Unfilled reports whether a replica is blank and is not about to get data, so that it can be deleted.
func Unfilled(s admin.Survivor) bool { return Blank(s) && s.Applied <= 1 && !s.Installing }

// CompareLogs orders replicas by their logs, the newest last.
func CompareLogs(a, b admin.Survivor) int {
	return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.Term, b.Term), cmp.Compare(a.Last, b.Last))
}
