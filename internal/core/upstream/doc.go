// Package upstream supplies the hub with the events of the rooms that have
// subscribers on this node.
//
// If the node holds a replica of a room's group, events come from that replica.
// Otherwise the node subscribes at an upstream node that is closer to one.
// Package geo chooses the upstream node from the link statistics gathered here.
// Presence and typing signals travel along the same path.
package upstream
