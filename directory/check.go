package directory

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

// Limits of a directory.
const (
	maxApps       = 4096
	maxNodes      = 1024
	maxGroups     = 1024
	maxExceptions = 8192
	maxHomes      = 16
	maxRules      = 256
	maxKeys       = 16
	maxIssuers    = 16
	maxAudiences  = 16
	maxVoters     = 7
	maxLearners   = 64
	// nameBytes bounds a name, in bytes; roomBytes a room's id or pattern.
	nameBytes = 128
	roomBytes = 300
	// patternBytes bounds the pattern of a new rule: a room's id is not longer.
	patternBytes = 128
	// secretBytes bounds the secret of a key, in bytes.
	secretBytes = 256
	// urlBytes bounds a URL, in bytes.
	urlBytes = 512
)

// Crowded reports whether the table of per-room placement exceptions is more than half full.
func (s *State) Crowded() bool { return len(s.exceptions) > maxExceptions/2 }

// Check returns an error if s is inconsistent or exceeds a limit.
func (s *State) Check() error {
	if r := s.check(); r != nil {
		return r
	}
	return nil
}

// check returns the first violation in name order, so that all nodes refuse a change with the same
// message.
func (s *State) check() *Refusal {
	if r := s.checkCounts(); r != nil {
		return r
	}
	for _, n := range sortedValues(s.nodes) {
		if r := first(checkName("node", n.ID, nameBytes), checkRegion(n.Region), checkName("address", n.Addr, nameBytes), checkKey(n)); r != nil {
			return r
		}
	}
	if len(s.directoryReplicas.Voters)+len(s.directoryReplicas.Learners) > 0 {
		if r := s.checkReplicas(0, s.directoryReplicas.Voters, s.directoryReplicas.Learners); r != nil {
			return r
		}
	}
	for _, g := range s.Groups() {
		if r := s.checkGroup(g); r != nil {
			return r
		}
	}
	keys := map[string]string{}
	for _, a := range sortedValues(s.apps) {
		if r := first(s.checkApp(a, keys), checkSettings(a), checkHooks(a)); r != nil {
			return r
		}
	}
	return first(s.checkExceptions(), s.checkEarlier(), s.checkEnrollment(), s.checkIssuers(), s.checkDeletions(), s.checkSites(), s.checkRegions())
}

func (s *State) checkCounts() *Refusal {
	for _, c := range []struct {
		what   string
		n, max int
	}{
		{"apps", len(s.apps), maxApps}, {"nodes", len(s.nodes), s.fleetLimit(maxNodes)},
		{"groups", len(s.groups), s.fleetLimit(maxGroups)}, {"placement exceptions, including former ones", len(s.exceptions), maxExceptions},
		{"apps with earlier rules", len(s.earlier), maxApps}, {"join tokens", len(s.tokens), s.fleetLimit(maxTokens)}, {"revoked nodes", len(s.revoked), maxRevoked},
	} {
		if c.n > c.max {
			return refuse(CodeTooMany, "too many entries: %d %s; the limit is %d", c.n, c.what, c.max)
		}
	}
	return nil
}

func (s *State) checkGroup(g Group) *Refusal {
	if r := checkRegion(g.Region); r != nil {
		return r
	}
	if g.ID == 0 {
		return refuse(CodeBadRequest, "group 0 is reserved for the directory")
	}
	if r := checkClass(fmt.Sprintf("group %d", g.ID), g.Class, g.Region); r != nil {
		return r
	}
	if g.Since > s.placement {
		return refuse(CodeBadRequest, "group %d has placement %d, but the newest placement is %d", g.ID, g.Since, s.placement)
	}
	if len(g.Now.Voters) == 0 {
		return s.checkReplicas(g.ID, g.Voters, g.Now.Learners)
	}
	// Initial voters may have left the cluster since.
	return first(checkVoters(g.ID, g.Voters), s.checkReplicas(g.ID, g.Now.Voters, g.Now.Learners))
}

func checkVoters(group uint32, voters []string) *Refusal {
	if len(voters) == 0 || len(voters) > maxVoters {
		return refuse(CodeTooMany, "group %d has %d voters: must have between 1 and %d", group, len(voters), maxVoters)
	}
	return nil
}

func (s *State) checkReplicas(group uint32, voters, learners []string) *Refusal {
	if r := checkVoters(group, voters); r != nil {
		return r
	}
	if len(learners) > maxLearners {
		return refuse(CodeTooMany, "group %d has %d learners, the limit is %d", group, len(learners), maxLearners)
	}
	seen := map[string]bool{}
	for i, v := range slices.Concat(voters, learners) {
		does := "vote"
		if i >= len(voters) {
			does = "learn"
		}
		if _, ok := s.nodes[v]; !ok {
			return refuse(CodeNotFound, "node %q not found: it cannot %s in group %d", v, does, group)
		}
		if region := s.nodes[v].Region; !s.MayReplicate(region, group) {
			return refuse(CodeConflict, "node %q of site %q cannot %s in group %d, which is not the site's", v, region, does, group)
		}
		if seen[v] {
			return refuse(CodeConflict, "node %q %ss twice in group %d", v, does, group)
		}
		seen[v] = true
	}
	return nil
}

// checkEarlier validates the placement history.
func (s *State) checkEarlier() *Refusal {
	for _, list := range sortedValues(s.earlier) {
		if len(list) > maxEarlier {
			return refuse(CodeTooMany, "app %q has %d earlier placements, the limit is %d: run edge-node groups settle first", list[0].App, len(list), maxEarlier)
		}
		until := uint64(0)
		for _, e := range list {
			rules := append([]Rule{{Pattern: "*", Homes: e.Homes}}, e.Rules...)
			if e.Until <= until || e.Until > s.placement || s.countRules(e.Rules) > maxRules || slices.ContainsFunc(rules, func(r Rule) bool { return len(r.Homes) == 0 }) {
				return refuse(CodeBadRequest, "earlier placement %d of app %q is invalid", e.Until, e.App)
			}
			until = e.Until
		}
	}
	for _, code := range slices.Sorted(maps.Keys(s.regions)) {
		additions := map[uint64]bool{}
		for _, g := range s.regions[code].groups {
			additions[g.Since] = true
		}
		delete(additions, 0)
		if len(additions) > maxEarlier {
			return refuse(CodeTooMany, "groups were added to region %q %d times, the limit is %d: run edge-node groups settle first", code, len(additions), maxEarlier)
		}
	}
	return nil
}

// checkApp also records the app's key IDs in keys.
func (s *State) checkApp(a App, keys map[string]string) *Refusal {
	if r := first(checkName("app", a.Name, nameBytes), s.checkHomes(a.Name, a.Homes)); r != nil {
		return r
	}
	if n := s.countRules(a.Rules); n > maxRules {
		return refuse(CodeTooMany, "app %q has %d rules, the limit is %d", a.Name, n, maxRules)
	}
	for _, rule := range a.Rules {
		what := fmt.Sprintf("rule %q of app %q", rule.Pattern, a.Name)
		if r := first(checkName("pattern", rule.Pattern, roomBytes), s.checkHomes(a.Name, rule.Homes), checkClass(what, rule.Class, rule.Homes...)); r != nil {
			return r
		}
		for _, h := range rule.Homes {
			if !rule.isZero() && len(s.pools[pool{h, rule.key()}].names) == 0 {
				return noGroups(h, rule.Class)
			}
		}
		if i := strings.IndexByte(rule.Pattern, '*'); i >= 0 && i != len(rule.Pattern)-1 {
			return refuse(CodeBadRequest, "invalid pattern %q of app %q: * is allowed only at the end", rule.Pattern, a.Name)
		}
	}
	if len(a.Keys) > maxKeys {
		return refuse(CodeTooMany, "app %q has %d keys, the limit is %d", a.Name, len(a.Keys), maxKeys)
	}
	for _, k := range a.Keys {
		if r := checkName("key", k.ID, nameBytes); r != nil {
			return r
		}
		if other, ok := keys[k.ID]; ok && (other == a.Name || s.level < LevelConsumers) {
			return refuse(CodeConflict, "duplicate key ID %q in apps %q and %q", k.ID, other, a.Name)
		}
		if len(k.Secret) == 0 || len(k.Secret) > secretBytes {
			return refuse(CodeBadRequest, "key %q has a secret of %d bytes: must have between 1 and %d", k.ID, len(k.Secret), secretBytes)
		}
		keys[k.ID] = a.Name
	}
	return nil
}

func (s *State) checkHomes(app string, homes []string) *Refusal {
	if len(homes) == 0 || len(homes) > maxHomes {
		return refuse(CodeTooMany, "app %q has %d home regions: must have between 1 and %d", app, len(homes), maxHomes)
	}
	for _, h := range homes {
		if _, ok := s.regions[h]; !ok || h == GlobalRegion {
			return refuse(CodeNotFound, "unknown home region %q of app %q", h, app)
		}
		if r := s.checkSiteHome(h, app); r != nil {
			return r
		}
	}
	return nil
}

func (s *State) checkExceptions() *Refusal {
	var worst *Refusal // the lowest by message, because map order is random
	for at, versions := range s.exceptions {
		r := s.checkExceptionHistory(at)
		for _, t := range versions {
			if r == nil && t.group != 0 {
				r = s.checkException(at, t.group)
			}
		}
		if r != nil && (worst == nil || r.Message < worst.Message) {
			worst = r
		}
	}
	return worst
}

func (s *State) checkExceptionHistory(at roomKey) *Refusal {
	versions := s.exceptions[at]
	if len(versions) > maxEarlier+1 {
		return refuse(CodeTooMany, "room %q of app %q has had %d placement exceptions, the limit is %d: run edge-node groups settle first", at.room, at.app, len(versions)-1, maxEarlier)
	}
	for i, t := range versions {
		if t.from > s.placement || i > 0 && t.from <= versions[i-1].from {
			return refuse(CodeBadRequest, "the placement exceptions of room %q of app %q are not in order", at.room, at.app)
		}
	}
	return nil
}

func (s *State) checkException(at roomKey, group uint32) *Refusal {
	if r := first(checkName("app", at.app, nameBytes), checkName("room", at.room, roomBytes)); r != nil {
		return r
	}
	if _, ok := s.groups[group]; !ok {
		return refuse(CodeNotFound, "group %d not found for room %q of app %q", group, at.room, at.app)
	}
	return s.checkSiteHome(s.groups[group].Region, at.app)
}

// checkRegion refuses slashes, because room IDs contain region codes between ~ and /.
func checkRegion(code string) *Refusal {
	if strings.Contains(code, "/") {
		return refuse(CodeBadRequest, "invalid region %q: must not contain a slash", code)
	}
	return checkName("region", code, nameBytes)
}

func checkName(what, name string, max int) *Refusal {
	switch {
	case name == "":
		return refuse(CodeBadRequest, "%s is empty", what)
	case len(name) > max:
		return refuse(CodeBadRequest, "%s has %d bytes, the limit is %d", what, len(name), max)
	case !utf8.ValidString(name):
		return refuse(CodeBadRequest, "%s is not valid UTF-8", what)
	}
	for _, r := range name {
		if r < 0x20 || r >= 0x7f && r < 0xa0 {
			return refuse(CodeBadRequest, "%s contains the control character %U", what, r)
		}
	}
	return nil
}

func first(refusals ...*Refusal) *Refusal {
	for _, r := range refusals {
		if r != nil {
			return r
		}
	}
	return nil
}
