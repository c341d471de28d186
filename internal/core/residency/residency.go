// Package residency decides where a room's content may be stored.
//
// A room has the restrictions of the group that holds it. Replica placement enforces them for the
// room itself. Whatever else copies, quotes or annotates the room's content asks [MayStore] first.
// For a copy in another room, router.Router.MayCopy finds the two groups and asks.
//
// Content is what users write: texts, metadata, titles, files and their names. IDs, message types,
// times and counts are not content, and inboxes in all regions have them.
//
// The marker test in test/mesh/privacy/whereabouts_test.go searches all disks for copies that did not ask.
package residency

import (
	"slices"

	"github.com/starling-im/starling/directory"
)

// A Place is where a copy would be stored. It stands for all regions that the copy could reach.
type Place struct {
	regions directory.Class
}

// Anywhere is a place that the cluster does not confine, such as an inbox that has not been located,
// a bucket without a declared region, or a push provider.
func Anywhere() Place { return Place{} }

// Region is a disk or a bucket in one region.
func Region(name string) Place { return Place{regions: directory.Class{Allow: []string{name}}} }

// Group is a Raft group, with every region that may get one of its replicas later.
func Group(state *directory.State, id uint32) Place {
	g, _ := state.Group(id) // a group that this node does not know yet could be anywhere
	return Place{regions: g.Class}
}

// MayStore reports whether the content of the rooms in a group may be stored at a place. It is false
// for a group that this node does not know yet.
func MayStore(state *directory.State, group uint32, at Place) bool {
	g, known := state.Group(group)
	return known && Within(at.regions, g.Class)
}

// MayPush reports whether push providers may get the content of a room in a group, unless the app's settings
// decide. The rule for an app's homes confines only the cluster's own copies.
func MayPush(state *directory.State, app, room string, group uint32) bool {
	if rule, _ := state.Rule(app, room); rule.ForHomes {
		return MayStore(state, group, Place{regions: rule.Class})
	}
	return MayStore(state, group, Anywhere())
}

// InUse reports whether any group restricts its regions. If not, there is no need to locate a room.
func InUse(state *directory.State) bool {
	return slices.ContainsFunc(state.Groups(), func(g directory.Group) bool { return !Within(directory.Class{}, g.Class) })
}

// Within reports whether outer allows all regions that inner allows, also those that are added later.
func Within(inner, outer directory.Class) bool {
	if len(inner.Allow) > 0 {
		return !slices.ContainsFunc(inner.Allow, func(region string) bool { return inner.Allows(region) && !outer.Allows(region) })
	}
	return len(outer.Allow) == 0 && !slices.ContainsFunc(outer.Forbid, inner.Allows)
}
