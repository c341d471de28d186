package placement

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// ListRules handles admin.Rules.
func (r *Reconciler) ListRules(_ context.Context, _ relay.Peer, a admin.RulesArgs) ([]admin.RuleInfo, error) {
	app, ok := r.cfg.Cluster.State().App(a.App)
	if !ok {
		return nil, cluster.NoApp(a.App)
	}
	survive := r.cfg.Cluster.DefaultSurvive()
	var rules []admin.RuleInfo
	for _, rule := range app.Rules {
		rules = append(rules, admin.RuleInfo{
			App: a.App, Pattern: rule.Pattern, Homes: rule.Homes,
			Survive: cmp.Or(rule.Survive, survive), Allow: rule.Allow, Forbid: rule.Forbid, Transit: rule.Transit,
		})
	}
	return append(rules, admin.RuleInfo{App: a.App, Homes: app.Homes, Survive: survive}), nil
}

// RuleChange validates a rule, and returns the change that adds or replaces it.
func (r *Reconciler) RuleChange(ctx context.Context, a admin.PutRuleArgs) (change directory.Change, err error) {
	rule := directory.AppRule{App: a.App, First: a.First, Rule: directory.Rule{Pattern: a.Pattern, Homes: strings.Split(a.Homes, ","), Transit: a.Transit}}
	if err := rule.Check(); err != nil {
		return change, cluster.WireError(err)
	}
	if rule.Rule.Class, err = r.class(a.Survive, a.Allow, a.Forbid); err != nil {
		return change, err
	}
	if err := checkReturned(r.cfg.Cluster.State(), rule.Rule.Class); err != nil {
		return change, err
	}
	change.PutRule = rule
	if app, _ := r.cfg.Cluster.State().App(a.App); followsHomesRule(app, rule) {
		return r.beforeLastRule(ctx, change)
	}
	return change, nil
}

// followsHomesRule reports whether a rule would be appended to the cluster.HomesRule of its app, and so never
// match. The operator did not write that catch-all, and cannot be expected to allow for it.
func followsHomesRule(app directory.App, rule directory.AppRule) bool {
	isReplaced := func(r directory.Rule) bool { return r.Pattern == rule.Rule.Pattern }
	return !rule.First && cluster.EndsWithHomesRule(app) && !slices.ContainsFunc(app.Rules, isReplaced)
}

// beforeLastRule turns the addition of a rule into a change that makes it the last but one.
func (r *Reconciler) beforeLastRule(ctx context.Context, put directory.Change) (directory.Change, error) {
	if err := r.cfg.Directory.CatchUp(ctx); err != nil {
		return put, err
	}
	state := r.cfg.Cluster.State()
	was, _ := state.App(put.PutRule.App)
	if !followsHomesRule(was, put.PutRule) {
		return put, nil
	}
	if _, err := state.Apply(put); err != nil {
		return put, cluster.WireError(err)
	}
	app := was
	app.Rules = slices.Insert(slices.Clone(was.Rules), len(was.Rules)-1, put.PutRule.Rule)
	return directory.Change{ReplaceApp: directory.AppReplacement{App: app, Was: was.Digest()}}, nil
}

// checkReturned refuses a policy while a group that has regained it is on its way back to a reopened region.
func checkReturned(state *directory.State, class directory.Class) error {
	forbidden := func(node string) bool { n, _ := state.Node(node); return !class.Allows(n.Region) }
	for _, g := range state.Groups() {
		if g.Equal(class) && slices.ContainsFunc(slices.Concat(g.Replicas().Voters, g.Replicas().Learners), forbidden) {
			return wire.Errorf(wire.CodeConflict, "group %d has not returned to region %s yet: see %s", g.ID, g.Region,
				shellcmd.Format("edge-node groups explain %s", g.ID))
		}
	}
	return nil
}

func (r *Reconciler) class(survive string, allow, forbid []string) (directory.Class, error) {
	c := r.cfg.Cluster
	return canonicalClass(directory.Class{Survive: survive, Allow: allow, Forbid: forbid}, c.DefaultSurvive(), c.KnowsRegion)
}

// canonicalClass validates a policy and brings it into the form in which equal policies
// are equal classes: regions are sorted and unique, and the mesh's default is omitted.
func canonicalClass(class directory.Class, defaultSurvive string, hasNodesIn func(region string) bool) (directory.Class, error) {
	switch geo.Survive(class.Survive) {
	case "", geo.SurviveNode, geo.SurviveRegion, geo.SurviveNone:
	default:
		return class, wire.Errorf(wire.CodeBadRequest, "invalid survive value %q: must be node, region or none", class.Survive)
	}
	for _, region := range slices.Concat(class.Allow, class.Forbid) {
		if !hasNodesIn(region) {
			return class, wire.Errorf(wire.CodeBadRequest, "unknown region %q in allow or forbid: no node is in that region", region)
		}
	}
	if class.Survive == defaultSurvive {
		class.Survive = ""
	}
	class.Allow = slices.Compact(slices.Sorted(slices.Values(class.Allow)))
	class.Forbid = slices.Compact(slices.Sorted(slices.Values(class.Forbid)))
	return class, nil
}
