package directory

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// SiteRemoval is the change that hands a site's groups to an ordinary region. Since directory
// format 8.
type SiteRemoval struct {
	Name      string `json:"name"`
	Successor string `json:"successor"`
	// At, in Unix milliseconds, also locks the site out: it revokes the site's nodes and deletes its
	// join tokens. With 0 the nodes stay, so that they can hand over their replicas.
	At     int64 `json:"at,omitzero"`
	Stolen bool  `json:"stolen,omitzero"` // requires At
	// SignInSalt is a random value for [State.SignInSalt]. It needs feature level 4.
	SignInSalt string `json:"sign_in_salt,omitzero"`
	// EmptyGroup is a group of a locked-out site of which no copy exists. It starts again, without
	// rooms, on the node Voter.
	EmptyGroup uint32 `json:"empty_group,omitzero"`
	Voter      string `json:"voter,omitzero"`
}

// changeSite applies PutSite or RemoveSite.
func (s *State) changeSite(c Change) *Refusal {
	if c.RemoveSite != (SiteRemoval{}) {
		if site := s.sites[c.RemoveSite.Name]; site.Removed == 0 && c.RemoveSite.At != 0 {
			s.loseRedirects(site)
		}
		return s.removeSite(c.RemoveSite)
	}
	return s.putSite(c.PutSite)
}

// putSite adds a site, gives it more apps, or reverses its removal. A site never loses an app that
// exists, because its groups hold that app's rooms.
func (s *State) putSite(p Site) *Refusal {
	site, exists := s.sites[p.Name]
	_, isRegion := s.regions[p.Name]
	hasToken := slices.ContainsFunc(s.Tokens(), func(t Token) bool { return t.Region == p.Name })
	switch {
	case len(p.DeletedApps)+len(p.StolenKeys) > 0 || p.Successor != "" || p.Removed != 0 || p.Stolen:
		return refuse(CodeBadRequest, "site %q must not have a history", p.Name)
	case len(p.Apps) == 0:
		return refuse(CodeBadRequest, "site %q needs at least one app", p.Name)
	case !exists && (isRegion || hasToken):
		return refuse(CodeConflict, "%q is an ordinary region, whose nodes know all apps: choose another name for the site", p.Name)
	case exists && p.Limited && !site.Limited:
		return refuse(CodeConflict, "site %q was added without limits, and has had its apps' keys: add a limited site under another name", p.Name)
	case site.Removed != 0 && site.Signer != "" && (p.Signer == "" || p.Signer == site.Signer):
		return refuse(CodeConflict, "site %q was removed, and needs a new signer", p.Name)
	}
	for _, app := range site.Apps {
		if !p.HasApp(app) {
			return refuse(CodeConflict, "site %q must keep app %q, because its groups hold that app's rooms", p.Name, app)
		}
	}
	apps := slices.Compact(slices.Sorted(slices.Values(p.Apps)))
	added := slices.DeleteFunc(slices.Clone(apps), site.HasApp)
	if !exists || site.Removed != 0 {
		site.Name, site.Secret, site.Added, site.Removed, site.Stolen = p.Name, cloneOrNil(p.Secret), p.Added, 0, false
	}
	if len(s.SiteNodes(p.Name)) > 0 {
		site.Successor = ""
	}
	site.Apps, site.DeletedApps = apps, slices.DeleteFunc(slices.Clone(site.DeletedApps), p.HasApp)
	site.Limited = site.Limited || p.Limited
	site.Groups, site.Signer = cmp.Or(site.Groups, p.Groups), cmp.Or(p.Signer, site.Signer)
	if r := first(s.checkSite(site), s.checkSiteRules(site, added)); r != nil {
		return r
	}
	s.setSite(site)
	if len(s.SiteGroups(p.Name)) > 0 {
		s.addSiteRules(site, added, false)
	}
	return nil
}

// joinSite completes the enrollment of a node, if it belongs to a site. A group needs a voter, so
// the first node brings the site's groups and rules into being.
func (s *State) joinSite(n Node) *Refusal {
	site, ok := s.sites[n.Region]
	if !ok {
		return nil
	}
	staying := slices.DeleteFunc(s.SiteNodes(site.Name), func(n Node) bool { return n.Leaving })
	switch {
	case site.Removed != 0, site.Successor != "" && len(s.SiteNodes(site.Name)) > 1: // or is being removed
		return refuse(CodeJoinRegion, "site %q was removed", site.Name)
	case len(staying) > MaxSiteNodes:
		return refuse(CodeTooMany, "site %q already has %d nodes, which is the limit", site.Name, MaxSiteNodes)
	case len(staying) == 1:
		site.Successor = ""
		s.setSite(site)
	}
	if len(s.SiteGroups(site.Name)) > 0 {
		return nil
	}
	if r := s.checkSiteRules(site, site.Apps); r != nil {
		return r
	}
	var last uint32
	for id := range s.groups {
		last = max(last, id)
	}
	groups := make([]Group, site.Groups)
	for i := range groups {
		groups[i] = Group{ID: last + 1 + uint32(i), Region: site.Name, Voters: []string{n.ID}}
	}
	if r := s.addGroups(groups); r != nil {
		return r
	}
	s.addSiteRules(site, site.Apps, true)
	return nil
}

// checkSiteRules refuses apps in which the site's rule would replace one that has limits.
func (s *State) checkSiteRules(site Site, apps []string) *Refusal {
	for _, app := range apps {
		for _, r := range s.apps[app].Rules {
			if r.Pattern == site.Pattern() && !r.isZero() {
				return refuse(CodeConflict, "site %q would replace the rule %q of app %q, which has%s: delete that rule, or choose another name for the site", site.Name, r.Pattern, app, r.Flags())
			}
		}
	}
	return nil
}

// addSiteRules gives each app the rule for the site's rooms, before any rule that would hide it.
func (s *State) addSiteRules(site Site, apps []string, newGroups bool) {
	rule := Rule{Pattern: site.Pattern(), Homes: []string{site.Name}}
	for _, name := range apps {
		a := s.apps[name]
		rules := slices.DeleteFunc(slices.Clone(a.Rules), func(r Rule) bool { return r.Pattern == rule.Pattern })
		at := slices.IndexFunc(rules, func(r Rule) bool {
			prefix, wildcard := strings.CutSuffix(r.Pattern, "*")
			return wildcard && strings.HasPrefix(site.Name, prefix)
		})
		if at < 0 {
			at = len(rules)
		}
		if rules = slices.Insert(rules, at, rule); newGroups && len(rules) > len(a.Rules) && s.level >= LevelDerivedLists {
			a.Rules, s.apps = rules, maps.Clone(s.apps) // see withoutLaterSites
			s.putApp(a)
		} else {
			s.putRules(a, rules)
		}
	}
}

func (s *State) removeSite(r SiteRemoval) *Refusal {
	site, ok := s.sites[r.Name]
	_, isRegion := s.regions[r.Successor]
	switch {
	case !ok:
		return refuse(CodeNotFound, "site %q not found", r.Name)
	case !isRegion || s.IsSite(r.Successor):
		return refuse(CodeBadRequest, "invalid successor %q of site %q: must be an ordinary region", r.Successor, r.Name)
	case r.EmptyGroup != 0:
		return s.restartGroup(site, r.EmptyGroup, r.Voter)
	case r.Stolen && r.At == 0:
		return refuse(CodeBadRequest, "the stolen site %q must be locked out", r.Name)
	}
	if r.Stolen && !site.Stolen && !site.Limited {
		site.StolenKeys = s.keyFingerprints(site.Apps)
		for _, app := range site.Apps {
			homes := s.homes[app]
			homes.SignInSalt = cmp.Or(r.SignInSalt, homes.SignInSalt)
			s.setAppHomes(app, homes)
		}
	}
	site.Successor, site.Removed, site.Stolen = r.Successor, cmp.Or(site.Removed, r.At), site.Stolen || r.Stolen
	s.setSite(site)
	if site.Removed == 0 {
		return nil
	}
	s.tokens, s.revoked = maps.Clone(s.tokens), maps.Clone(s.revoked)
	maps.DeleteFunc(s.tokens, func(_ string, t Token) bool { return t.Region == site.Name })
	for _, n := range s.SiteNodes(site.Name) {
		s.revoked[n.ID] = true
	}
	return nil
}

// SignInSalt returns a part of the key of an app's sign-ins. It changes when a site that is not limited
// is marked as stolen, which ends them all. It is random, so the thief cannot prepare a record for it.
func (s *State) SignInSalt(app string) string { return s.homes[app].SignInSalt }

// leaveSite completes the removal of a site once its last node has left.
func (s *State) leaveSite(n Node) *Refusal {
	site := s.sites[n.Region]
	if site.Successor == "" || s.revoked[n.ID] || len(s.SiteNodes(site.Name)) > 0 {
		return nil
	}
	return s.removeSite(SiteRemoval{Name: site.Name, Successor: site.Successor, At: site.Added + 1})
}

// restartGroup gives a group a new first voter. If the group's rooms must not be stored there, their
// rules lose Transit, so that the rooms accept no content until the site is back.
func (s *State) restartGroup(site Site, id uint32, voter string) *Refusal {
	g := s.groups[id]
	if site.Removed == 0 || g.Region != site.Name {
		return refuse(CodeConflict, "group %d does not belong to a removed site %q", id, site.Name)
	}
	g.Voters, g.Now = []string{voter}, Replicas{}
	s.groups, s.apps = maps.Clone(s.groups), maps.Clone(s.apps)
	s.groups[id] = g
	for _, name := range site.Apps {
		a := s.apps[name]
		a.Rules = slices.Clone(a.Rules)
		for i, r := range a.Rules {
			if r.Equal(g.Class) && !g.Allows(s.nodes[voter].Region) {
				a.Rules[i].Transit = false
			}
		}
		s.apps[name] = a
	}
	return nil
}

// deleteSiteApp takes a deleted app from its sites.
func (s *State) deleteSiteApp(app string) {
	for _, site := range s.Sites() {
		if i := slices.Index(site.Apps, app); i >= 0 {
			site.Apps = slices.Delete(slices.Clone(site.Apps), i, i+1)
			site.DeletedApps = append(slices.Clone(site.DeletedApps[max(0, len(site.DeletedApps)+1-MaxSiteApps):]), app)
			s.setSite(site)
		}
	}
}
