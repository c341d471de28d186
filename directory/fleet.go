package directory

import (
	"slices"
	"strings"
)

// fleetFactor multiplies the limits of sites, nodes, groups and join tokens from feature level 4.
const fleetFactor = 8

// hiddenAddr stands for the address of another site's node, which is reached only through the cloud.
const hiddenAddr = "0.0.0.0:0"

func (s *State) fleetLimit(limit int) int {
	if s.level >= LevelDerivedLists {
		return fleetFactor * limit
	}
	return limit
}

// isSiteRule reports whether r is the rule that places a site's rooms there.
func (s *State) isSiteRule(r Rule) bool {
	name, ok := strings.CutSuffix(r.Pattern, "/*")
	return ok && len(r.Homes) == 1 && r.Homes[0] == name && s.IsSite(name)
}

// countRules counts rules toward maxRules. From feature level 4, those of sites are free.
func (s *State) countRules(rules []Rule) int {
	if len(rules) <= maxRules || s.level < LevelDerivedLists {
		return len(rules)
	}
	return max(len(rules)-len(s.sites), len(slices.DeleteFunc(slices.Clone(rules), s.isSiteRule)))
}

// withoutLaterSites removes the rules of the sites that had no groups at a placement version.
// A new site thus needs no [Earlier], of which an app can have only a few while another site is offline.
func (s *State) withoutLaterSites(a App, placement uint64) App {
	if placement < s.placement && s.level >= LevelDerivedLists && len(s.sites) > 0 {
		a.Rules = slices.DeleteFunc(slices.Clone(a.Rules), func(r Rule) bool {
			groups, _ := s.regions[r.Homes[0]].at(placement)
			return len(groups) == 0 && s.isSiteRule(r)
		})
	}
	return a
}
