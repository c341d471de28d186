package peerop

import (
	"github.com/starling-im/starling/directory"
)

// SiteLevels returns a page of the last advertisements of the sites' nodes, sorted by node. It never
// crosses an uplink.
var SiteLevels = define[SiteLevelsArgs, []SiteLevel]("sites.levels.here")

// SiteLevelsArgs are the arguments of [SiteLevels].
type SiteLevelsArgs struct {
	After string `arg:"optional"`
}

// SiteLevel is the cluster.Advertisement of a node.
type SiteLevel struct {
	Node    string          `json:"node"`
	Level   directory.Level `json:"level"`
	Held    bool            `json:"held,omitzero"`
	Version string          `json:"version"`
	At      int64           `json:"at"`
}
