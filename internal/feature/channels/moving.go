package channels

import (
	"context"
	"slices"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

// A list could ask a moving channel's target before the arrival, and its source after the departure. So
// the source answers for the channel while it has the old copy.

// maxMoving limits the moving channels that one page of a group follows. With more, it is incomplete.
const maxMoving = 32

// A movingChannel is the old copy of a channel that has left for another group.
type movingChannel struct {
	admin.Channel
	to uint32
}

// readMoving returns the departed channels that match a request.
func (s *Service) readMoving(r consensus.Reader, a peerop.ChannelsArgs, matches func(admin.Channel) bool) (moving []movingChannel) {
	c := s.cfg.Cluster
	if !c.HasLocality(a.App) || c.RemoteSite(a.Group) != "" {
		return nil
	}
	for _, t := range replica.Departed(r, a.App) {
		if !t.State.Public() || room.NodesOnly(t.ID.Room) || c.RemoteSite(t.To) != "" {
			continue
		}
		channel, visible := describeState(r, s.cfg.Keys.Decrypter(t.ID).Decode, t.ID, &t.State, a.Reader)
		if visible && matches(channel) && c.AllowsTransit(t.ID, a.Group, a.Region) {
			moving = append(moving, movingChannel{channel, t.To})
		}
	}
	return moving
}

// withMoving adds the current state of moving channels to a group's page.
func (s *Service) withMoving(ctx context.Context, found peerop.FoundChannels, a peerop.ChannelsArgs, moving []movingChannel, matches func(admin.Channel) bool) peerop.FoundChannels {
	ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout)
	defer cancel()
	pages := make([]peerop.FoundChannels, min(len(moving), maxMoving))
	var calls sync.WaitGroup
	for i, m := range moving[:len(pages)] {
		calls.Go(func() {
			pages[i] = s.follow(ctx, a, m)
			pages[i].More = false
			pages[i].Channels = slices.DeleteFunc(pages[i].Channels, func(c admin.Channel) bool { return c.Room != m.Room || !matches(c) })
		})
	}
	calls.Wait()
	all := merge(append(pages, found), int(a.Limit))
	return peerop.FoundChannels{Channels: all.Channels, More: all.Cursor != "", Incomplete: all.Incomplete || len(moving) > maxMoving}
}

// follow returns the old copy until the channel has arrived. After that, it may have become private.
func (s *Service) follow(ctx context.Context, a peerop.ChannelsArgs, m movingChannel) peerop.FoundChannels {
	if s.cfg.Router.NeededGroupCutOff(m.to) {
		return peerop.FoundChannels{Incomplete: true}
	}
	id, inTransit := room.ID{App: a.App, Room: m.Room}, false
	err := retries.Do(ctx, func() error {
		at, err := s.cfg.Router.Probe(ctx, m.to, id, true)
		if inTransit = router.IsArriving(err, id) || at.Unconfirmed && at.Group == a.Group; inTransit {
			return nil
		}
		return err
	})
	switch {
	case err != nil:
		return peerop.FoundChannels{Incomplete: true}
	case inTransit:
		return peerop.FoundChannels{Channels: []admin.Channel{m.Channel}}
	}
	a.Digest = false
	a.Query, a.Exact, a.Cursor, a.Limit = "#"+m.Room, true, "", admin.MaxChannelPage
	return s.askGroup(ctx, m.to, a)
}
