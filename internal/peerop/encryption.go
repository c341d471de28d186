package peerop

import "github.com/starling-im/starling/api/admin"

// Reencrypt serves admin.Reencrypt on the group's leader.
var Reencrypt = define[admin.ReencryptArgs, admin.ResealedInfo]("apps.seal.here")

// ReencryptNode serves admin.ReencryptNodes for the receiving node.
var ReencryptNode = define[admin.ReencryptNodesArgs, admin.ReencryptedNode]("apps.seal-nodes.here")
