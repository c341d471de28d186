// Package catchup decides when a node that has started can stand in for another, so that a rollout
// may stop the next one. It also retires the predecessors of a node that has a new disk.
//
// A predecessor is a member of the same region whose address a new node has taken. The signer names
// it at enrollment, and [SavePredecessors] records it. The new node revokes it as soon as that loses
// no data, which makes the leaders rebuild its replicas without waiting for replace_after.
//
// [Tracker.Waiting] asks the leader of each group whether this node's vote counts. A node with a
// predecessor also waits for its attachments. The result is final for the life of the process:
// otherwise one fault could take all nodes out of a load balancer.
package catchup
