package confine

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// A ruleChange is a validated change of one rule.
type ruleChange struct {
	directory.Change
	id, app string
	// rules are the app's rules afterwards, or nil if the change leaves them as they are.
	rules []directory.Rule
	// confines means that a residency rule can get rooms that it did not have before.
	confines    bool
	fewerCopies bool
}

// planRule handles admin.PlanRule.
func (s *Service) planRule(ctx context.Context, _ relay.Peer, a admin.PutRuleArgs) (admin.ConfinePlan, error) {
	c, err := s.checkPut(ctx, a)
	if err != nil {
		return admin.ConfinePlan{}, err
	}
	plan, err := s.preview(ctx, c)
	if i := slices.IndexFunc(c.rules, func(r directory.Rule) bool { return r.Pattern == a.Pattern }); c.confines {
		plan.Notes = append(ruleNotes(c.rules[i]), plan.Notes...)
	}
	return plan, err
}

// putRule handles admin.PutRule.
func (s *Service) putRule(ctx context.Context, by relay.Peer, a admin.PutRuleArgs) ([]admin.RuleInfo, error) {
	c, err := s.checkPut(ctx, a)
	if err != nil {
		return nil, err
	}
	return s.commit(ctx, by, c)
}

func (s *Service) checkPut(ctx context.Context, a admin.PutRuleArgs) (c ruleChange, err error) {
	c = ruleChange{id: a.ID, app: a.App, fewerCopies: a.FewerCopies, confines: len(a.Allow)+len(a.Forbid) > 0}
	if c.Change, err = s.Rules.RuleChange(ctx, a); err != nil {
		return c, err
	}
	if c.ReplaceApp.App.Name != "" {
		c.id += "/insert" // a retry finds the rule, and is then an ordinary PutRule
	}
	if err := s.Directory.CatchUp(ctx); err != nil {
		return c, err
	}
	state := s.Cluster.State()
	next, err := state.Apply(c.Change)
	if err != nil {
		return c, cluster.WireError(err)
	}
	app, _ := next.App(a.App)
	c.rules = app.Rules
	switch found := residency.CheckRules(residency.RulesOf(next, a.App), residency.RulesOf(state, a.App)); {
	case found == nil:
		return c, nil
	case found.Hides():
		return c, wire.Errorf(wire.CodeConflict,
			"%v: the narrower rule must come first, so add it as a new rule with --first", found)
	case a.Exception:
		return c, nil
	default:
		return c, wire.Errorf(wire.CodeConflict,
			"%v: give both rules those restrictions, or accept that with --exception", found)
	}
}

// deleteRule handles admin.DeleteRule.
func (s *Service) deleteRule(ctx context.Context, by relay.Peer, a admin.DeleteRuleArgs) ([]admin.RuleInfo, error) {
	c := ruleChange{id: a.ID, app: a.App, fewerCopies: a.FewerCopies}
	c.DeleteRule = directory.AppRule{App: a.App, Rule: directory.Rule{Pattern: a.Pattern}}
	if err := s.Directory.CatchUp(ctx); err != nil {
		return nil, err
	}
	app, _ := s.Cluster.State().App(a.App)
	// The directory refuses an unknown rule, unless the request is a retry, which may still have to start the job.
	later := app.Rules
	if i := slices.IndexFunc(app.Rules, func(r directory.Rule) bool { return r.Pattern == a.Pattern }); i >= 0 {
		c.rules = slices.Delete(slices.Clone(app.Rules), i, i+1)
		later = c.rules[i:]
	}
	c.confines = slices.ContainsFunc(later, func(r directory.Rule) bool {
		overlaps := residency.Covers(r.Pattern, a.Pattern) || residency.Covers(a.Pattern, r.Pattern)
		return overlaps && residency.Restricts(r)
	})
	return s.commit(ctx, by, c)
}

// preview finds the rooms that a change would misplace.
func (s *Service) preview(ctx context.Context, c ruleChange) (admin.ConfinePlan, error) {
	if !c.confines || c.rules == nil {
		return Report{}.plan(), nil
	}
	rules, err := json.Marshal(c.rules)
	if err != nil {
		return admin.ConfinePlan{}, err
	}
	r := survey(ctx, s.Cluster, s.Registry, peerop.CountMisplacedArgs{App: c.app, Rules: string(rules)})[0]
	plan := r.plan()
	if losses := s.weakenings(c.rules, r.sources); c.fewerCopies {
		plan.Notes = losses
	} else if len(losses) > 0 {
		plan.Blockers = append(losses, admin.RegionNote{Text: fewerCopiesAdvice})
	}
	return plan, nil
}

// commit makes a change, and starts the job that moves the rooms that it has misplaced.
func (s *Service) commit(ctx context.Context, by relay.Peer, c ruleChange) ([]admin.RuleInfo, error) {
	plan, err := s.preview(ctx, c)
	if err != nil {
		return nil, err
	}
	if len(plan.Blockers) > 0 {
		return nil, wire.Errorf(wire.CodeConflict, "older rooms%s would have to move, and %s: %s",
			examplesText(plan), plan.Blockers[0].Text, fewerCopiesAdvice)
	}
	if err := s.Directory.Change(ctx, c.id, by.User, c.Change); err != nil {
		return nil, err
	}
	// A room may have been created since the preview.
	if c.confines && len(plan.Groups)+len(s.groupsToClear(ctx, c.app)) > 0 {
		if err := s.startJob(ctx, by, c.app); err != nil {
			return nil, err
		}
	}
	return s.Rules.ListRules(ctx, by, admin.RulesArgs{App: c.app})
}

func examplesText(plan admin.ConfinePlan) string {
	if len(plan.Examples) == 0 {
		return " of unchecked groups"
	}
	return fmt.Sprintf(" such as %q", plan.Examples[0])
}

// ruleNotes describes what a residency rule does to copies, backups and clients.
func ruleNotes(r directory.Rule) []admin.RegionNote {
	where := "outside " + strings.Join(r.Forbid, ", ")
	if len(r.Allow) > 0 {
		allowed := slices.DeleteFunc(slices.Clone(r.Allow), func(region string) bool { return !r.Allows(region) })
		where = "in " + strings.Join(allowed, ", ")
	}
	clients := "only nodes " + where + " serve these rooms, and others answer with the error \"region\" (see --transit)"
	if r.Transit {
		clients = "nodes in all regions still serve these rooms"
	}
	return []admin.RegionNote{
		{Text: fmt.Sprintf("the rooms of rule %q, also older ones, keep all their copies %s", r.Pattern, where)},
		{Text: "backups need --region, and have these rooms only if that is " + where},
		{Text: clients + "; push notifications leave out their text by default"},
	}
}
