// Package replica manages the Raft replicas on this node. It applies each
// group's log to its rooms, hands the resulting events to subscribers and
// observers, tracks which node leads each group, and holds the content keys.
package replica
