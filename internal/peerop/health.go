package peerop

import (
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/space/budget"
)

// HealthReport is what a node knows about its own health. Durations are in nanoseconds.
// It holds measurements and names, never text from users, logs or other servers.
type HealthReport struct {
	// Clock is the node's wall clock when it answered.
	Clock        time.Time           `json:"clock"`
	Disk         DiskHealth          `json:"disk"`
	Links        []LinkHealth        `json:"links,omitempty"`
	Replicas     []ReplicaHealth     `json:"replicas,omitempty"`
	Certificates []CertificateHealth `json:"certificates,omitempty"`
	Web          WebHealth           `json:"web,omitzero"`
	// Uplink is the traffic of a site's node.
	Uplink []admin.SiteTraffic `json:"uplink,omitempty"`
	// UnconfirmedTime is the time that the node uses while it doubts Clock.
	UnconfirmedTime time.Time `json:"unconfirmed_time,omitzero"`
	// NearerLenders is set if much nearer regions could lend voters to this node's region.
	NearerLenders LenderAdvice `json:"nearer_lenders,omitzero"`
	// Signs lists the regions whose certificates the node signs.
	Signs []string `json:"signs,omitempty"`
	// NoCallAddress is set if clients reach the node through a proxy, and it has no call_address.
	NoCallAddress bool `json:"no_call_address,omitzero"`
	// ContentKeys lists the IDs of the node's active content keys, by app.
	ContentKeys map[string][]string `json:"content_keys,omitempty"`
	// Settings holds the settings that should be equal on all nodes.
	Settings map[string]string `json:"settings,omitempty"`
	// Proxied is set if the node's links use a proxy, and so TCP, by choice.
	Proxied   bool `json:"proxied,omitzero"`
	LowMemory bool `json:"low_memory,omitzero"`
	// PendingSends counts accepted sends that are not committed; PendingFor is the oldest one's age.
	PendingSends int           `json:"pending_sends,omitzero"`
	PendingFor   time.Duration `json:"pending_for,omitzero"`
	Failures     []Failure     `json:"failures,omitempty"`
	Anomalies    []Anomaly     `json:"anomalies,omitempty"`
	// Duplicates and Refusals are the processes and the clients that the node has recently refused.
	Duplicates []Duplicate `json:"duplicates,omitempty"`
	Refusals   []Refusal   `json:"refusals,omitempty"`
	// Avoids is the node that this one keeps from leading; see AvoidLeader.
	Avoids string     `json:"avoids,omitempty"`
	Files  FileHealth `json:"files,omitzero"`
	// Unindexed is about how many events of the node's replicas are not indexed yet.
	Unindexed uint64 `json:"unindexed,omitzero"`
	// Erasures lists the apps whose erasures this node has yet to finish.
	Erasures []UnfinishedErasures `json:"erasures,omitempty"`
}

// DiskHealth describes the disk of a node's data folder.
type DiskHealth struct {
	// Free and Size are in bytes. Size is 0 if it is unknown.
	Free uint64 `json:"free"`
	Size uint64 `json:"size"`
	// Reserve is the free space that the node leaves to others. Free does not include it.
	Reserve uint64 `json:"reserve,omitzero"`
	// Level says what the node refuses for lack of space.
	Level budget.Level `json:"level,omitzero"`
	// FullIn is the predicted time until the disk is full, or 0 if it is not filling.
	// TrendSpan is the length of the history behind the prediction.
	FullIn    time.Duration `json:"full_in,omitzero"`
	TrendSpan time.Duration `json:"trend_span,omitzero"`
	// Sync is the typical duration of recent durable writes, or 0 if there were too few.
	// UsualSync is the same over the node's whole history.
	Sync      time.Duration `json:"sync,omitzero"`
	UsualSync time.Duration `json:"usual_sync,omitzero"`
	Stalled   bool          `json:"stalled,omitzero"`
}

// LinkHealth describes an established link, as one of its ends sees it.
type LinkHealth struct {
	Peer string `json:"peer"`
	// Path is as in admin.MemberInfo. PathFor is how long the link has used it.
	Path    string        `json:"path"`
	PathFor time.Duration `json:"path_for"`
	// Sent and Lost count recent packets. Both are 0 unless the loss was sustained.
	Sent uint64 `json:"sent,omitzero"`
	Lost uint64 `json:"lost,omitzero"`
	// RTT is the recent round-trip time and UsualRTT the long-term one; 0 = unknown.
	RTT      time.Duration `json:"rtt,omitzero"`
	UsualRTT time.Duration `json:"usual_rtt,omitzero"`
	// Outages counts the recent failures of the direct path.
	Outages int `json:"outages,omitzero"`
	// For a detour: PoorPath means that the direct path works, but badly. DirectRTT is its last round trip.
	PoorPath  bool          `json:"poor_path,omitzero"`
	DirectRTT time.Duration `json:"direct_rtt,omitzero"`
}

// ReplicaHealth describes a node's replica of a group.
type ReplicaHealth struct {
	Group uint32 `json:"group"`
	Leads bool   `json:"leads,omitzero"`
	// LeaderlessFor is how long the replica has known no leader.
	LeaderlessFor time.Duration `json:"leaderless_for,omitzero"`
	// Recovering is set while the replica may have lost data, and so does not vote.
	Recovering bool `json:"recovering,omitzero"`
	// Only the leader sets the rest. Moving means that placement is changing the replicas.
	// UnderReplicated is as in admin.GroupPlan.
	Voters          []string `json:"voters,omitempty"`
	Moving          bool     `json:"moving,omitzero"`
	UnderReplicated string   `json:"under_replicated,omitempty"`
	// NotGaining has the nodes whose replicas do not catch up, and for how long.
	NotGaining map[string]time.Duration `json:"not_gaining,omitempty"`
}

// CertificateHealth describes a certificate that a node presents.
type CertificateHealth struct {
	// Kind is "node", "authority", "web" or "acme".
	Kind      string    `json:"kind"`
	NotBefore time.Time `json:"not_before"`
	NotAfter  time.Time `json:"not_after"`
}

// WebHealth describes what keeps browsers from a node.
type WebHealth struct {
	// Uncovered lists the node's names for which it has no valid certificate.
	Uncovered []string `json:"uncovered,omitempty"`
	// OnlySharedName is the cluster's shared name, if clients have no other for the node.
	OnlySharedName string `json:"only_shared_name,omitempty"`
}

// Failure is work of an app that keeps failing on a node.
type Failure struct {
	// Kind is "webhook", "bot" or "function".
	Kind string `json:"kind"`
	App  string `json:"app"`
	Name string `json:"name"`
	// Count is the number of failures since the last success.
	Count int `json:"count"`
	// Reason is a fixed phrase or a status code, never the text of an error.
	Reason string `json:"reason,omitempty"`
}

// Anomaly is a value outside the range that its series had before.
type Anomaly struct {
	// Region is set for the load of a region, and empty for a signal of the node itself.
	Region string  `json:"region,omitempty"`
	Series string  `json:"series"`
	Value  float64 `json:"value"`
	Low    float64 `json:"low"`
	High   float64 `json:"high"`
}

// AvoidLeaderArgs are the arguments of AvoidLeader.
type AvoidLeaderArgs struct {
	// Node should not lead; "" ends the avoidance.
	Node string
	// DelayMillis is the latency that Node adds to a write. Leadership does not
	// move to a voter that is further away than that.
	DelayMillis int
}

var (
	// Health returns the receiving node's health report.
	Health = define[admin.NoArgs, HealthReport]("doctor.here")
	// AvoidLeader makes the receiving node move leadership off a degrading node, for a few
	// minutes. The leader of the directory sends it, and repeats it while the problem lasts.
	AvoidLeader = define[AvoidLeaderArgs, struct{}]("leaders.avoid.here")
)

// LenderAdvice proposes to replace lenders with much nearer ones.
type LenderAdvice struct {
	// Now and Nearer have the round trip to each present and each proposed new lender.
	Now    map[string]time.Duration `json:"now"`
	Nearer map[string]time.Duration `json:"nearer"`
}
