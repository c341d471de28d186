package admin

// DrainArgs are the arguments of Drain.
type DrainArgs struct {
	Node string
	// Force drains the node even if that leaves groups without a quorum.
	Force bool `arg:"flag=force"`
	// Window is the time over which clients reconnect elsewhere, as a Go duration
	// of at most a minute. If empty, it depends on the number of clients.
	Window string `arg:"key=window"`
}

// LeaveArgs are the arguments of Leave.
type LeaveArgs struct {
	ID   string // idempotency id
	Node string
	// Force removes the node without waiting for its replicas to move.
	Force bool `arg:"flag=force"`
}

var (
	// Drain makes a node hand over its leaderships and clients, and then stop.
	Drain = Define[DrainArgs, DrainInfo](Spec{Name: "node.drain", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// Leave decommissions a node: its replicas move elsewhere, then it drains.
	Leave = Define[LeaveArgs, DrainInfo](Spec{Name: "node.leave", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// Stay cancels Leave.
	Stay = Define[ChangeNodeArgs, DrainInfo](Spec{Name: "node.stay", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// DrainProgress reports how far a node has drained.
	DrainProgress = Define[NodeArgs, DrainInfo](Spec{Name: "node.progress", Permission: OperatorRead})
)
