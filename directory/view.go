package directory

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"slices"
)

// OtherApp stands for the name of a deleted app at a site that did not have it. The site still needs
// the deletion's number, which nodes and replicas compare.
const OtherApp = "?"

// NameIn returns the name under which the nodes and groups of a region know a deleted app.
func (s *State) NameIn(region string, d Deletion) string {
	if site, ok := s.sites[region]; ok && !site.HasApp(d.App) && !slices.Contains(site.DeletedApps, d.App) {
		return OtherApp
	}
	return d.App
}

// ForSite returns the part of the directory that the nodes of a site receive: the site's apps, and
// the nodes and groups that may hold their rooms. It places those rooms as s does. Its system app
// has only a key that is valid at the site. ok is false if the site is removed or has no node.
//
// ForSite copies only what it names, so a new field of State stays away from sites until it is
// added here. All fields of an App reach the app's sites, except the limited ones.
func (s *State) ForSite(name string) (view *State, ok bool) {
	site, ok := s.sites[name]
	if !ok || site.Removed != 0 || len(s.SiteNodes(name)) == 0 {
		return nil, false
	}
	view = New(s.rank)
	view.version, view.placement, view.paused, view.level = s.version, s.placement, s.paused, s.level
	view.directoryReplicas, view.released, view.secret = s.directoryReplicas, s.released, s.secret
	view.closures, view.rehearsal = s.closures, s.rehearsal
	view.copyRegions(s, site)
	view.copyApps(s, site)
	for _, n := range view.Nodes() {
		if !s.IsSite(n.Region) { // an app needs a home, and no site may be that of the system app
			view.apps[SystemApp] = App{Name: SystemApp, Homes: []string{n.Region}, Keys: site.operatorKeys(), DeletedKeys: s.leakedKeys(SystemApp)}
			break
		}
	}
	view.index()
	return view, true
}

// leakedKeys returns the keys whose invitations a site must end.
func (s *State) leakedKeys(app string) (leaked []DeletedKey) {
	for _, d := range s.apps[app].DeletedKeys {
		if d.Leaked {
			leaked = append(leaked, d)
		}
	}
	return leaked
}

// copyRegions copies the nodes and groups of the site, of the ordinary regions, and of the sites
// that share an app with it.
func (s *State) copyRegions(from *State, site Site) {
	for _, other := range from.sites {
		shared := slices.DeleteFunc(slices.Clone(other.Apps), func(app string) bool { return !site.HasApp(app) })
		if len(shared) > 0 {
			s.loadSite(Site{Name: other.Name, Apps: shared, Limited: other.Limited, Groups: other.Groups, Signer: other.Signer, Successor: other.Successor, Removed: other.Removed})
		}
	}
	s.loadSite(site)
	visible := func(region string) bool { return s.IsSite(region) || !from.IsSite(region) }
	for id, n := range from.nodes {
		if n.Region != site.Name && from.IsSite(n.Region) && from.level >= LevelDerivedLists {
			n.Addr = hiddenAddr
		}
		if visible(n.Region) {
			s.nodes[id] = n
		}
	}
	for id := range from.revoked {
		if visible(from.nodes[id].Region) {
			s.revoked[id] = true
		}
	}
	for id, g := range from.groups {
		if visible(g.Region) {
			s.groups[id] = g
		}
	}
}

func (s *State) copyApps(from *State, site Site) {
	for _, app := range site.Apps {
		s.apps[app] = from.appForSite(site, app)
		s.setAppHomes(app, from.homes[app])
		s.setSuspensions(app, from.suspensions[app])
		if list, ok := from.earlier[app]; ok {
			s.earlier[app] = list
		}
		if list, ok := from.revocations[app]; ok {
			s.revocations[app] = list
		}
	}
	for at, versions := range from.exceptions {
		if site.HasApp(at.app) {
			s.exceptions[at] = versions
		}
	}
	for _, d := range from.deletions {
		known := Deletion{App: from.NameIn(site.Name, d), Number: d.Number}
		if known.App != OtherApp {
			known.ID = d.ID
		}
		s.deletions = append(s.deletions, known)
	}
}

// operatorKeys returns the key with which local commands sign in to the site's nodes.
func (s Site) operatorKeys() []Key {
	if len(s.Secret) == 0 {
		return nil
	}
	h := hmac.New(sha256.New, s.Secret)
	h.Write([]byte("starling site operator"))
	return []Key{{ID: "site-operator", Secret: h.Sum(nil)}}
}

// Digest identifies the content of s apart from its version.
func (s *State) Digest() string {
	content := *s
	content.version = 0
	snapshot, _ := content.Snapshot() // no type in it can fail
	sum := sha256.Sum256(snapshot)
	return base64.RawURLEncoding.EncodeToString(sum[:16])
}
