package peerop

import "github.com/starling-im/starling/api/admin"

// FunctionCall is a call of onCall or onTool.
type FunctionCall struct {
	Room     string `json:"room"`
	Function string `json:"function"`
	Export   string `json:"export"`
	User     string `json:"user"`
	// Trusted calls come from a backend or a bot. Others need the user's right to send to the room.
	Trusted bool   `json:"trusted,omitzero"`
	ID      string `json:"id"`
	Input   string `json:"input"`
}

// CallFunctionArgs are the arguments of CallFunction.
type CallFunctionArgs struct {
	App   string `arg:"envelope"`
	Group uint32
	Call  FunctionCall `arg:"json"`
}

// FunctionLogsArgs are the arguments of FunctionLogs.
type FunctionLogsArgs struct {
	App    string `arg:"envelope"`
	Region string // of the caller, for the residency rules
	// Cursor has the time of the last entry that the caller has from each node.
	Cursor map[string]int64 `arg:"json"`
	Name   string           `arg:"optional"`
}

// FunctionFailuresArgs are the arguments of FunctionFailures.
type FunctionFailuresArgs struct {
	App    string                `arg:"envelope"`
	Region string                // of the caller, for the residency rules
	After  admin.FunctionFailure `arg:"json"` // only Room, Function and Seq count
	Name   string                `arg:"optional"`
	Room   string                `arg:"optional"`
}

// ReplayFunctionArgs are the arguments of ReplayFunction.
type ReplayFunctionArgs struct {
	App     string `arg:"envelope"`
	Group   uint32
	Name    string
	Room    string
	Seq     uint64 `arg:"bits=53"`
	Discard bool   `arg:"flag=discard"`
}

var (
	// CallFunction runs a function on the leader of its room's group.
	CallFunction = define[CallFunctionArgs, admin.FunctionResult]("functions.call.here")
	// FunctionLogs returns the next entries of a node's function logs.
	FunctionLogs = define[FunctionLogsArgs, []admin.FunctionLog]("functions.logs.here")
	// FunctionFailures returns the next failed events that are stored in the groups that a node leads.
	FunctionFailures = define[FunctionFailuresArgs, []admin.FunctionFailure]("functions.failures.here")
	// ReplayFunction replays or discards a room's failed events, on the leader of its group.
	ReplayFunction = define[ReplayFunctionArgs, admin.FunctionReplay]("functions.replay.here")
)
