// Package webcert keeps the certificates that a node presents to browsers.
//
// They come from the node's own files, from files that another node shares, or from an ACME authority.
// What nodes share is one document in the store of the system app, which reaches no site and no backup.
// A node with the setting shared_address writes that address and the source of its certificate there.
//
// For each name that it needs from ACME, a node runs a renewer. The renewers of all nodes compete for
// a lock, and the winner orders. Handshakes read only memory, which the node fills from its own disk.
// docs/adr/0065-shared-web-certificates.md explains the design.
package webcert
