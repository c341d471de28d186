package peerop

import "github.com/starling-im/starling/api/admin"

// HookStatsArgs are the arguments of HookStats.
type HookStatsArgs struct {
	App string `arg:"envelope"`
}

// HookStat is the delivery state of one webhook on one node. See admin.HookInfo.
type HookStat struct {
	Hook    string `json:"hook"`
	Rooms   int    `json:"rooms"`
	Failure string `json:"failure,omitempty"`
}

// ReplayHookArgs are the arguments of ReplayHook. See admin.ReplayHookArgs.
type ReplayHookArgs struct {
	App  string
	Room string
	Name string
	From string
}

// HookChangedArgs are the arguments of HookChanged.
type HookChangedArgs struct {
	App  string
	Name string
	URL  string // the node may not have applied the change yet
}

// HookProblem says why a node cannot call the URL of a hook.
type HookProblem struct {
	Node    string `json:"node"`
	Problem string `json:"problem"`
}

var (
	// HookChanged ends the pause of a webhook on the receiving node, and checks whether
	// the node may call its URL.
	HookChanged = define[HookChangedArgs, []HookProblem]("hooks.changed.here")
	// HookStats returns the delivery state of an app's webhooks on the receiving node.
	HookStats = define[HookStatsArgs, []HookStat]("hooks.here")
	// ReplayHook rewinds a webhook in a room whose group the receiving node leads.
	ReplayHook = define[ReplayHookArgs, admin.ReplayInfo]("hooks.replay.here")
)
