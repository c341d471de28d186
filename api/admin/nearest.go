package admin

// NearestNode takes one step of a client's search for its nearest node. The session must have set
// Hello.nearest. See "Nearest node" in docs/reference/protocol.md.
var NearestNode = Define[NearestArgs, NearestAdvice](Spec{
	Name: "nodes.nearest", FiltersRooms: true,
	Permission: Permission{Guest: ReachSharedRooms, User: ReachOwnRooms, Server: ReachApp, Operator: ReachApp},
})

// NearestArgs are the arguments of [NearestNode].
type NearestArgs struct {
	Report NearestReport `arg:"json"`
}

// NearestReport is what a client has measured. Times are in milliseconds.
type NearestReport struct {
	// State is that of the last advice from any node, or "".
	State string `json:"state"`
	// Address is the host:port that the client has dialed for this session.
	Address string `json:"address"`
	// RTT is the session's shortest round trip during this search.
	RTT float64 `json:"rtt_ms"`
	// Probes has the round-trip times of the URLs in the last advice, or -1 for one that failed.
	Probes map[string]float64 `json:"probes,omitempty"`
}

// NearestAdvice is a client's next step. Exactly one of Probe, Move and AgainMs is set.
type NearestAdvice struct {
	// State is opaque. The client stores it with Nodes.
	State string `json:"state"`
	// Nodes are the addresses to try if this node fails, best first.
	Nodes []string `json:"nodes"`
	// Probe lists the URLs to measure for the next report.
	Probe []string `json:"probe,omitempty"`
	// Move is the host:port at which to resume the session.
	Move string `json:"move,omitempty"`
	// AgainMs is the time until the next search.
	AgainMs int64 `json:"again_ms,omitzero"`
}
