package peerop

import "time"

// CutOfErasure asks a node whether it was cut off from an app's erasure log when a user was erased. It
// needs feature level 7.
var CutOfErasure = define[CutOfErasureArgs, ErasureCut]("users.erase.cut.here")

// CutOfErasureArgs are the arguments of [CutOfErasure].
type CutOfErasureArgs struct {
	App  string `arg:"envelope"`
	User string
	At   int64 // the time of the erasure, Unix ms
}

// ErasureCut is the result of [CutOfErasure]. Times are in Unix ms.
type ErasureCut struct {
	// Served says until when the node's replicas had a leader during the cut, by group.
	Served map[uint32]int64 `json:"served,omitempty"`
	// Reused is when a new user of the ID may first have been active, or 0 if the node has seen none.
	Reused int64 `json:"reused,omitzero"`
	// Apart says until when that user could not reach some groups through the node.
	Apart map[uint32]int64 `json:"apart,omitempty"`
}

// UnfinishedErasures describes the erasures of an app that the cluster has yet to finish.
type UnfinishedErasures struct {
	App   string `json:"app"`
	Users int    `json:"users"`
	// Age is that of the oldest.
	Age time.Duration `json:"age"`
	// CutOff lists the app's groups that the node cannot reach.
	CutOff []uint32 `json:"cut_off,omitempty"`
}
