package grant

import (
	"github.com/starling-im/starling/api/admin"
	_ "github.com/starling-im/starling/internal/peerop" // declares the operations between nodes
)

// reachOf converts the reach of an operation's permission.
var reachOf = [...]reach{
	admin.ReachNone: nowhere, admin.ReachSharedRooms: rooms, admin.ReachOwnRooms: own, admin.ReachApp: app, admin.ReachAll: all,
}

// withOperations adds a rule for the query of each declared operation.
func withOperations(rules map[Action]rule, order []Action) (map[Action]rule, []Action) {
	for _, spec := range admin.Specs() {
		p, action := spec.Permission, Query(spec.Name)
		needs := scopeOf(p.Scope)
		if needs == 0 && p.Scope != "" {
			panic("grant: operation " + spec.Name + " needs the unknown scope " + p.Scope)
		}
		rules[action] = rule{needs, [kinds]reach{
			guest: reachOf[p.Guest], user: reachOf[p.User], server: reachOf[p.Server], operator: reachOf[p.Operator], node: reachOf[p.Node],
		}, spec.FiltersRooms}
		order = append(order, action)
	}
	return rules, order
}
