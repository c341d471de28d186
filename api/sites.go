package api

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
)

func siteOf(s admin.SiteInfo) *apiv1.Site {
	count := func(n *int) *uint32 {
		if n == nil {
			return nil
		}
		return proto.Uint32(uint32(*n))
	}
	return &apiv1.Site{
		Name: s.Name, State: s.State, Apps: s.Apps, Nodes: convertAll(s.Nodes, func(m admin.MemberInfo) string { return m.ID }),
		Link: s.Link, RttMs: s.RTT, LastContact: timeOf(s.LastContact), QueuedAtSite: count(s.QueuedAtSite), QueuedForSite: count(s.QueuedForSite),
		OfflineUntil: timeOf(s.OfflineUntil), OfflineLimit: s.OfflineLimit, Releases: s.Releases, Outdated: s.Outdated, Limited: s.Limited,
		Groups: s.Groups, Uncopied: s.Uncopied, Unrecovered: s.Unrecovered, Successor: s.Successor, Ready: s.Ready,
	}
}

func (service) ListSites(ctx context.Context, r *apiv1.ListSitesRequest) (*apiv1.ListSitesResponse, error) {
	sites, err := query(ctx, admin.Sites, admin.SitesArgs{Site: r.Site})
	return &apiv1.ListSitesResponse{Sites: convertAll(sites, siteOf)}, err
}

func (service) AddSite(ctx context.Context, r *apiv1.AddSiteRequest) (*apiv1.AddSiteResponse, error) {
	added, err := query(ctx, admin.AddSite, admin.AddSiteArgs{Site: r.Site, Apps: r.Apps, Options: admin.SiteOptions{
		Nodes: int(r.Nodes), Groups: int(r.Groups), TokenSeconds: int64(r.LifeS), ChatPage: r.ChatPage, Limited: r.Limited,
		SignerChain: r.SignerChain, SignerKey: r.SignerKey, Exception: r.Exception,
	}})
	return &apiv1.AddSiteResponse{Site: siteOf(added.Site), Tokens: convertAll(added.Tokens, func(t admin.TokenInfo) string { return t.Token })}, err
}

func (service) RemoveSite(ctx context.Context, r *apiv1.RemoveSiteRequest) (*apiv1.RemoveSiteResponse, error) {
	removed, err := query(ctx, admin.RemoveSite, admin.RemoveSiteArgs{Site: r.Site, Successor: r.Successor, Force: r.Force, Stolen: r.Stolen})
	return &apiv1.RemoveSiteResponse{Site: siteOf(removed.Site), Exposed: convertAll(removed.Exposed, func(e admin.Exposure) *apiv1.SiteExposure {
		return &apiv1.SiteExposure{App: e.App, What: e.What, Action: e.Action}
	})}, err
}

func (service) RecoverSite(ctx context.Context, r *apiv1.RecoverSiteRequest) (*apiv1.RecoverSiteResponse, error) {
	groups, err := query(ctx, admin.RecoverSite, admin.RecoverSiteArgs{Site: r.Site})
	return &apiv1.RecoverSiteResponse{Groups: convertAll(groups, func(g admin.RecoveredSiteGroup) *apiv1.RecoveredSiteGroup {
		return &apiv1.RecoveredSiteGroup{Group: g.Group, Node: g.Node, Rooms: uint32(g.Rooms), LastChange: timeOf(g.LastChange), Empty: g.Empty}
	})}, err
}
