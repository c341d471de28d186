package peerop

import "github.com/starling-im/starling/api/admin"

// ApproveToolCallArgs are the arguments of ApproveToolCall.
type ApproveToolCallArgs struct {
	App     string `arg:"envelope"`
	Room    string
	Seq     uint64 `arg:"bits=53"`
	Call    string
	User    string
	Approve bool `arg:"flag=approve"`
}

// ApproveToolCall is admin.ApproveToolCall on the leader of the room's group.
var ApproveToolCall = define[ApproveToolCallArgs, admin.ToolCallDecision]("bots.approve.here")
