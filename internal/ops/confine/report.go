package confine

import (
	"cmp"
	"context"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
)

// The values of admin.MisplacedGroup.Unchecked.
const (
	NoAnswer   = "no replica answered"
	onlyAtSite = "only the site stores it"
	tooLarge   = "its rooms could not all be counted in time"
)

// A Report describes the misplaced rooms of one app.
type Report struct {
	App                        string
	AgainstRules, OutsideHomes Tally
	// Lenders lists the regions outside the app's homes that have lent voters to the groups for its new rooms.
	Lenders []string
	// Unchecked lists the groups that may break a rule with further rooms.
	Unchecked []admin.MisplacedGroup

	groups []admin.MisplacedGroup // those with rooms, and the unchecked ones
	// sources has, by the pattern of a rule, the groups that have or may have rooms against it.
	sources map[string][]directory.Group
}

// A Tally counts rooms, and names the first few.
type Tally struct {
	Rooms    int
	Examples []Example
}

// An Example is a misplaced room. Rule is zero if the room matches none.
type Example struct {
	Room  string
	Group directory.Group
	Rule  directory.Class
}

// Examine returns a report for each app that has something to report. A site checks only its own groups.
func Examine(ctx context.Context, c *cluster.Cluster, registry *query.Registry) []Report {
	return slices.DeleteFunc(survey(ctx, c, registry, peerop.CountMisplacedArgs{}), func(r Report) bool {
		return len(r.groups) == 0 && len(r.Lenders) == 0
	})
}

// survey returns a report for each app in the scope of a count.
func survey(
	ctx context.Context, c *cluster.Cluster, registry *query.Registry, a peerop.CountMisplacedArgs,
) (reports []Report) {
	state := c.State()
	a.Placement = state.Placement()
	apps, mode := scope(state, a)
	groups := slices.DeleteFunc(state.Groups(), func(g directory.Group) bool {
		return c.AtSite() && g.Region != c.Region
	})
	var rows map[uint32]peerop.MisplacedCount // a cluster without rules and limited apps asks nobody
	for _, app := range apps {
		r := Report{App: app.Name, sources: map[string][]directory.Group{}}
		for _, g := range groups {
			k := newCheck(c, state, app, g, mode)
			if len(k.prefixes) == 0 {
				continue
			}
			if rows == nil {
				rows = gather(ctx, c, registry, a)
			}
			r.add(c, k, rows)
		}
		if limitedToHomes(app) && !c.AtSite() {
			for _, g := range homeGroups(state, app) {
				r.Lenders = outside(app, append(r.Lenders, c.Borrowed(g)...))
			}
		}
		reports = append(reports, r)
	}
	return reports
}

// gather returns one row for each group that answers: its leader's, or else the one with the most rooms. It asks
// no other site, because the ordinary nodes normally have copies of those groups.
func gather(
	ctx context.Context, c *cluster.Cluster, registry *query.Registry, a peerop.CountMisplacedArgs,
) map[uint32]peerop.MisplacedCount {
	all, _ := query.GatherAmong(ctx, registry, peerop.CountMisplaced, a, func(m mesh.Member) bool {
		return !c.BeyondUplink(m.ID)
	})
	rows := map[uint32]peerop.MisplacedCount{}
	for _, row := range all {
		if best, seen := rows[row.Group]; !seen || row.Leads || !best.Leads && roomsIn(row) > roomsIn(best) {
			rows[row.Group] = row
		}
	}
	return rows
}

func roomsIn(row peerop.MisplacedCount) (rooms int) {
	for _, m := range row.Found {
		rooms += m.Rooms
	}
	return rooms
}

// add adds the result of one check.
func (r *Report) add(c *cluster.Cluster, k check, rows map[uint32]peerop.MisplacedCount) {
	g := k.group
	row, answered := rows[g.ID]
	entry := admin.MisplacedGroup{Group: g.ID, Region: g.Region}
	for _, m := range row.Found {
		if m.App != r.App {
			continue
		}
		entry.Rooms += m.Rooms
		r.sources[m.Pattern] = append(r.sources[m.Pattern], g)
		if m.Pattern == "" {
			r.OutsideHomes.add(k, m)
		} else {
			r.AgainstRules.add(k, m)
		}
	}
	switch holders := slices.Concat(g.Replicas().Voters, g.Replicas().Learners); {
	case slices.Contains(row.Unfinished, r.App):
		entry.Unchecked = tooLarge
	case answered:
	case slices.ContainsFunc(holders, func(node string) bool { return !c.BeyondUplink(node) }):
		entry.Unchecked = NoAnswer
	default:
		entry.Unchecked = onlyAtSite
	}
	// Homes alone promise too little for a finding about every group that is down.
	if patterns := k.brokenPatterns(); entry.Unchecked != "" && len(patterns) > 0 {
		r.Unchecked = append(r.Unchecked, entry)
		for _, pattern := range patterns {
			r.sources[pattern] = append(r.sources[pattern], g)
		}
	}
	if entry.Rooms > 0 || entry.Unchecked != "" {
		r.groups = append(r.groups, entry)
	}
}

// brokenPatterns returns the patterns of the rules whose rooms must not be in the group.
func (k check) brokenPatterns() (patterns []string) {
	for _, rule := range k.app.Rules {
		if !keeps(k.group, rule) {
			patterns = append(patterns, rule.Pattern)
		}
	}
	if k.mode == assumeHomesRule {
		patterns = append(patterns, "*")
	}
	return patterns
}

func (t *Tally) add(k check, m peerop.Misplaced) {
	t.Rooms += m.Rooms
	for _, name := range m.Examples {
		t.Examples = append(t.Examples, Example{name, k.group, k.state.Class(m.App, name)})
	}
	slices.SortFunc(t.Examples, func(a, b Example) int { return cmp.Compare(a.Room, b.Room) })
	t.Examples = t.Examples[:min(len(t.Examples), maxExamples)]
}
