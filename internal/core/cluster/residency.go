package cluster

import (
	"slices"
	"strings"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// RegionalPrefix begins a regional ID, which has the form ~REGION/NAME.
const RegionalPrefix = "~"

// RegionsWithin reports whether outer allows all regions that inner allows, also those that are added later.
func RegionsWithin(inner, outer directory.Class) bool {
	if len(inner.Allow) > 0 {
		return !slices.ContainsFunc(inner.Allow, func(region string) bool { return inner.Allows(region) && !outer.Allows(region) })
	}
	return len(outer.Allow) == 0 && !slices.ContainsFunc(outer.Forbid, inner.Allows)
}

// RegionalRule returns the policy of the residency rule that matches a room with a regional ID, or its
// companion. Only such an ID can place a new room against its rule. ok is false for all other rooms.
func RegionalRule(state *directory.State, id room.ID) (rule directory.Class, ok bool) {
	if parent, companion := room.CompanionOf(id.Room); companion {
		id.Room = parent
	}
	if !strings.HasPrefix(id.Room, RegionalPrefix) || !strings.Contains(id.Room, "/") {
		return rule, false
	}
	rule = state.Class(id.App, id.Room)
	return rule, len(rule.Allow)+len(rule.Forbid) > 0
}

// BreaksResidency reports whether a group may have replicas where a room's [RegionalRule] forbids them.
func BreaksResidency(state *directory.State, id room.ID, group uint32) bool {
	rule, ok := RegionalRule(state, id)
	if !ok {
		return false
	}
	g, _ := state.Group(group)
	return !RegionsWithin(g.Class, rule)
}
