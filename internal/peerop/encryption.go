package peerop

import "github.com/starling-im/starling/api/admin"

// Reencrypt serves admin.Reencrypt on the group's leader.
var Reencrypt = define[admin.ReencryptArgs, admin.ResealedInfo]("apps.seal.here")
