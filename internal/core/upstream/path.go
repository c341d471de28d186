package upstream

import (
	"context"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// maxPathHops is the length of the longest valid path: a node, its region's
// relay, one detour and a replica.
const maxPathHops = 4

// servePath asks one node after another for its upstream node, starting with
// the node to which a client in the region would be sent.
func (u *Upstream) servePath(ctx context.Context, p relay.Peer, args admin.PathArgs) (admin.PathInfo, error) {
	cl := u.cfg.Cluster
	id, region := room.ID{App: args.App, Room: args.Room}, args.Region
	if err := id.Validate(); err != nil {
		return admin.PathInfo{}, wire.Errorf(wire.CodeBadRequest, "%v", err)
	}
	entry := geo.Candidates(region, id.Room, cl.ServingNodes(nil), cl.Distances())
	if len(entry) == 0 || entry[0].Region != region {
		return admin.PathInfo{}, wire.Errorf(wire.CodeNotFound, "no node of region %q is alive", region)
	}
	if at, err := u.cfg.Router.Find(ctx, id); err == nil && !cl.AllowsTransit(id, at.Group, region) {
		return admin.PathInfo{}, wire.Errorf(wire.CodeRegion, "the content of room %q must not pass through region %s, so no node there subscribes to it", id.Room, region)
	}
	info := admin.PathInfo{Room: id.Room, Region: region, Hops: []admin.HopInfo{}, Absent: u.isAbsent(ctx, id)}
	node, duty := entry[0].Node, geo.NoDuty
	for len(info.Hops) < maxPathHops {
		hop, err := u.fetchHop(ctx, p, node, peerop.PathArgs{App: id.App, Room: id.Room, Duty: duty})
		if err != nil {
			info.Incomplete = err.Error()
			return info, nil
		}
		info.Hops, info.Group = append(info.Hops, hop), hop.Group
		info.RTT += hop.RTT
		info.Price += hop.Price
		if hop.Follows == "" {
			return info, nil
		}
		node, duty = hop.Follows, geo.Duty(hop.Asks)
	}
	info.Incomplete = "the nodes currently disagree about the state of the cluster"
	return info, nil
}

// absenceTimeout is short, because paths are examined while a room's replicas do not answer.
const absenceTimeout = time.Second

// isAbsent reports whether a room is known not to exist.
func (u *Upstream) isAbsent(ctx context.Context, id room.ID) bool {
	ctx, cancel := context.WithTimeout(ctx, absenceTimeout)
	defer cancel()
	page, err := u.cfg.Router.Read(ctx, id, &wire.History{Limit: router.HeadOnly}, 0)
	return err == nil && (page.HeadSeq == 0 || page.Deleted)
}

func (u *Upstream) fetchHop(ctx context.Context, p relay.Peer, node string, args peerop.PathArgs) (admin.HopInfo, error) {
	if node == u.cfg.Cluster.Node {
		return u.serveHop(ctx, p, args)
	}
	ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout)
	defer cancel()
	return query.Call(ctx, u.cfg.Registry, node, peerop.Path, args)
}

// serveHop reports this node's upstream node for a room, or the one that it
// would choose if it has no subscription with the requested duty.
func (u *Upstream) serveHop(ctx context.Context, _ relay.Peer, args peerop.PathArgs) (admin.HopInfo, error) {
	id := room.ID{App: args.App, Room: args.Room}
	at, err := u.cfg.Router.Find(ctx, id)
	if err != nil {
		return admin.HopInfo{}, err
	}
	hop, err := u.Hop(id, at.Group, args.Duty)
	if err != nil {
		return admin.HopInfo{}, err
	}
	c, subscribed := u.currentChoice(id)
	subscribed = subscribed && c.duty >= args.Duty
	d := c.Decision
	if !subscribed {
		d = geo.NextRelay(preferLeader(hop), geo.Decision{}, time.Now())
	}
	info := admin.HopInfo{
		Node: hop.Self.Node, Region: hop.Self.Region, Follows: d.To.Node, Role: string(d.Role),
		Followed: subscribed, Why: d.Explain(), Asks: int(d.Asks()), Group: at.Group,
	}
	if d.Role != geo.NoRole {
		link := hop.Links(hop.Self, d.To)
		info.RTT, info.By, info.Price = cluster.Millis(link.RTT), string(link.By), link.Price
	}
	return info, nil
}
