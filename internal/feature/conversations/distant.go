package conversations

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Most rooms of a user are near the inbox. So a replica in another region returns the inbox together
// with the derived entries of those rooms, which saves a round trip.

const (
	// maxDistantEntries limits an inbox that is read this way. A larger one is bulk traffic.
	maxDistantEntries = maxBatch * maxConcurrentBatches
	// nearRoomsTimeout limits the replica's wait for its neighbors. The caller derives what is missing.
	nearRoomsTimeout = groupTimeout / 2
	// maxInboxHops limits the groups that one read asks for an inbox that has moved.
	maxInboxHops = 3
)

// readDistant is readItems for an inbox in another region, and derives some of the items. The page is
// nil for any other inbox, and after an error, which readItems then handles.
func (s *Service) readDistant(ctx context.Context, inbox room.ID, linearizable bool) ([]*item, *wire.Page) {
	c, rt := s.cfg.Cluster, s.cfg.Router
	if c.HoldsAllRooms() || c.AtSite() || !c.Supports(directory.LevelRelease06) {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(retry.ForClient(ctx), groupTimeout)
	defer cancel()
	loc, err := rt.Find(ctx, inbox)
	for hops := 0; err == nil && hops < maxInboxHops; hops++ {
		switch node := s.distantReplica(inbox, loc.Group, linearizable); {
		case node != "":
			start, args := time.Now(), peerop.ReadListArgs{App: inbox.App, User: ownerOf(inbox), Group: loc.Group, Linearizable: linearizable}
			list, err := query.Call(ctx, s.cfg.Registry, node, peerop.ReadList, args)
			page := new(wire.Page)
			if err != nil || page.UnmarshalVT(list.Page) != nil {
				return nil, nil
			}
			if page.AgeMs != nil && !linearizable {
				*page.AgeMs = max(*page.AgeMs, *page.AgeMs+uint32(time.Since(start).Milliseconds())+1)
			}
			if list.Moved == 0 {
				return s.distantItems(inbox, page, list), page
			}
			loc = router.Location{Group: list.Moved, Exists: true, Unconfirmed: true}
		case loc.Exists, !c.HasLocality(inbox.App), c.RemoteSite(loc.Group) != "":
			return nil, nil
		default: // a replica in this region may have a redirect
			if loc, _ = rt.Probe(ctx, loc.Group, inbox, false); !loc.Unconfirmed {
				return nil, nil
			}
		}
		rt.Remember(inbox, loc)
	}
	return nil, nil
}

// distantReplica returns the node to ask for an inbox, or "" if it is in this region or at a site.
func (s *Service) distantReplica(inbox room.ID, group uint32, linearizable bool) string {
	c := s.cfg.Cluster
	if c.RemoteSite(group) != "" || !c.AllowsTransit(inbox, group, c.Region) {
		return ""
	}
	node, err := s.cfg.Router.NearestReplica(router.ReplicaChoice{Room: inbox, Group: group})
	if linearizable {
		node, err = s.cfg.Router.Leader(group)
	}
	if err != nil || s.regionOf(node) == c.Region || c.InSite(node) {
		return ""
	}
	return node
}

func (s *Service) regionOf(node string) string {
	m, _ := s.cfg.Cluster.View().Member(node)
	return m.Region
}

// distantItems takes the conversations out of the page of a list, and caches where their rooms are.
func (s *Service) distantItems(inbox room.ID, page *wire.Page, list peerop.List) []*item {
	view := &inboxView{id: inbox, blocks: blockList{list.Blocked, list.BlocksVersion}}
	view.update(page)
	items := takeItems(view, page)
	for _, it := range items {
		if result, ok := list.Derived[it.id.Room]; ok {
			it.result, it.reached, it.found, it.remote = result, true, true, true
		}
	}
	s.cfg.Router.RememberNewest(list.Locations)
	return items
}

// readListHere handles peerop.ReadList.
func (s *Service) readListHere(ctx context.Context, p relay.Peer, a peerop.ReadListArgs) (list peerop.List, _ error) {
	rt, region := s.cfg.Router, s.regionOf(p.Node)
	view := &inboxView{id: room.ID{App: a.App, Room: room.InboxID(a.User)}}
	loc, err := rt.Probe(ctx, a.Group, view.id, false)
	if err != nil || loc.Unconfirmed && s.distantReplica(view.id, loc.Group, false) != "" {
		return peerop.List{Moved: loc.Group}, err
	}
	page, _, err := s.readInbox(ctx, view, a.Linearizable)
	switch {
	case err != nil:
		return list, err
	case region == "", !s.cfg.Cluster.AllowsTransit(view.id, rt.LikelyGroup(view.id), region):
		return list, wire.Errorf(wire.CodeRegion, "the content of room %q must not pass through node %q", view.id.Room, p.Node)
	case len(page.Events) > maxDistantEntries:
		return list, wire.Errorf(wire.CodeTooMany, "%s has more than %d entries: read it in pages", view.id.Room, maxDistantEntries)
	}
	list = peerop.List{Blocked: view.blocks.Authors, BlocksVersion: view.blocks.version, Derived: map[string]peerop.DerivedEntry{}}
	list.Page, _ = page.MarshalVT() // it cannot fail
	for _, it := range s.deriveNear(ctx, a.App, takeItems(view, page), region) {
		if it.result.Entry != nil && !s.cfg.Cluster.AllowsTransit(it.id, it.group, region) {
			removeTexts(&it.result.Entry.Conversation)
		}
		list.Derived[it.id.Room] = it.result
		if loc, _ := rt.Known(it.id); loc.Exists && !loc.Unconfirmed {
			list.Locations = append(list.Locations, peerop.RoomLocation{App: a.App, Room: it.id.Room, Group: loc.Group, Stay: loc.Stay})
		}
	}
	return list, nil
}

// deriveNear derives and returns the items whose rooms have a voter in this region, but none in the caller's.
func (s *Service) deriveNear(ctx context.Context, app string, items []*item, callerRegion string) []*item {
	ctx, cancel := context.WithTimeout(ctx, nearRoomsTimeout)
	defer cancel()
	near := map[uint32]bool{}
	for _, g := range s.cfg.Cluster.OrdinaryGroups() {
		hasVoterIn := func(region string) bool {
			return slices.ContainsFunc(g.Replicas().Voters, func(node string) bool { return s.regionOf(node) == region })
		}
		near[g.ID] = hasVoterIn(s.cfg.Cluster.Region) && !hasVoterIn(callerRegion)
	}
	rooms := make([]string, len(items))
	for i, it := range items {
		rooms[i] = it.id.Room
	}
	s.cfg.Router.FindNearby(ctx, app, rooms...)
	for _, it := range items {
		it.group = s.cfg.Router.LikelyGroup(it.id)
	}
	items = slices.DeleteFunc(items, func(it *item) bool { return !near[it.group] })
	askGroups(ctx, items, s.deriveBatch)
	return slices.DeleteFunc(items, func(it *item) bool { return !it.found || it.stale() || it.cutOff })
}
