package upstream

import (
	"cmp"
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// maxRTTNodes limits the nodes of one region in a round-trip report.
const maxRTTNodes = 8

func (u *Upstream) serveRTT(ctx context.Context, _ relay.Peer, args admin.RTTArgs) ([]admin.TripInfo, error) {
	sources, err := u.resolveSites(args.From)
	if err != nil {
		return nil, err
	}
	targets, err := u.resolveSites(args.To)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout)
	defer cancel()
	trips := []admin.TripInfo{}
	for _, from := range sources {
		measured := make(map[string]admin.LinkFacts)
		if from.Node != "" {
			links, _ := u.fetchStats(ctx, from.Node) // without an answer, only estimates are reported
			for _, f := range links {
				measured[f.To] = f
			}
		}
		for _, to := range targets {
			if from.Node == "" || from.Node != to.Node {
				trips = append(trips, u.describeTrip(from, to, measured[to.Node]))
			}
		}
	}
	return trips, nil
}

// resolveSites returns the node with the given name, or some nodes of the region
// with that name. A region without nodes is valid if the built-in table has it.
func (u *Upstream) resolveSites(name string) ([]geo.Site, error) {
	var sites []geo.Site
	for _, m := range u.cfg.Cluster.View().Members {
		if m.ID == name {
			return []geo.Site{{Node: m.ID, Region: m.Region}}, nil
		}
		if m.Region == name && len(sites) < maxRTTNodes {
			sites = append(sites, geo.Site{Node: m.ID, Region: m.Region})
		}
	}
	if len(sites) > 0 {
		return sites, nil
	}
	if _, ok := geo.Pops().Place(name); !ok {
		return nil, wire.Errorf(wire.CodeNotFound, "%q is neither a node nor a region", name)
	}
	return []geo.Site{{Region: name}}, nil
}

func (u *Upstream) describeTrip(from, to geo.Site, f admin.LinkFacts) admin.TripInfo {
	view := u.cfg.Cluster.View()
	a, _ := view.Member(from.Node)
	b, _ := view.Member(to.Node)
	tableRTT, _ := geo.Pops().RTT(from.Region, to.Region)
	return admin.TripInfo{
		From: cmp.Or(from.Node, from.Region), To: cmp.Or(to.Node, to.Region),
		Measured: f.RTT, Min: f.Min, Jitter: f.Jitter, Price: f.Price,
		Estimate: cluster.Millis(cluster.Estimate(a, b)), Table: cluster.Millis(tableRTT),
	}
}
