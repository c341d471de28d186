package rooms

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// A page of maxInvolvedRooms with maxGaps each fits into a frame, whatever their names are.
const maxInvolvedRooms, maxGaps = 50, 8

// listInvolved handles admin.InvolvedRooms.
func (s *Service) listInvolved(ctx context.Context, p relay.Peer, a admin.InvolvedRoomsArgs) ([]admin.InvolvedRoom, error) {
	c := s.cfg.Cluster
	allRooms := func() ([]admin.InvolvedRoom, error) {
		rooms, err := s.list(ctx, p, admin.RoomsArgs{After: a.After})
		return withoutGaps(rooms), err
	}
	if p.Reader() != "" || c.AtSite() || !c.Supports(directory.LevelRelease05) {
		return allRooms()
	}
	args := peerop.InvolvedRoomsArgs{App: p.App, User: a.User, After: a.After}
	all, failed := query.GatherAmong(ctx, s.cfg.Registry, peerop.InvolvedRooms, args, func(m mesh.Member) bool { return !m.Site })
	if len(failed) > 0 { // the replicas that have answered may be behind
		return allRooms()
	}
	if len(c.State().Sites()) > 0 { // they list all their rooms, and do not learn who is asked about
		rooms, _ := query.GatherAmong(ctx, s.cfg.Registry, peerop.Rooms, peerop.RoomsArgs{App: p.App, After: a.After}, func(m mesh.Member) bool { return m.Site })
		all = append(all, withoutGaps(slices.DeleteFunc(rooms, func(r admin.RoomInfo) bool { return !c.State().IsSite(r.Region) }))...)
	}
	return mergeInvolved(all, a.After), nil
}

func withoutGaps(rooms []admin.RoomInfo) []admin.InvolvedRoom {
	involved := make([]admin.InvolvedRoom, len(rooms))
	for i, r := range rooms {
		involved[i].RoomInfo = r
	}
	return involved
}

// mergeInvolved is mergeRooms for these rooms.
func mergeInvolved(all []admin.InvolvedRoom, after string) []admin.InvolvedRoom {
	all = slices.DeleteFunc(all, func(r admin.InvolvedRoom) bool { return r.Room <= after })
	slices.SortFunc(all, func(a, b admin.InvolvedRoom) int {
		return cmp.Or(cmp.Compare(a.Room, b.Room), cmp.Compare(b.Seq, a.Seq))
	})
	all = slices.CompactFunc(all, func(a, b admin.InvolvedRoom) bool { return a.Room == b.Room })
	return append([]admin.InvolvedRoom{}, all[:min(len(all), maxInvolvedRooms)]...)
}

// listInvolvedLocal handles peerop.InvolvedRooms. A replica without a leader may lack a user's events, so it lists all rooms.
func (s *Service) listInvolvedLocal(_ context.Context, _ relay.Peer, a peerop.InvolvedRoomsArgs) ([]admin.InvolvedRoom, error) {
	var all []admin.InvolvedRoom
	for _, status := range s.cfg.Replicas.Host().Status() {
		selection := index.Selection{App: a.App, After: a.After}
		if status.Leader != "" {
			selection.Tags = []index.Tag{index.User(a.User)}
		}
		_ = s.cfg.Index.ReadRooms(status.ID, selection, func(r index.View, rooms iter.Seq[room.Info]) {
			concerns := r.Concerning(a.User) // the caller pays a round trip to the leader for each listed room
			page := firstListed(rooms, maxInvolvedRooms, func(info room.Info) bool {
				return !isInboxOfOther(info, a.User) && (status.Leader == "" || concerns(info))
			})
			for _, info := range append(page, listDeparted(r, peerop.RoomsArgs{App: a.App})...) {
				if isListed(info) {
					all = append(all, admin.InvolvedRoom{RoomInfo: s.listEntry(r, status.ID, info), Gaps: r.Tagged(info.ID, index.User(a.User)).Gaps(maxGaps)})
				}
			}
		})
	}
	return mergeInvolved(all, a.After), nil
}

// isInboxOfOther reports whether a room is another user's inbox, which no export reads.
func isInboxOfOther(info room.Info, user string) bool {
	return info.State.Access == room.Inbox && info.ID.Room != room.InboxID(user)
}
