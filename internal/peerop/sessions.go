package peerop

// The leader of an inbox learns through these where its user is connected. They need feature level 6,
// and cross no uplink.
var (
	// ReportSessions gives a group's leader the users who have connected to the caller, or left it.
	ReportSessions = define[ReportSessionsArgs, SessionsReceipt]("users.sessions.report.here")
	// RepeatSessions makes a node report again. It returns the node's SessionReport.Process.
	RepeatSessions = define[RepeatSessionsArgs, string]("users.sessions.repeat.here")
)

// ReportSessionsArgs are the arguments of [ReportSessions].
type ReportSessionsArgs struct {
	App    string
	Group  uint32
	Report SessionReport `arg:"json"`
}

// SessionReport lists the users of one app and group whose first session has begun, or last has ended.
type SessionReport struct {
	Process   string   `json:"process"` // changes when the node restarts
	Number    uint64   `json:"number"`  // orders the reports of a process
	Connected []string `json:"connected,omitempty"`
	Gone      []string `json:"gone,omitempty"`
}

// SessionsReceipt is the result of [ReportSessions].
type SessionsReceipt struct {
	Moved []string `json:"moved,omitempty"` // the connected users whose inboxes have left the group
}

// RepeatSessionsArgs are the arguments of [RepeatSessions].
type RepeatSessionsArgs struct {
	Wanted WantedSessions `arg:"json"`
}

// WantedSessions selects the users of some groups, and those of an app whose inboxes have moved.
type WantedSessions struct {
	Groups []uint32 `json:"groups,omitempty"`
	App    string   `json:"app,omitzero"`
	Moved  []string `json:"moved,omitempty"`
}
