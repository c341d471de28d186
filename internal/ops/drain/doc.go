// Package drain takes a node out of service without interrupting its clients, and
// balances clients between the nodes of a region.
//
// A drain hands over the node's leaderships, asks its clients to reconnect elsewhere,
// and then stops the node. A node that leaves is decommissioned: the leaders of its
// groups first move its replicas away, then it drains and removes itself from the
// directory.
package drain
