package cluster

import (
	"strings"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/room"
)

// RegionalPrefix begins a regional ID, which has the form ~REGION/NAME.
const RegionalPrefix = "~"

// MayStore is [residency.MayStore] with the current directory.
func (c *Cluster) MayStore(group uint32, at residency.Place) bool {
	return residency.MayStore(c.State(), group, at)
}

// MayStoreHere reports whether the content of the rooms in a group may be on this node's disk.
func (c *Cluster) MayStoreHere(group uint32) bool {
	return c.MayStore(group, residency.Region(c.Region))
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
	return !residency.Within(g.Class, rule)
}
