// Package upstream supplies the hub with the events of the rooms that have
// subscribers on this node.
//
// If the node holds a replica of a room's group, events come from that replica.
// Otherwise the node subscribes at an upstream node that is closer to one.
// Package geo chooses the upstream node from the link statistics gathered here.
// Presence and typing signals travel along the same path, and so do early
// copies, but only within a region.
//
// For those signals, a node's parent is the room's upstream node ([Upstream.SignalParent]), and the
// replicas pick one of themselves as the root (Upstream.signalRoot). The root for a user reads the
// user's visibility from the inbox and stores the last-seen time there (inbox.Service.LastSeen).
package upstream
