package directory

import (
	"cmp"
	"maps"
	"slices"
)

// Limits of sites.
const (
	// MaxSites limits the sites of a cluster, including removed ones. From feature level 4 the limit is 2,048.
	MaxSites = 256
	// MaxSiteApps limits the apps of a site, and the names of deleted apps that it remembers.
	MaxSiteApps = 32
	// MaxSiteGroups limits the groups that a site starts with.
	MaxSiteGroups = 16
	// MaxSiteNodes limits the nodes of a site, apart from those that are leaving or revoked.
	MaxSiteNodes = 3
)

// Site is an on-premises region whose nodes are trusted only with some apps. They hold replicas
// only of the site's groups, and these groups hold rooms only of those apps. The record outlives
// the site's removal, so its name never becomes an ordinary region. Since directory format 8.
type Site struct {
	// Name is also the code of the site's region.
	Name string `json:"name"`
	// Apps are the sorted names of the site's apps. Deleting an app moves its name to DeletedApps,
	// so that a later app of that name does not belong to the site.
	Apps        []string `json:"apps,omitempty"`
	DeletedApps []string `json:"deleted_apps,omitempty"`
	// Limited restricts the site to its own rooms and users. It never changes. From feature level 4.
	Limited bool `json:"limited,omitzero"`
	// Groups is the number of groups that are created when the first node joins.
	Groups int `json:"groups"`
	// Signer identifies the site's current certificate authority.
	Signer string `json:"signer,omitzero"`
	// Secret takes the place of the cluster secret on the site's nodes. A site that is added again
	// gets a new one.
	Secret []byte `json:"secret,omitempty"`
	// Added is when the site was added, in Unix milliseconds.
	Added int64 `json:"added"`
	// Successor is the ordinary region that takes over the site's groups. It is set from the start
	// of a removal until the site is added again and has a node.
	Successor string `json:"successor,omitzero"`
	// Removed is 0 until the site is locked out. It is then the time of that in Unix milliseconds or,
	// after an orderly removal, a lower bound of it.
	Removed int64 `json:"removed,omitzero"`
	// Stolen marks a removed site whose data must be assumed to be in the wrong hands.
	Stolen bool `json:"stolen,omitzero"`
	// StolenKeys are the fingerprints of the app keys that the site had when it was last marked as
	// stolen. They remain if the site is added again.
	StolenKeys []string `json:"stolen_keys,omitempty"`
}

// HasApp reports whether an app belongs to the site, even if the site was removed.
func (s Site) HasApp(app string) bool { return slices.Contains(s.Apps, app) }

// Pattern returns the pattern of the placement rule for the site's rooms.
func (s Site) Pattern() string { return s.Name + "/*" }

// Site returns the site of a region, even if it was removed.
func (s *State) Site(region string) (Site, bool) {
	site, ok := s.sites[region]
	return site, ok
}

// Sites returns all sites, including removed ones, sorted by name.
func (s *State) Sites() []Site { return sortedValues(s.sites) }

// IsSite reports whether a region is or was a site.
func (s *State) IsSite(region string) bool {
	_, ok := s.sites[region]
	return ok
}

// SiteOfNode returns the site of a registered node.
func (s *State) SiteOfNode(id string) (Site, bool) { return s.Site(s.nodes[id].Region) }

// SiteOfGroup returns the site that is the home of a group.
func (s *State) SiteOfGroup(id uint32) (Site, bool) { return s.Site(s.groups[id].Region) }

// SiteNodes returns the nodes of a site that are not revoked, sorted by ID.
func (s *State) SiteNodes(name string) []Node {
	nodes := []Node{}
	if s.nodesIn == nil {
		nodes = s.Nodes()
	}
	return slices.DeleteFunc(append(nodes, s.nodesIn[name]...), func(n Node) bool { return n.Region != name || s.revoked[n.ID] })
}

// SiteGroups returns the groups of a site, sorted by ID.
func (s *State) SiteGroups(name string) []Group {
	if s.nodesIn == nil {
		return slices.DeleteFunc(s.Groups(), func(g Group) bool { return g.Region != name })
	}
	return slices.SortedFunc(maps.Values(s.regions[name].groups), func(a, b Group) int { return cmp.Compare(a.ID, b.ID) })
}

// Serves reports whether the nodes of a region are trusted with an app. An ordinary region serves
// all apps, a site only its own, and a removed site none.
func (s *State) Serves(region, app string) bool {
	site, ok := s.sites[region]
	return !ok || site.Removed == 0 && site.HasApp(app)
}

// MayReplicate reports whether the nodes of a region are trusted with a replica of a group. It
// does not check the group's Class.
func (s *State) MayReplicate(region string, group uint32) bool {
	return !s.IsSite(region) || s.groups[group].Region == region
}

// MayHome reports whether the groups of a region may hold an app's rooms. Those of a removed site
// still do, on the nodes of its successor.
func (s *State) MayHome(region, app string) bool {
	site, ok := s.sites[region]
	return !ok || site.HasApp(app)
}

// GroupHolds reports whether a group may hold an app's rooms; see MayHome.
func (s *State) GroupHolds(group uint32, app string) bool {
	return len(s.sites) == 0 || s.MayHome(s.groups[group].Region, app)
}

func (s *State) checkSiteHome(region, app string) *Refusal {
	if s.MayHome(region, app) {
		return nil
	}
	return refuse(CodeNotFound, "site %q does not serve app %q", region, app)
}

func (s *State) checkSites() *Refusal {
	if limit := s.fleetLimit(MaxSites); len(s.sites) > limit {
		return refuse(CodeTooMany, "too many entries: %d sites; the limit is %d", len(s.sites), limit)
	}
	for _, site := range s.Sites() {
		if r := first(checkRegion(site.Name), s.checkSite(site)); r != nil {
			return r
		}
	}
	return s.checkLimitedSites()
}

func (s *State) checkSite(site Site) *Refusal {
	switch {
	case s.level < LevelLifecycle:
		return refuse(CodeBadRequest, "sites need feature level %d", LevelLifecycle)
	case len(site.Apps) > MaxSiteApps:
		return refuse(CodeTooMany, "site %q has %d apps, the limit is %d", site.Name, len(site.Apps), MaxSiteApps)
	case site.Groups < 1 || site.Groups > MaxSiteGroups:
		return refuse(CodeBadRequest, "invalid group count %d of site %q: must be between 1 and %d", site.Groups, site.Name, MaxSiteGroups)
	case max(len(site.Signer), len(site.Secret)) > nameBytes:
		return refuse(CodeBadRequest, "the signer or secret of site %q has more than %d bytes", site.Name, nameBytes)
	case site.HasApp(OtherApp):
		return refuse(CodeBadRequest, "a site cannot have an app with the reserved name %q", OtherApp)
	case site.HasApp(SystemApp):
		return refuse(CodeBadRequest, "a site cannot have the system app %q", SystemApp)
	}
	for _, app := range site.Apps {
		if _, ok := s.apps[app]; !ok {
			return refuse(CodeNotFound, "app %q not found", app)
		}
	}
	return nil
}

// setSite stores a site in a copy of the map, which earlier states may share.
func (s *State) setSite(site Site) {
	s.sites = maps.Clone(s.sites)
	s.loadSite(site)
}

// loadSite stores a site in a new state. Empty lists become nil, as they are after a snapshot.
func (s *State) loadSite(site Site) {
	site.Apps, site.DeletedApps = cloneOrNil(site.Apps), cloneOrNil(site.DeletedApps)
	if s.sites == nil {
		s.sites = map[string]Site{}
	}
	s.sites[site.Name] = site
}

// StolenKeys returns the IDs of an app's valid keys that a stolen site had.
func (s *State) StolenKeys(app string) (ids []string) {
	var stolen []string
	for _, site := range s.sites {
		stolen = append(stolen, site.StolenKeys...)
	}
	for _, k := range s.apps[app].Keys {
		if slices.ContainsFunc(k.Secrets(), func(secret []byte) bool { return slices.Contains(stolen, Fingerprint(secret)) }) {
			ids = append(ids, k.ID)
		}
	}
	return ids
}

func (s *State) keyFingerprints(apps []string) (all []string) {
	for _, app := range apps {
		for _, k := range s.apps[app].Keys {
			for _, secret := range k.Secrets() {
				all = append(all, Fingerprint(secret))
			}
		}
	}
	return all
}
