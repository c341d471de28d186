// Package starling assembles a node from its components, and is the only
// package that imports them all. ARCHITECTURE.md describes the layers.
//
// A node keeps the guarantees of docs/reference/protocol.md: an acknowledged
// message is on the disks of a quorum, and every subscriber in every region
// sees the same order without gaps.
//
// # Startup
//
// [New] checks the configuration, builds the components and loads the saved directory; it binds
// nothing. [Node.Run] opens the store (consensus.Open) and runs all components. One of them,
// dirsync.Directory, starts the local groups and follows the directory's room. A component that is
// not ready answers unavailable, and the caller retries.
//
// assemble.go builds the core, node.go the components that operate the cluster, features.go the
// features and the ordered list of pre-send steps, and listeners.go the gateways.
package starling
