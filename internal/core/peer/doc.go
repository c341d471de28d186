// Package peer maintains the sessions between this node and the other nodes.
//
// Every node is a relay client of every other node. That session, a Link,
// carries proposals, queries, subscriptions and signals. Large responses use a
// separate bulk session that is opened on demand, so that they do not delay
// events. The package also serves the receiving side of both kinds of session
// and connects Raft streams to the consensus host.
package peer
