package peerop

import (
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/geo"
)

// CarriesArgs are the arguments of Carries.
type CarriesArgs struct {
	App  string
	Room string
}

// PathArgs are the arguments of Path.
type PathArgs struct {
	App  string
	Room string
	Duty geo.Duty
}

var (
	// LinkStats returns the statistics of the receiving node's links.
	LinkStats = define[admin.NoArgs, []admin.LinkFacts]("ways.here")
	// Carries reports whether the receiving node already subscribes to a room at
	// a replica in another region.
	Carries = define[CarriesArgs, bool]("carries.here")
	// Path returns the receiving node's choice of upstream node for a room.
	Path = define[PathArgs, admin.HopInfo]("path.here")
)
