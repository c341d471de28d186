package peerop

import (
	"time"

	"github.com/starling-im/starling/api/admin"
)

// Uplinks reports one node's view of the uplinks of sites. It never crosses an uplink.
var Uplinks = define[admin.SitesArgs, []Uplink]("sites.here")

// Uplink describes the connection between a site and the ordinary regions, from either end.
type Uplink struct {
	Site string `json:"site"`
	// Path and RTT describe the fastest link. Path is empty without a link.
	Path        string        `json:"path,omitzero"`
	RTT         time.Duration `json:"rtt,omitzero"`
	LastContact int64         `json:"last_contact,omitzero"` // Unix milliseconds
	// Queued counts the node's sends that wait for the other end.
	Queued int `json:"queued,omitzero"`
	// Filling lists, by group, the nodes that have not finished their initial copy.
	Filling map[uint32][]string `json:"filling,omitempty"`
}
