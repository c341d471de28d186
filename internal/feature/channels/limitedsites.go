package channels

import (
	"context"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

// askReplica asks a group's leader, or its copy if the leader would reveal the query to another, limited site.
func (s *Service) askReplica(ctx context.Context, args peerop.ChannelsArgs) (found peerop.FoundChannels, err error) {
	cl := s.cfg.Cluster
	site, _ := cl.State().SiteOfGroup(args.Group)
	untrusted := site.Limited && site.Removed == 0 && site.Name != cl.Region
	if !untrusted || args.Query == "" {
		return query.CallLeader(ctx, s.cfg.Registry, args.Group, peerop.Channels, args)
	}
	if len(s.copiesOf(args.Group)) == 0 {
		return s.askWithoutQuery(ctx, args)
	}
	return s.askCopy(ctx, args)
}

// copiesOf returns the nodes outside sites that have a copy of a group.
func (s *Service) copiesOf(group uint32) []string {
	return slices.DeleteFunc(slices.Clone(s.cfg.Cluster.Replicas(group).Learners), s.cfg.Cluster.InSite)
}

// askCopy asks a copy of a group.
func (s *Service) askCopy(ctx context.Context, args peerop.ChannelsArgs) (found peerop.FoundChannels, err error) {
	cl, copies := s.cfg.Cluster, s.copiesOf(args.Group)
	site, _ := cl.State().SiteOfGroup(args.Group)
	i := slices.IndexFunc(copies, func(node string) bool { return node == cl.Node || s.cfg.Router.Reaches(node) })
	if i < 0 {
		return found, wire.Errorf(wire.CodeUnavailable, "no copy of group %d is reachable", args.Group)
	}
	found, err = query.Call(ctx, s.cfg.Registry, copies[i], peerop.Channels, args)
	if site.Limited { // it writes the copy's log, so it can invent rooms there
		found.Channels = slices.DeleteFunc(found.Channels, func(c admin.Channel) bool { return !site.Names(c.Room) })
	}
	return found, err
}

// askWithoutQuery returns an empty page, which is incomplete if the group has any channel for the reader.
func (s *Service) askWithoutQuery(ctx context.Context, args peerop.ChannelsArgs) (peerop.FoundChannels, error) {
	first := peerop.ChannelsArgs{App: args.App, Group: args.Group, Region: args.Region, Reader: args.Reader, Limit: 1}
	found, err := query.CallLeader(ctx, s.cfg.Registry, args.Group, peerop.Channels, first)
	return peerop.FoundChannels{Incomplete: found.Incomplete || len(found.Channels) > 0}, err
}
