package directory

import "slices"

// GlobalRegion is the Region of the global groups, whose voters are in three regions. No node can have
// that region. An app whose rooms follow their users to any region creates its rooms in those groups, so
// that the record of its room IDs survives the loss of a region. It needs feature level 6.
const GlobalRegion = "(global)"

// Spread reports whether the cluster may create global groups, and give a group voters outside a region
// that has too few nodes. That is true for a cluster that began at feature level 6, and after Change.Spread.
func (s *State) Spread() bool { return s.spread }

// IsGlobal reports whether an app's new rooms start in the global groups, unless a rule, a home or their
// ID places them.
func (s *State) IsGlobal(app string) bool { return s.isGlobalAt(s.apps[app], s.placement) }

func (s *State) isGlobalAt(a App, placement uint64) bool {
	if usesAnyRegion := a.Locality && a.AnyRegion; !usesAnyRegion && a.Name != SystemApp {
		return false
	}
	groups, _ := s.pools[pool{GlobalRegion, Class{}.key()}].at(placement)
	return len(groups) > 0
}

// GlobalSettled is false while lookups also ask the groups in which rooms were created before the first
// global groups, or before an app's use of them changed. See Change.Settle.
func (s *State) GlobalSettled() bool {
	global := s.regions[GlobalRegion]
	if len(global.names) == 0 {
		return true
	}
	if settled, _ := global.at(0); len(settled) == 0 {
		return false
	}
	for name, list := range s.earlier {
		_, exists := s.apps[name]
		if exists && slices.ContainsFunc(list, func(e Earlier) bool { return e.Global != s.IsGlobal(name) }) {
			return false
		}
	}
	return true
}

// startsGlobally reports whether a room without a regional ID is hashed to the global groups.
func (s *State) startsGlobally(a App, room string, placement uint64) bool {
	if !s.isGlobalAt(a, placement) {
		return false
	}
	_, ruled := a.rule(room)
	return !ruled
}

// needsLevel6 reports whether a group has a field or a region that earlier releases do not know.
func (g Group) needsLevel6() bool {
	hasNewField := g.Opened != 0 || g.Origin.Region != "" || g.Chosen != ""
	return hasNewField || g.Region == GlobalRegion
}
