package peerop

import "github.com/starling-im/starling/api/admin"

// LeaderArgs are the arguments of [Leader].
type LeaderArgs struct {
	Group uint32
}

// SpreadArgs are the arguments of [Spread].
type SpreadArgs struct {
	Group uint32
}

var (
	// Leader returns the leader of a group as the node's own replica knows it,
	// or "" if it knows none.
	Leader = define[LeaderArgs, string]("leader.here")
	// Spread asks the leader of a group to answer once a second region has
	// everything that the leader has now. It is never forwarded.
	Spread = define[SpreadArgs, bool]("groups.spread.here")
	// Pending lists the node's own pending sends.
	Pending = define[admin.NoArgs, []admin.PendingInfo]("pending.here")
)
