package starling

import "github.com/starling-im/starling/mesh"

// MemberInfo is one node in the answer to the query "members".
type MemberInfo struct {
	ID      string  `json:"id"`
	Region  string  `json:"region"`
	Zone    string  `json:"zone,omitempty"`
	Addr    string  `json:"addr"`
	State   string  `json:"state"`
	Version string  `json:"version,omitempty"`
	RTT     float64 `json:"rtt_ms,omitempty"`
	// Path is how the link from the node that answers goes: "udp", "tcp", or "through"
	// another node; "" without one.
	Path string `json:"path,omitempty"`
	// Reachability is "outbound" for a node that cannot be dialled, else empty.
	Reachability string `json:"reachability,omitempty"`
}

func (n *Node) membersHere() []MemberInfo {
	members := []MemberInfo{}
	for _, m := range n.mesh.View().Members {
		state := m.State.String()
		switch d, _ := n.dir.state().Node(m.ID); {
		case n.dir.state().IsRevoked(m.ID):
			state = "revoked"
		case d.Leaving && m.State == mesh.Alive:
			state = "leaving"
		}
		info := MemberInfo{
			ID: m.ID, Region: m.Region, Zone: n.links.zone(m.ID), Addr: m.Addr, State: state, Version: m.Version,
			RTT: float64(m.RTT.Microseconds()) / 1000, Path: m.Path,
		}
		if m.Outbound {
			info.Reachability = ReachOutbound
		}
		members = append(members, info)
	}
	return members
}
