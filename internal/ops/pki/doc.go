// Package pki manages a node's certificates and decides which nodes belong to the cluster.
//
// It renews the node's own certificate, enrolls new nodes that present a join token,
// signs for the regions whose certificate authority the node holds, and passes revocations
// and gossip keys from the directory to the mesh.
package pki
