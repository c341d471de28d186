package simcluster

import "github.com/starling-im/starling/api/admin"

var SSOStaff = admin.SSOMatch{Claim: "realm_access.roles", Value: "staff"}
