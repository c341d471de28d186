package cluster

import (
	"slices"

	"github.com/starling-im/starling/directory"
)

// HomesRule returns the rule that keeps all other rooms of an app in its home regions. The homes by
// themselves only choose where rooms are led. Nodes elsewhere go on serving the app's clients.
func HomesRule(app directory.App) directory.Rule {
	allow := slices.Compact(slices.Sorted(slices.Values(app.Homes)))
	class := directory.Class{Allow: allow}
	return directory.Rule{Pattern: "*", Homes: allow, Class: class, Transit: true, ForHomes: true}
}

// EndsWithHomesRule reports whether an app's last rule is its [HomesRule]. An operator's rule with the same
// regions is not: it may exist for legal reasons, and keeps all effects of a residency rule.
func EndsWithHomesRule(app directory.App) bool {
	if len(app.Rules) == 0 {
		return false
	}
	last := app.Rules[len(app.Rules)-1]
	return last.ForHomes && len(last.Allow) > 0 // a restore with --anywhere removes the restriction
}

// OnlyForHomes reports whether a restriction is that of some app's [HomesRule], and of no other rule.
func OnlyForHomes(apps []directory.App, restriction directory.Class) (forHomes bool) {
	for _, app := range apps {
		for _, rule := range app.Rules {
			if !restriction.Equal(directory.Class{Allow: rule.Allow, Forbid: rule.Forbid}) {
				continue
			}
			if !rule.ForHomes {
				return false
			}
			forHomes = true
		}
	}
	return forHomes
}

// LendersOf returns the sorted regions of some nodes, without the home region.
func (c *Cluster) LendersOf(home string, nodes []string) (regions []string) {
	for _, id := range nodes {
		if n, known := c.State().Node(id); known && n.Region != home {
			regions = append(regions, n.Region)
		}
	}
	slices.Sort(regions)
	return slices.Compact(regions)
}

// Borrowed returns the sorted regions that have lent voters to a group.
func (c *Cluster) Borrowed(g directory.Group) []string {
	if !c.mayBorrow(g) {
		return nil
	}
	return c.LendersOf(g.Region, g.Replicas().Voters)
}

// PossibleLenders returns the regions from which a group may borrow voters as long as its region has too
// few nodes. Unlike [Cluster.Policy], it includes regions that have only just started.
func (c *Cluster) PossibleLenders(g directory.Group) []string {
	_, chosen := c.ChosenLenders(g)
	borrows := c.mayBorrow(g) && (chosen || c.HasGlobalGroups())
	if !borrows || len(c.currentLayout().nodesIn[g.Region]) >= safeVoters {
		return nil
	}
	p := c.Policy(g)
	return slices.DeleteFunc(c.StoringRegions(), func(region string) bool {
		return region == g.Region || !p.Allows(region)
	})
}

// Weakening describes how rooms lose protection if their replicas change, or returns "" if they lose none.
func Weakening(from, to directory.Replicas) string {
	copies := func(r directory.Replicas) int { return len(r.Voters) + len(r.Learners) }
	switch {
	case copies(to) == 1 && copies(from) > 1:
		return "only one copy would remain, on " + to.Voters[0] + ", and be lost with its disk"
	case len(to.Voters) > 0 && len(to.Voters) < safeVoters && len(from.Voters) >= safeVoters:
		return "fewer than three voters would remain, so rooms would stop while " + to.Voters[0] +
			" is down, and could lose their last messages with its disk"
	}
	return ""
}
