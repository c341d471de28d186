package confine

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/ops/placement"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const fewerCopiesAdvice = "add nodes in the permitted regions, or accept that with --fewer-copies"

// plan returns the rooms and groups of a report.
func (r Report) plan() admin.ConfinePlan {
	plan := admin.ConfinePlan{Rooms: r.AgainstRules.Rooms, Groups: append([]admin.MisplacedGroup{}, r.groups...)}
	for _, e := range r.AgainstRules.Examples {
		plan.Examples = append(plan.Examples, e.Room)
	}
	return plan
}

// confine handles admin.Confine.
func (s *Service) confine(ctx context.Context, by relay.Peer, a admin.ConfineArgs) (plan admin.ConfinePlan, _ error) {
	app, err := s.currentApp(ctx, a.App)
	if err != nil {
		return plan, err
	}
	plan.Groups = []admin.MisplacedGroup{}
	if a.New {
		if !limitedToHomes(app) && !cluster.EndsWithHomesRule(app) {
			return plan, nil
		}
		if !s.mayBorrowOutside(app) || !s.Directory.AwaitLevel(ctx, directory.LevelRelease07) {
			plan.Notes = s.copiesOutside(app)
			return plan, nil
		}
		a.Homes = true
	}
	rules, addsRule := app.Rules, a.Homes && !cluster.EndsWithHomesRule(app)
	if addsRule {
		rule, err := s.homesRule(ctx, app)
		if err != nil {
			return plan, err
		}
		rules = append(slices.Clone(rules), rule)
	}
	sources := map[string][]directory.Group{}
	if !a.New {
		r := survey(ctx, s.Cluster, s.Registry, peerop.CountMisplacedArgs{App: app.Name, Homes: addsRule})[0]
		plan, sources = r.plan(), r.sources
	}
	if addsRule || a.New { // new rooms count too, and the retry of a creation repeats the notes
		sources["*"] = append(sources["*"], homeGroups(s.Cluster.State(), app)...)
		plan.Notes = homesNotes(app)
	}
	switch losses := s.weakenings(rules, sources); {
	case len(losses) == 0:
	case a.FewerCopies, a.New && !addsRule:
		plan.Notes = append(plan.Notes, losses...)
	case a.New:
		plan.Notes = notConfined(app, losses)
		return plan, nil
	default:
		plan.Blockers = append(losses, admin.RegionNote{Text: fewerCopiesAdvice})
	}
	if !addsRule || a.DryRun || len(plan.Blockers) > 0 {
		return plan, nil
	}
	return plan, s.addRule(ctx, by, app.Name, rules[len(rules)-1])
}

func (s *Service) mayBorrowOutside(app directory.App) bool {
	return slices.ContainsFunc(homeGroups(s.Cluster.State(), app), func(g directory.Group) bool {
		return len(outside(app, slices.Concat(s.Cluster.Borrowed(g), s.Cluster.PossibleLenders(g)))) > 0
	})
}

// copiesOutside names the regions beyond an app's homes in which the cluster's default policy keeps copies.
func (s *Service) copiesOutside(app directory.App) []admin.RegionNote {
	var regions []string
	for _, g := range homeGroups(s.Cluster.State(), app) {
		want := placement.Settled(s.Cluster, g)
		holders := slices.Concat(want.Voters, want.Learners)
		regions = outside(app, append(regions, s.Cluster.LendersOf(g.Region, holders)...))
	}
	if len(regions) == 0 || hasCatchAll(app) {
		return nil
	}
	return []admin.RegionNote{{
		Text: "to survive failures, the app's rooms also have copies in " + strings.Join(regions, ", ") +
			"; to prevent that, run",
		Commands: []string{shellcmd.Format("edge-node apps confine %s --homes", app.Name)},
	}}
}

// notConfined explains that a new app keeps its copies outside its homes, because it would lose protection.
func notConfined(app directory.App, losses []admin.RegionNote) []admin.RegionNote {
	return []admin.RegionNote{{
		Text: "the app's rooms also have copies outside its homes, because otherwise, " + losses[0].Text +
			"; to accept that, run",
		Commands: []string{shellcmd.Format("edge-node apps confine %s --homes --fewer-copies", app.Name)},
	}}
}

// homesRule returns cluster.HomesRule for the homes that can get a group.
func (s *Service) homesRule(ctx context.Context, app directory.App) (directory.Rule, error) {
	s.Directory.AwaitLevel(ctx, directory.LevelRelease07)
	if err := s.Cluster.Require(directory.LevelRelease07, "confining an app to its homes"); err != nil {
		return directory.Rule{}, err
	}
	rule, state := cluster.HomesRule(app), s.Cluster.State()
	rule.Homes = slices.DeleteFunc(slices.Clone(rule.Homes), func(region string) bool {
		_, closed := state.Closure(region)
		return closed || state.IsSite(region)
	})
	switch {
	case app.AnyRegion:
		return rule, wire.Errorf(wire.CodeConflict, "app %q may use any region: first run %s", app.Name,
			shellcmd.Format("edge-node apps locality %s --enable --any-region=false", app.Name))
	case hasCatchAll(app):
		return rule, wire.Errorf(wire.CodeConflict,
			"app %q has a rule for '*', which replaces its homes: restrict that rule with --allow, or "+
				"delete it", app.Name)
	case len(rule.Homes) == 0:
		return rule, wire.Errorf(wire.CodeConflict,
			"app %q has no open home region outside sites: add a rule with --allow", app.Name)
	}
	return rule, nil
}

func homesNotes(app directory.App) []admin.RegionNote {
	homes := strings.Join(cluster.HomesRule(app).Allow, ", ")
	return []admin.RegionNote{{Text: "a last rule '*' keeps the rooms of app " + app.Name + " in " + homes +
		", and nodes elsewhere still serve them; like every residency rule, it keeps them out of backups " +
		"whose --region is elsewhere and their text out of offline webhooks, and limits the bucket for " +
		"attachments, regional IDs and users' homes"}}
}

// weakenings returns a note for each way in which the rooms of a rule would lose protection in its groups.
func (s *Service) weakenings(rules []directory.Rule, sources map[string][]directory.Group) (notes []admin.RegionNote) {
	for _, rule := range rules {
		var losses []string
		for _, from := range sources[rule.Pattern] {
			for _, to := range s.futureReplicas(rule) {
				if loss := cluster.Weakening(from.Replicas(), to); loss != "" && !slices.Contains(losses, loss) {
					losses = append(losses, loss)
					notes = append(notes,
						admin.RegionNote{Text: fmt.Sprintf("for the rooms of rule %q, %s", rule.Pattern, loss)})
				}
			}
		}
	}
	return notes
}

// futureReplicas returns the replicas of each group of a rule, also of those that have yet to be added.
func (s *Service) futureReplicas(rule directory.Rule) (all []directory.Replicas) {
	groups := groupsOf(s.Cluster.State(), rule)
	for _, region := range s.homesWithoutGroups(rule) {
		// The ID can be any but that of the directory.
		groups = append(groups, directory.Group{ID: 1, Region: region, Class: rule.Class})
	}
	for _, g := range groups {
		want := placement.Settled(s.Cluster, g)
		all = append(all, directory.Replicas{Voters: want.Voters, Learners: want.Learners})
	}
	return all
}

func (s *Service) homesWithoutGroups(rule directory.Rule) []string {
	groups := groupsOf(s.Cluster.State(), rule)
	return slices.DeleteFunc(slices.Clone(rule.Homes), func(region string) bool {
		return slices.ContainsFunc(groups, func(g directory.Group) bool { return g.Pool() == region })
	})
}

// addRule adds a rule with its groups. Apps with the same homes share those.
func (s *Service) addRule(ctx context.Context, by relay.Peer, app string, rule directory.Rule) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	for {
		before := len(s.Cluster.State().Groups())
		err := s.addGroupsFor(ctx, by, rule)
		if err == nil {
			break
		}
		// Apps are often created together, and then compete for the next group ID.
		if overtaken := wire.Code(err) == wire.CodeConflict && len(s.Cluster.State().Groups()) > before; !overtaken {
			return err
		}
	}
	return s.Directory.Change(ctx, rand.Text(), by.User,
		directory.Change{PutRule: directory.AppRule{App: app, Rule: rule}})
}

func (s *Service) addGroupsFor(ctx context.Context, by relay.Peer, rule directory.Rule) error {
	for _, region := range s.homesWithoutGroups(rule) {
		count := geo.GroupsFor(geo.Survive(s.Cluster.DefaultSurvive()), s.nodesIn(region))
		args := admin.AddGroupsArgs{ID: rand.Text(), Region: region, Count: count, Allow: rule.Allow}
		if _, err := s.AddGroups(ctx, by, args); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) nodesIn(region string) int {
	return len(slices.DeleteFunc(slices.Clone(s.Cluster.Nodes()), func(n geo.NodeState) bool {
		return n.Region != region || n.State != geo.Alive
	}))
}
