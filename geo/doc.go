// Package geo estimates round-trip times (RTTs) and makes the decisions that depend on them: where
// to place replicas, and how to route a room's events.
//
// The decisions are pure functions. The same arguments give the same result on every node and in
// every release, regardless of the order of lists. Nodes with the same view of the cluster
// therefore agree without coordination. A different view can cause a longer route, but does not
// affect correctness.
//
// # Decisions
//
// [Place] computes a Raft group's target replicas from its policy and from the liveness and
// location of nodes. [NextStep] returns the next safe membership change toward that target.
// [Copies] adds a learner in each remaining region for the directory group.
//
// [NextRelay] selects the upstream node at which a node without a replica subscribes to a room.
// [Candidates] lists the nodes that a client should connect to, for example during a drain.
//
// [RegionFor] decides in which region a room or an inbox belongs, from the [Whereabouts] of its users.
// For an operator, [Forecast.Home] predicts a room's latencies in a candidate region from its traffic
// and from RTTs, and [Better] recommends one.
//
// # Terms
//
// A room's home region is the region of its leader. A relay is a node that forwards a room's events
// to other nodes, and a detour is a route through a relay in a third region. Among the exported
// names, [Way] is an upstream route, [Duty] a relay role, [People] per-node traffic, and [Took]
// latency percentiles.
package geo
