package status

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
)

// overview summarizes the cluster. If the answer is too large, it drops the least busy
// links first, then groups, then nodes.
func (r *Reporter) overview(ctx context.Context, _ relay.Peer, _ admin.NoArgs) (admin.Overview, error) {
	reports := query.Gather(ctx, r.cfg.Registry, peerop.Overview, admin.NoArgs{})
	o := admin.Overview{Nodes: []admin.NodeOverview{}, Groups: []admin.GroupOverview{}, Links: []admin.LinkOverview{}}
	for _, m := range r.cluster.Members() {
		node := admin.NodeOverview{MemberInfo: m}
		if i := slices.IndexFunc(reports, func(report peerop.NodeOverview) bool { return report.Node == m.ID }); i >= 0 {
			node.Load = &reports[i].NodeLoad
			o.Links = append(o.Links, reports[i].Links...)
		}
		o.Nodes = append(o.Nodes, node)
	}
	for _, g := range r.clusterGroups(ctx, peerop.GroupsArgs{Brief: true}) {
		group := admin.GroupOverview{ID: g.ID, Region: g.Region, Leader: g.Leader, Rooms: g.Rooms, Replicas: []string{}, Missing: g.Missing}
		for _, replica := range g.Replicas {
			group.Replicas = append(group.Replicas, replica.Node)
		}
		group.QuorumRTT = r.quorumRTT(g, reports)
		o.Groups = append(o.Groups, group)
	}
	slices.SortStableFunc(o.Links, func(a, b admin.LinkOverview) int { return cmp.Compare(b.Sent, a.Sent) })
	total, budget := len(o.Nodes)+len(o.Groups)+len(o.Links), query.MaxListBytes
	o.Nodes = query.FitWithin(o.Nodes, &budget)
	o.Groups = query.FitWithin(o.Groups, &budget)
	o.Links = query.FitWithin(o.Links, &budget)
	o.Cut = len(o.Nodes)+len(o.Groups)+len(o.Links) < total
	return o, nil
}

// quorumRTT returns admin.GroupOverview.QuorumRTT, from the links that the group's leader has reported.
func (r *Reporter) quorumRTT(g admin.GroupInfo, reports []peerop.NodeOverview) *float64 {
	leader := slices.IndexFunc(reports, func(report peerop.NodeOverview) bool { return report.Node == g.Leader })
	if leader < 0 {
		return nil
	}
	rtts := map[string]time.Duration{}
	for _, l := range reports[leader].Links {
		rtts[l.To] = cluster.FromMillis(l.RTT)
	}
	voters := r.cluster.Replicas(g.ID).Voters
	rtt, known := geo.QuorumRTT(g.Leader, voters, func(voter string) time.Duration { return rtts[voter] })
	if !known {
		return nil
	}
	return new(cluster.Millis(rtt))
}

// localOverview returns this node's part of the overview, as a list for query.Gather.
func (r *Reporter) localOverview() []peerop.NodeOverview {
	report := peerop.NodeOverview{Node: r.cluster.Node, Links: []admin.LinkOverview{}, NodeLoad: admin.NodeLoad{
		Since: r.cluster.Started.UnixMilli(), Sessions: r.cfg.Door.Sessions(),
		Sends: r.cfg.Admission.Stats().Admitted, Deliveries: r.cfg.Hub.Stats().Events,
	}}
	report.LocalSends, report.RemoteSends = r.cfg.RegionSends()
	sent := map[string]uint64{}
	for _, t := range r.cfg.Mesh.Stats().Traffic {
		sent[t.Peer] += t.Sent.Bytes
	}
	for _, m := range r.cluster.View().Members {
		if m.Linked {
			report.Links = append(report.Links, admin.LinkOverview{From: r.cluster.Node, To: m.ID, Path: m.Path, RTT: cluster.Millis(m.RTT), Sent: sent[m.ID]})
		}
	}
	return []peerop.NodeOverview{report}
}

// localLinks counts the events that this node has sent to each other node.
func (r *Reporter) localLinks() []admin.LinkInfo {
	links := []admin.LinkInfo{}
	add := func(class string, sent map[string]uint64) {
		for node, events := range sent {
			m, _ := r.cluster.View().Member(node)
			links = append(links, admin.LinkInfo{
				From: r.cluster.Node, To: node, Class: class, Events: events, Since: r.cluster.Started.UnixMilli(), Path: m.Path,
			})
		}
	}
	add("raft", r.cfg.Replicas.Host().Copies())
	add("relay", r.cfg.Peers.EventsSent())
	for _, m := range r.cluster.View().Members { // a detour is listed even if it has carried no event
		if m.Relay() != "" && !slices.ContainsFunc(links, func(l admin.LinkInfo) bool { return l.To == m.ID }) {
			add("relay", map[string]uint64{m.ID: 0})
		}
	}
	slices.SortFunc(links, func(a, b admin.LinkInfo) int { return cmp.Or(cmp.Compare(a.To, b.To), cmp.Compare(a.Class, b.Class)) })
	return links
}
