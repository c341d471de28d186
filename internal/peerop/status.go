package peerop

import "github.com/starling-im/starling/api/admin"

// GroupsArgs are the arguments of Groups.
type GroupsArgs struct {
	// Brief omits the replica hashes, which require reading every room.
	Brief bool `arg:"flag=brief"`
}

// NodeOverview is one node's contribution to an admin.Overview.
type NodeOverview struct {
	Node string `json:"node"`
	admin.NodeLoad
	Links []admin.LinkOverview `json:"links"`
}

var (
	// Groups describes the receiving node's replicas, one per group.
	Groups = define[GroupsArgs, []admin.GroupInfo]("groups.here")
	// Links counts the events that the receiving node sent to other nodes.
	Links = define[admin.NoArgs, []admin.LinkInfo]("links.here")
	// Check runs the receiving node's consistency check. The result has one element.
	Check = define[admin.NoArgs, []admin.CheckInfo]("check.here")
	// Overview reports the receiving node's load and links. The result has one element.
	Overview = define[admin.NoArgs, []NodeOverview]("overview.here")
)
