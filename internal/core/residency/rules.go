package residency

import (
	"fmt"
	"slices"
	"strings"

	"github.com/starling-im/starling/directory"
)

// Restricts reports whether a rule is a residency rule.
func Restricts(r directory.Rule) bool { return len(r.Allow)+len(r.Forbid) > 0 }

// Covers reports whether the pattern outer matches all rooms that inner matches.
func Covers(outer, inner string) bool {
	prefix, wildcard := strings.CutSuffix(outer, "*")
	return outer == inner || wildcard && strings.HasPrefix(inner, prefix)
}

// Insert returns the rules with another one, which precedes the first rule that would hide it.
func Insert(rules []directory.Rule, rule directory.Rule) []directory.Rule {
	i := slices.IndexFunc(rules, func(x directory.Rule) bool { return Covers(x.Pattern, rule.Pattern) })
	if i < 0 {
		i = len(rules)
	}
	return slices.Insert(slices.Clone(rules), i, rule)
}

// RulesOf returns an app's rules, with those that its sites get when their first node joins.
func RulesOf(state *directory.State, name string) []directory.Rule {
	app, _ := state.App(name)
	rules := app.Rules
	for _, site := range state.Sites() {
		if site.HasApp(name) && site.Removed == 0 && len(state.SiteGroups(site.Name)) == 0 {
			rules = WithSite(rules, site)
		}
	}
	return rules
}

// WithSite returns the rules as they are once a site serves their app.
func WithSite(rules []directory.Rule, site directory.Site) []directory.Rule {
	if slices.ContainsFunc(rules, func(r directory.Rule) bool { return r.Pattern == site.Pattern() }) {
		return rules // the directory refuses to replace a residency rule
	}
	return Insert(rules, directory.Rule{Pattern: site.Pattern(), Homes: []string{site.Name}})
}

// A Contradiction is a pair of rules in which the one that applies lets rooms of a residency rule be stored
// where that rule forbids it.
type Contradiction struct{ Applied, Overridden directory.Rule }

// Hides reports whether the residency rule applies to no room at all.
func (c *Contradiction) Hides() bool { return Covers(c.Applied.Pattern, c.Overridden.Pattern) }

func (c *Contradiction) Error() string {
	limits := directory.Class{Allow: c.Overridden.Allow, Forbid: c.Overridden.Forbid}.Flags()
	return fmt.Sprintf("rule %q would take precedence over rule %q, and let its rooms be stored against%s",
		c.Applied.Pattern, c.Overridden.Pattern, limits)
}

func (c *Contradiction) equal(other *Contradiction) bool {
	same := func(a, b directory.Rule) bool {
		return a.Pattern == b.Pattern && Within(a.Class, b.Class) && Within(b.Class, a.Class)
	}
	return same(c.Applied, other.Applied) && same(c.Overridden, other.Overridden)
}

// CheckRules returns the first contradiction in an app's rules that none of the accepted lists has, or nil.
// One that hides a rule takes precedence, because no exception may accept it.
func CheckRules(rules []directory.Rule, accepted ...[]directory.Rule) *Contradiction {
	var known []*Contradiction
	for _, list := range accepted {
		known = append(known, contradictions(list)...)
	}
	var first *Contradiction
	for _, c := range contradictions(rules) {
		switch {
		case slices.ContainsFunc(known, c.equal):
		case c.Hides():
			return c
		case first == nil:
			first = c
		}
	}
	return first
}

func contradictions(rules []directory.Rule) (all []*Contradiction) {
	for i, rule := range rules {
		covers := func(r directory.Rule) bool { return Covers(r.Pattern, rule.Pattern) }
		if earlier := slices.IndexFunc(rules[:i], covers); earlier >= 0 {
			if !Within(rules[earlier].Class, rule.Class) {
				all = append(all, &Contradiction{rules[earlier], rule})
			}
			continue
		}
		// Only the next rule would have applied. If that is an exception itself, it has been accepted.
		if next := slices.IndexFunc(rules[i+1:], covers); next >= 0 {
			broader := rules[i+1+next]
			// The rule for an app's homes is only a default for the rooms without a residency rule.
			if !Within(rule.Class, broader.Class) && !(broader.ForHomes && Restricts(rule)) {
				all = append(all, &Contradiction{rule, broader})
			}
		}
	}
	return all
}
