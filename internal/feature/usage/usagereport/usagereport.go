// Package usagereport extends the result of admin.Usage with what it omits.
package usagereport

import "github.com/starling-im/starling/api/admin"

// Row is the usage of one app.
type Row struct {
	admin.UsageInfo
	// UnreachableNodes counts the app's nodes that did not answer. The stored sizes may lack their data.
	UnreachableNodes int `json:"unreachable_nodes,omitzero"`
}

// Op is admin.Usage with the extended result.
var Op = admin.Op[admin.UsageArgs, []Row](admin.Usage)
