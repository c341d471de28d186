package confine

import (
	"slices"
	"strings"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/room"
)

// homesMode says how a check treats the rooms that match no rule.
type homesMode int

const (
	ignoreHomes homesMode = iota
	// reportHomes finds those that the homes have placed, and whose group has a leader or borrowed voters elsewhere.
	reportHomes
	// assumeHomesRule judges them by cluster.HomesRule, before the app has it.
	assumeHomesRule
)

// A check decides which of an app's rooms in one group are misplaced.
type check struct {
	state *directory.State
	app   directory.App
	group directory.Group
	mode  homesMode
	// prefixes has the beginnings of all IDs that can be misplaced, sorted. None begins with another.
	prefixes []string
}

// newCheck reads only the directory. A check without prefixes can find nothing.
func newCheck(c *cluster.Cluster, state *directory.State, app directory.App, g directory.Group, mode homesMode) check {
	if mode == reportHomes && !exceedsHomes(c, app, g) || mode == assumeHomesRule && keeps(g, cluster.HomesRule(app)) {
		mode = ignoreHomes
	}
	k := check{state: state, app: app, group: g, mode: mode}
	if !state.MayHome(g.Region, app.Name) {
		return k
	}
	var prefixes []string
	if mode != ignoreHomes {
		prefixes = append(prefixes, "")
	}
	for _, rule := range app.Rules {
		if prefix := strings.TrimSuffix(rule.Pattern, "*"); !keeps(g, rule) {
			prefixes = append(prefixes, prefix, room.Companion(prefix))
		}
	}
	slices.Sort(prefixes)
	for _, prefix := range prefixes {
		if n := len(k.prefixes); n == 0 || !strings.HasPrefix(prefix, k.prefixes[n-1]) {
			k.prefixes = append(k.prefixes, prefix)
		}
	}
	return k
}

// keeps reports whether a group can never have a replica where a rule forbids one.
func keeps(g directory.Group, rule directory.Rule) bool {
	return residency.Within(g.Class, rule.Class)
}

// misplaced returns the pattern of the rule that a room breaks, which is "" for the app's homes.
func (k check) misplaced(info room.Info) (pattern string, misplaced bool) {
	app, name := info.ID.App, info.ID.Room
	// Every region has a copy of an app's configuration, whichever group stores it.
	if info.State.Deleted || name == room.StoreRoom || name == room.RevocationsRoom {
		return "", false
	}
	if rule, ruled := k.app.RuleOf(name); ruled {
		return rule.Pattern, !keeps(k.group, rule)
	}
	if k.mode == reportHomes {
		by, _ := k.state.Why(app, name)
		return "", by == directory.ByHomes && !k.state.MayFollowHome(app, name)
	}
	return "*", k.mode == assumeHomesRule
}

func hasCatchAll(app directory.App) bool {
	return slices.ContainsFunc(app.Rules, func(r directory.Rule) bool { return r.Pattern == "*" })
}

// limitedToHomes reports whether an operator has chosen an app's homes as its only regions. The homes of an app
// without locality may just be the regions that existed when it was created.
func limitedToHomes(app directory.App) bool {
	return app.Locality && !app.AnyRegion && !hasCatchAll(app)
}

// exceedsHomes reports whether a group is, or borrows, outside the homes to which an app is limited. An operator
// has asked for the groups of a site, and has seen the plan for those of a closed home.
func exceedsHomes(c *cluster.Cluster, app directory.App, g directory.Group) bool {
	switch {
	case !limitedToHomes(app), c.State().IsSite(g.Region):
		return false
	case !slices.Contains(app.Homes, g.Pool()):
		return true
	}
	return g.Region == g.Pool() && len(outside(app, c.Borrowed(g))) > 0
}

// outside returns the sorted regions that are not an app's homes.
func outside(app directory.App, regions []string) []string {
	regions = slices.Compact(slices.Sorted(slices.Values(regions)))
	return slices.DeleteFunc(regions, func(region string) bool { return slices.Contains(app.Homes, region) })
}

// homeGroups returns the groups in an app's open home regions that take its rooms without a rule.
func homeGroups(state *directory.State, app directory.App) []directory.Group {
	return slices.DeleteFunc(groupsOf(state, directory.Rule{Homes: app.Homes}), func(g directory.Group) bool {
		return g.Region != g.Pool()
	})
}

// groupsOf returns the groups in which a rule places rooms.
func groupsOf(state *directory.State, rule directory.Rule) []directory.Group {
	return slices.DeleteFunc(state.Groups(), func(g directory.Group) bool {
		return !slices.Contains(rule.Homes, g.Pool()) || !g.Equal(rule.Class) || g.Lifted()
	})
}
