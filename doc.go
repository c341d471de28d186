// Package starling assembles a node from its components, and is the only
// package that imports them all. ARCHITECTURE.md describes the layers.
//
// A node keeps the guarantees of docs/reference/protocol.md: an acknowledged
// message is on the disks of a quorum, and every subscriber in every region
// sees the same order without gaps.
package starling
