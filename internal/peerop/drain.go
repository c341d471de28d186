package peerop

import "github.com/starling-im/starling/api/admin"

// DrainArgs are the arguments of Drain. See admin.DrainArgs for Force and Window.
type DrainArgs struct {
	User   string // the operator, for the audit log
	Force  bool   `arg:"flag=force"`
	Window string `arg:"key=window"`
}

var (
	// Drain starts to drain the receiving node.
	Drain = define[DrainArgs, admin.DrainInfo]("node.drain.here")
	// DrainProgress reports how far the receiving node has drained.
	DrainProgress = define[admin.NoArgs, admin.DrainInfo]("node.progress.here")
)
