// Package drain takes a node out of service without interrupting its clients, balances
// clients between the nodes of a region, and returns them to their region after a failover.
//
// A drain hands over the node's leaderships, asks its clients to reconnect elsewhere,
// and then stops the node. A node that leaves is decommissioned: the leaders of its
// groups first move its replicas away, then it drains and removes itself from the
// directory.
//
// [Drainer] refuses to drain if rooms would stall. Otherwise it announces the drain
// (mesh.Mesh.SetDraining), refuses new clients, keeps transferring leaderships, and sends each
// session a Goaway frame with other nodes (geo.Candidates) and a reconnect window. The node exits
// after its last client. Decommissioning begins with a mark in the directory and ends with
// Drainer.deregister.
package drain
