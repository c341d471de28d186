// Package nearest decides which addresses a client learns, and leads clients to their nearest node.
//
// A client that sets Hello.nearest calls admin.NearestNode. The node answers with URLs to measure, an
// address to move to, or a time to ask again. The client keeps the search's state as an opaque string,
// so any node can continue it, and the SDKs hold no policy. A call waits for no other node: each node
// asks its peers for their public addresses when it links to them.
//
// See docs/adr/0064-nearest-node.md.
package nearest
