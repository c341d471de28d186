package admin

import (
	"slices"

	"github.com/starling-im/starling/directory"
)

// MemberInfo is a node of the cluster, as seen by the node that answers.
type MemberInfo struct {
	ID      string  `json:"id"`
	Region  string  `json:"region"`
	Zone    string  `json:"zone,omitempty"`
	Addr    string  `json:"addr"`
	State   string  `json:"state"`
	Version string  `json:"version,omitempty"`
	RTT     float64 `json:"rtt_ms,omitempty"`
	// Path is the route of the link to it: "udp", "tcp", or "through" another node. It is empty without a link.
	Path string `json:"path,omitempty"`
	// Reachability is "outbound" for a node that accepts no connections, and otherwise empty.
	Reachability string `json:"reachability,omitempty"`
	// Site is true if Region is an on-premises site.
	Site bool `json:"site,omitzero"`
}

// NodeHere is the status that a node reports about itself.
type NodeHere struct {
	Zone string `json:"zone,omitempty"`
	// CertificateUntil is when its certificate expires, in Unix milliseconds.
	CertificateUntil int64 `json:"certificate_until"`
	// Out is the progress of its drain.
	Out DrainInfo `json:"out"`
	// Closed is set while it refuses new clients.
	Closed bool `json:"closed,omitzero"`
	// AdvertiseClients are the load balancers through which clients reach it, if any.
	AdvertiseClients []string `json:"advertise_clients,omitempty"`
	// PublicAddress is its setting public_address.
	PublicAddress string `json:"public_address,omitempty"`
	// Direct is set if clients that search for their nearest node can choose it.
	Direct bool `json:"direct,omitzero"`
	// Doubts are its replicas that may have lost acknowledged data, because the
	// disk is damaged or an older copy. They do not vote until they catch up.
	Doubts []DoubtInfo `json:"doubts"`
}

// DoubtInfo is a replica that may have lost data, and so neither votes nor leads.
type DoubtInfo struct {
	Group uint32 `json:"group"`
	Why   string `json:"why"`
	// Last is its newest log index. It votes again once Last reaches Tip,
	// which is 0 until enough other replicas have reported their logs.
	Last uint64 `json:"last"`
	Tip  uint64 `json:"tip"`
}

// The stages of a drain, in order.
const (
	StageServing  = "serving"  // the node is not draining
	StageReplicas = "replicas" // other nodes take over the replicas of a node being decommissioned
	StageLeads    = "leads"    // leadership moves to other voters
	StageClients  = "clients"  // clients move to other nodes
	StageLinks    = "links"    // the node closes its links
	StageLeft     = "left"
)

// DrainInfo is the progress of a drain or decommissioning.
type DrainInfo struct {
	Node  string `json:"node"`
	Stage string `json:"stage"`
	// Leaving is set if the node is being decommissioned.
	Leaving bool `json:"leaving,omitzero"`
	// Leads counts the groups that it leads, and Clients its client sessions.
	Leads   int `json:"leads"`
	Clients int `json:"clients"`
	// Replicas are the groups that it has yet to give up. Pending counts the
	// sends that it has accepted and must commit first.
	Replicas []uint32 `json:"replicas,omitempty"`
	Pending  int      `json:"pending,omitzero"`
}

// Survivor is a replica of a group, as reported by its node.
type Survivor struct {
	Node   string   `json:"node"`
	Region string   `json:"region"`
	Epoch  uint64   `json:"epoch"`
	Voters []string `json:"voters"` // in the newest configuration that it knows
	// Last and Term identify its newest log entry, and Applied the newest applied one.
	// LastCommand is when the newest applied command was sent, in Unix milliseconds.
	Last        uint64 `json:"last_index"`
	Term        uint64 `json:"last_term"`
	Committed   uint64 `json:"committed"`
	Applied     uint64 `json:"applied"`
	LastCommand int64  `json:"last_command_ms,omitzero"`
	Rooms       int    `json:"rooms"`
	// Doubt is the reason why it does not vote.
	Doubt   string `json:"doubt,omitempty"`
	Removed bool   `json:"removed,omitempty"`
	// Installing means that it has received a snapshot, which the indexes do not include yet.
	Installing bool `json:"installing,omitempty"`
	// Filled means that it has finished its initial copy. Releases up to 0.3.0 never set it.
	Filled bool `json:"filled,omitempty"`
}

// Votes reports whether the replica is a voter.
func (s Survivor) Votes() bool { return slices.Contains(s.Voters, s.Node) }

// LevelInfo is the cluster's feature level and each node's support for it.
type LevelInfo struct {
	Level directory.Level `json:"level"`
	// Supported is the highest level that the answering node's release supports.
	Supported directory.Level `json:"supported"`
	Nodes     []NodeLevel     `json:"nodes"`
	// WaitingFor are the nodes that keep Level below Supported.
	WaitingFor []string `json:"waiting_for"`
}

// NodeLevel is the highest feature level that a node last advertised.
type NodeLevel struct {
	Node     string          `json:"node"`
	Supports directory.Level `json:"supports"`
	// Held is set if max_feature_level keeps Supports below what the node's release could do.
	Held   bool `json:"held"`
	Online bool `json:"online"`
}

// FeatureLevel shows the cluster's feature level.
var FeatureLevel = Define[NoArgs, LevelInfo](Spec{Name: "level", Permission: OperatorRead})

// RaiseLevel raises the feature level without waiting for offline sites, and returns the skipped nodes.
var RaiseLevel = Define[NoArgs, []string](Spec{Name: "level.raise", Permission: OperatorManage, Audit: AuditAllArgs})
