package admin

// GroupInfo describes a Raft group and its replicas.
type GroupInfo struct {
	ID       uint32        `json:"id"`
	Region   string        `json:"region,omitempty"`
	Survive  string        `json:"survive"` // the failure that it tolerates: node, region or none
	Allow    []string      `json:"allow,omitempty"`
	Forbid   []string      `json:"forbid,omitempty"`
	Leader   string        `json:"leader"`
	Term     uint64        `json:"term"`
	Epoch    uint64        `json:"epoch,omitzero"` // when it was last recovered with data loss, Unix ms
	Rooms    int           `json:"rooms"`
	Replicas []ReplicaInfo `json:"replicas"`
	// Missing lists the nodes that the directory assigns a replica and that did not answer.
	Missing []string `json:"missing,omitempty"`
	// SiteApps, if not empty, are the only apps whose rooms the group may hold, because it belongs to a site.
	SiteApps []string `json:"site_apps,omitempty"`
}

// ReplicaInfo describes one replica of a group. Applied is its log index. Hash covers
// all its rooms, so replicas with the same Applied have the same Hash. It is omitted
// if the group has too many rooms.
type ReplicaInfo struct {
	Node    string `json:"node"`
	Region  string `json:"region"`
	Applied uint64 `json:"applied"`
	Voter   bool   `json:"voter"`
	Hash    string `json:"hash,omitempty"`
}

// GroupsArgs are the arguments of Groups.
type GroupsArgs struct {
	// After is the last group of the previous page, or nil for the first page.
	After *uint32 `arg:"optional"`
	// Brief omits the replicas' hashes, which require reading every room. It needs After.
	// Nodes before 0.5.0 refuse it with bad_request.
	Brief bool `arg:"flag=brief"`
}

// LinkInfo counts the events that one node sent to another, as replicated commands
// (class raft) or to subscribers (class relay).
type LinkInfo struct {
	From   string `json:"from"`
	To     string `json:"to"`
	Class  string `json:"class"`
	Events uint64 `json:"events"`
	// Since is when the counting node started, Unix ms.
	Since int64 `json:"since"`
	// Path is as in MemberInfo, and empty while there is no link.
	Path string `json:"path,omitempty"`
}

// CheckInfo is the result of one node's consistency check.
type CheckInfo struct {
	Node string `json:"node"`
	// Answers is false for a node that should be running and did not answer.
	Answers bool `json:"answers"`
	// Older reports that the node's release cannot check itself.
	Older bool `json:"older,omitzero"`
	// Problems lists the inconsistencies in the node's memory; a healthy node has none.
	Problems []string `json:"problems"`
	// Warnings lists the settings that cannot work on this node.
	Warnings []string `json:"warnings,omitempty"`
}

// Overview is a summary of the cluster that is cheap enough to poll every second.
type Overview struct {
	Nodes []NodeOverview `json:"nodes"`
	// Groups omit the replica details of GroupInfo.
	Groups []GroupOverview `json:"groups"`
	// Links are the busiest links, each as one of its ends sees it.
	Links []LinkOverview `json:"links"`
	// Cut reports that the lists were truncated to fit into one answer.
	Cut bool `json:"cut,omitzero"`
}

// NodeOverview is a member and, if it answered, its load.
type NodeOverview struct {
	MemberInfo
	Load *NodeLoad `json:"load,omitempty"`
}

// NodeLoad counts what a node has done since it started.
type NodeLoad struct {
	Since      int64  `json:"since"` // start time, Unix ms
	Sessions   int    `json:"sessions"`
	Sends      uint64 `json:"sends"`      // client sends forwarded to their rooms
	Deliveries uint64 `json:"deliveries"` // events written to subscribers
	// LocalSends and RemoteSends count the committed client sends whose room is in the node's region, and
	// in another.
	LocalSends  uint64 `json:"local_sends,omitzero"`
	RemoteSends uint64 `json:"remote_sends,omitzero"`
}

// GroupOverview is a group and its leader.
type GroupOverview struct {
	ID       uint32   `json:"id"`
	Region   string   `json:"region,omitempty"`
	Leader   string   `json:"leader"`
	Rooms    int      `json:"rooms"`
	Replicas []string `json:"replicas"`
	Missing  []string `json:"missing,omitempty"`
	// QuorumRTT is the round trip in milliseconds that each commit waits for, or nil if that is unknown.
	QuorumRTT *float64 `json:"quorum_rtt_ms,omitempty"`
}

// LinkOverview is a link between two nodes.
type LinkOverview struct {
	From string  `json:"from"`
	To   string  `json:"to"`
	Path string  `json:"path"`
	RTT  float64 `json:"rtt_ms"`
	Sent uint64  `json:"sent_bytes"` // since From started
}

var (
	// Members lists the cluster's nodes as the answering node sees them.
	Members = Define[NoArgs, []MemberInfo](Spec{Name: "members", Permission: OperatorRead, Bulk: true})
	// Groups lists one page of Raft groups, ordered by id.
	Groups = Define[GroupsArgs, []GroupInfo](Spec{Name: "groups", Permission: OperatorRead})
	// Links counts the events sent over each link between nodes.
	Links = Define[NoArgs, []LinkInfo](Spec{Name: "links", Permission: OperatorRead})
	// Check makes every node verify its in-memory invariants.
	Check = Define[NoArgs, []CheckInfo](Spec{Name: "check", Permission: OperatorRead})
	// ShowOverview summarizes nodes, groups and links.
	ShowOverview = Define[NoArgs, Overview](Spec{Name: "overview", Permission: OperatorRead})
)
