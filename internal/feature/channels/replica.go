package channels

import (
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// maxTopicBytes is how much of a topic a list shows.
const maxTopicBytes = 256

// checkCurrent returns an error unless the local replica is current or, for browsing, recent.
func (s *Service) checkCurrent(ctx context.Context, a peerop.ChannelsArgs) error {
	host, hasReplica := s.cfg.Replicas.Host(), s.cfg.Replicas.Has(a.Group)
	isCopy := s.cfg.Cluster.RemoteSite(a.Group) != ""
	isRecent := a.Browse && s.cfg.Replicas.CheckRecent(a.Group) == nil
	standsIn := a.Browse && a.Digest // for a group that is cut off; see findNamesakes
	if hasReplica && (isCopy || isRecent || standsIn) {
		return nil
	}
	return host.Barrier(ctx, a.Group)
}

// listHere handles peerop.Channels, also at the copy of a site's group.
func (s *Service) listHere(ctx context.Context, _ relay.Peer, a peerop.ChannelsArgs) (found peerop.FoundChannels, _ error) {
	after, err := checkRequest(a)
	if err != nil {
		return found, err
	}
	if err := s.checkCurrent(ctx, a); err != nil {
		return found, err
	}
	if a.Digest && a.Reader == "" { // no text is returned, so residency hides no channel
		a.Region = s.cfg.Cluster.Region
	}
	wanted := filterOf(a)
	matches := func(c admin.Channel) bool {
		p := positionOf(c.Room, c.Title)
		return wanted.matches(&p) && p.compare(&after) > 0
	}
	var moving []movingChannel
	err = s.catalogs.use(ctx, appGroup{a.App, a.Group}, func(c *catalog) error {
		return s.cfg.Replicas.Read(a.Group, func(r consensus.Reader) { found, moving = s.readPage(r, c, a, after), s.readMoving(r, a, matches) })
	})
	if err == nil && len(moving) > 0 {
		found = s.withMoving(ctx, found, a, moving, matches)
	}
	if a.Digest {
		for i, c := range found.Channels {
			found.Channels[i] = admin.Channel{Room: c.Room}
		}
	}
	return found, err
}

func filterOf(a peerop.ChannelsArgs) filter {
	if a.Digest {
		return filter{digest: a.Query}
	}
	return newFilter(a.Query, a.Exact)
}

func (s *Service) readPage(r consensus.Reader, c *catalog, a peerop.ChannelsArgs, after position) peerop.FoundChannels {
	found := peerop.FoundChannels{Incomplete: c.full}
	for p := range c.names.find(filterOf(a), after) {
		id := room.ID{App: a.App, Room: p.room}
		if !s.cfg.Cluster.AllowsTransit(id, a.Group, a.Region) {
			continue
		}
		dec := s.cfg.Keys.Decrypter(id)
		channel, visible := describe(r, dec.Decode, id, a.Reader)
		if !visible {
			continue
		}
		if renamed := positionOf(channel.Room, channel.Title) != *p; renamed || dec.Err() != nil {
			found.Incomplete = true
			continue
		}
		found.Channels = append(found.Channels, channel)
		if len(found.Channels) > int(a.Limit) {
			break
		}
	}
	page := query.Fit(found.Channels[:min(len(found.Channels), int(a.Limit))])
	found.Channels, found.More = page, len(page) < len(found.Channels)
	return found
}

// describe returns a room if it is a public channel from which the reader is not banned.
func describe(r room.Reader, decode replica.Decoder, id room.ID, reader string) (_ admin.Channel, visible bool) {
	state, ok := loadPublic(r, id)
	if !ok {
		return admin.Channel{}, false
	}
	return describeState(r, decode, id, &state, reader)
}

func describeState(r room.Reader, decode replica.Decoder, id room.ID, state *room.State, reader string) (_ admin.Channel, visible bool) {
	role := state.StandingOf(r, id, reader).Role
	topic := settingOf(r, decode, id, state, "topic", maxTopicBytes)
	if topic == "" {
		topic = settingOf(r, decode, id, state, "description", maxTopicBytes)
	}
	title := settingOf(r, decode, id, state, "title", maxTitleBytes)
	return admin.Channel{
		Room: id.Room, Title: title, Topic: topic, Members: state.Members, Joined: role >= room.Member, Archived: state.Archived,
	}, role != room.Banned
}

func loadPublic(r room.Reader, id room.ID) (room.State, bool) {
	state, ok := room.Load(r, id)
	return state, ok && state.Public() && !room.NodesOnly(id.Room)
}

func settingOf(r room.Reader, decode replica.Decoder, id room.ID, state *room.State, name string, maxBytes int) string {
	if state.Settings == 0 {
		return ""
	}
	return room.Shorten(room.SettingOf(r, decode, id, name), maxBytes)
}
