package site

import (
	"context"
	"slices"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
)

// visible returns the named site, or all for "". A node of a site sees only its own.
func (s *Service) visible(name string) []directory.Site {
	return slices.DeleteFunc(s.cfg.Cluster.State().Sites(), func(site directory.Site) bool {
		return name != "" && site.Name != name || s.cfg.Cluster.AtSite() && site.Name != s.cfg.Cluster.Region
	})
}

// list handles admin.Sites.
func (s *Service) list(ctx context.Context, _ relay.Peer, a admin.SitesArgs) ([]admin.SiteInfo, error) {
	sites := s.Describe(ctx, a.Site)
	if a.Site != "" && len(sites) == 0 {
		return nil, errNoSite(a.Site)
	}
	var calls sync.WaitGroup
	for i := range sites {
		calls.Go(func() {
			sites[i].QueuedAtSite, sites[i].Traffic = s.ask(ctx, sites[i].Name)
			s.setOfflineLimit(&sites[i])
		})
	}
	calls.Wait()
	return sites, nil
}

func (s *Service) describeOne(ctx context.Context, name string) admin.SiteInfo {
	if sites := s.Describe(ctx, name); len(sites) > 0 {
		return sites[0]
	}
	return admin.SiteInfo{Name: name}
}

// Describe returns the named site, or all for "". It sends nothing across an uplink.
func (s *Service) Describe(ctx context.Context, name string) []admin.SiteInfo {
	sites, infos := s.visible(name), []admin.SiteInfo{}
	if len(sites) == 0 {
		return infos
	}
	var levels sync.WaitGroup
	levels.Go(func() { s.cfg.Directory.GatherSiteLevels(ctx) })
	uplinks := s.gatherUplinks(ctx, name)
	levels.Wait()
	state, members := s.cfg.Cluster.State(), s.cfg.Cluster.Members()
	for _, site := range sites {
		info, queued := recorded(state, site, members), 0
		info.Uncopied = uncopied(state, site, uplinks)
		for _, u := range uplinks {
			if u.Site != site.Name {
				continue
			}
			if rtt := cluster.Millis(u.RTT); u.Path != "" && (info.Link == "" || rtt < info.RTT) {
				info.Link, info.RTT = u.Path, rtt
			}
			info.LastContact, queued = max(info.LastContact, u.LastContact), queued+u.Queued
		}
		if s.cfg.Cluster.AtSite() {
			info.QueuedAtSite = &queued
		} else {
			info.QueuedForSite = &queued
		}
		if s.setReleases(&info); info.State == admin.SiteOffline && info.Link != "" && !info.Outdated {
			info.State = admin.SiteOnline
		}
		s.setOfflineLimit(&info)
		infos = append(infos, info)
	}
	return infos
}

// setReleases sets the versions of a site's nodes. Those of offline nodes are remembered.
func (s *Service) setReleases(info *admin.SiteInfo) {
	c := s.cfg.Cluster
	for i := range info.Nodes {
		n := &info.Nodes[i]
		if a, _ := c.Advertised(n.ID); a.Version != "" && !c.Reachable(n.ID) {
			n.Version = a.Version
		}
		if n.Version != "" && !slices.Contains(info.Releases, n.Version) {
			info.Releases = append(info.Releases, n.Version)
		}
		info.Outdated = info.Outdated || c.Outdated(n.ID)
	}
}

// gatherUplinks asks the reachable nodes on this side of the uplinks.
func (s *Service) gatherUplinks(ctx context.Context, site string) []peerop.Uplink {
	ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout)
	defer cancel()
	nodes := slices.DeleteFunc(s.cfg.Cluster.Alive(), s.cfg.Cluster.BeyondUplink)
	answers := make([][]peerop.Uplink, len(nodes))
	var calls sync.WaitGroup
	for i, node := range nodes {
		calls.Go(func() {
			answers[i], _ = query.Call(ctx, s.cfg.Registry, node, peerop.Uplinks, admin.SitesArgs{Site: site})
		})
	}
	calls.Wait()
	return slices.Concat(answers...)
}

// recorded returns what the directory says about a site, which it assumes to be offline.
func recorded(state *directory.State, site directory.Site, members []admin.MemberInfo) admin.SiteInfo {
	info := admin.SiteInfo{
		Name: site.Name, State: admin.SiteOffline, Apps: append([]string{}, site.Apps...), Nodes: []admin.MemberInfo{},
		Groups: []uint32{}, Unrecovered: unrecovered(state, site), Successor: site.Successor, Limited: site.Limited,
	}
	for _, n := range state.SiteNodes(site.Name) {
		node := admin.MemberInfo{ID: n.ID, Region: n.Region, Addr: n.Addr, State: mesh.Unknown.String(), Site: true}
		if i := slices.IndexFunc(members, func(m admin.MemberInfo) bool { return m.ID == n.ID }); i >= 0 {
			node = members[i]
		}
		info.Nodes = append(info.Nodes, node)
	}
	for _, g := range state.SiteGroups(site.Name) {
		info.Groups = append(info.Groups, g.ID)
	}
	switch {
	case site.Stolen:
		info.State = admin.SiteStolen
	case site.Removed != 0:
		info.State = admin.SiteRemoved
	case removing(state, site):
		info.State = admin.SiteRemoving
	case len(info.Nodes) == 0:
		info.State = admin.SiteWaiting
	default:
		info.Ready = !slices.ContainsFunc(site.Apps, func(app string) bool { return !state.Delegated(app, site.Name) })
	}
	return info
}

// setOfflineLimit sets what ends a site's offline operation first.
func (s *Service) setOfflineLimit(info *admin.SiteInfo) {
	l := s.contact(info.Name).limits
	if len(info.Nodes) == 0 || l.Expires == 0 {
		return
	}
	info.OfflineUntil, info.OfflineLimit = l.Expires, certificateNames[l.Certificate]
	hasIssuer := slices.ContainsFunc(info.Apps, func(name string) bool {
		app, _ := s.cfg.Cluster.State().App(name)
		return len(app.Issuers) > 0
	})
	if end := info.LastContact + l.KeySetLife.Milliseconds(); hasIssuer && info.LastContact > 0 && end < l.Expires {
		info.OfflineUntil, info.OfflineLimit = end, "the cached key set of an identity provider (key_set_life)"
	}
}

// uplinks handles peerop.Uplinks.
func (s *Service) uplinks(_ context.Context, _ relay.Peer, a admin.SitesArgs) (list []peerop.Uplink, _ error) {
	c, queued := s.cfg.Cluster, map[string]int{}
	for _, r := range s.cfg.Router.Pending().Rooms() {
		if site, _ := c.State().SiteOfGroup(s.cfg.Router.LikelyGroup(r.ID)); s.cfg.Cluster.AtSite() {
			queued[c.Region] += r.Sends
		} else {
			queued[site.Name] += r.Sends
		}
	}
	for _, site := range s.visible(a.Site) {
		u := peerop.Uplink{Site: site.Name, LastContact: s.contact(site.Name).Last, Queued: queued[site.Name]}
		if link := s.link(site.Name); link.Linked {
			u.Path, u.RTT, u.LastContact = link.Path, link.RTT, c.Now().UnixMilli()
		}
		u.Filling = s.filling(site, u.Path != "")
		list = append(list, u)
	}
	return list, nil
}
