package rooms

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/audit"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// maxRooms limits the rooms in one page, so that no node holds all rooms in memory.
const maxRooms = 500

// list handles admin.Rooms.
func (s *Service) list(ctx context.Context, p relay.Peer, a admin.RoomsArgs) ([]admin.RoomInfo, error) {
	all := query.Gather(ctx, s.cfg.Registry, peerop.Rooms, peerop.RoomsArgs{App: p.App, After: a.After, Reader: p.Reader()})
	return query.Fit(mergeRooms(all, a.After)), nil
}

// mergeRooms merges the lists of all replicas into the page after a room. For each
// room, the replica that is furthest ahead wins.
func mergeRooms(all []admin.RoomInfo, after string) []admin.RoomInfo {
	all = slices.DeleteFunc(all, func(r admin.RoomInfo) bool { return r.Room <= after }) // older releases return all rooms
	slices.SortFunc(all, func(a, b admin.RoomInfo) int { return cmp.Or(cmp.Compare(a.Room, b.Room), cmp.Compare(b.Seq, a.Seq)) })
	all = slices.CompactFunc(all, func(a, b admin.RoomInfo) bool { return a.Room == b.Room })
	return append([]admin.RoomInfo{}, all[:min(len(all), maxRooms)]...)
}

// listLocal handles peerop.Rooms. It returns a full page if the local replicas have one.
func (s *Service) listLocal(_ context.Context, _ relay.Peer, a peerop.RoomsArgs) ([]admin.RoomInfo, error) {
	infos := []admin.RoomInfo{}
	selection := index.Selection{App: a.App, After: a.After, Tags: []index.Tag{index.User(a.Reader), index.Public}}
	for _, status := range s.cfg.Replicas.Host().Status() {
		add := func(r consensus.Reader, rooms []room.Info) {
			for _, info := range append(rooms, listDeparted(r, a)...) {
				if isListed(info) {
					infos = append(infos, s.listEntry(r, status.ID, info))
				}
			}
		}
		if a.Reader == "" {
			_ = s.cfg.Replicas.Read(status.ID, func(r consensus.Reader) { add(r, listPage(r, a)) })
			continue
		}
		_ = s.cfg.Index.ReadRooms(status.ID, selection, func(r index.View, rooms iter.Seq[room.Info]) {
			add(r, firstListed(rooms, maxRooms, func(info room.Info) bool { return !info.State.Guarded() || room.MayRead(r, info.ID, a.Reader) }))
		})
	}
	return mergeRooms(infos, a.After), nil
}

func isListed(info room.Info) bool {
	return info.ID != cluster.DirectoryRoom && info.ID.Room != audit.Room && !room.NodesOnly(info.ID.Room)
}

// firstListed returns up to limit wanted rooms that belong in a list.
func firstListed(rooms iter.Seq[room.Info], limit int, wanted func(room.Info) bool) (page []room.Info) {
	for info := range rooms {
		if !isListed(info) || info.State.Deleted || !wanted(info) {
			continue
		}
		if page = append(page, info); len(page) == limit {
			break
		}
	}
	return page
}

// listEntry returns the entry for a room that a group holds, or has held a moment ago.
func (s *Service) listEntry(r consensus.Reader, group uint32, info room.Info) admin.RoomInfo {
	group = replica.GroupOfListed(r, group, info.ID)
	g, _ := s.cfg.Cluster.State().Group(group)
	return admin.RoomInfo{Room: info.ID.Room, Seq: info.State.Head, Group: group, Region: g.Region}
}

// listDeparted returns the reader's rooms that have just left a replica's group.
func listDeparted(r consensus.Reader, a peerop.RoomsArgs) (rooms []room.Info) {
	for _, t := range replica.Departed(r, a.App) {
		_, isCompanion := room.CompanionOf(t.ID.Room)
		readable := a.Reader == "" || !t.State.Guarded() || t.State.StandingOf(r, t.ID, a.Reader).Role >= t.State.Needs(room.Reading)
		if readable && !isCompanion {
			rooms = append(rooms, t.Info)
		}
	}
	return rooms
}

// listPage returns the next rooms of a replica without the companions, which sort next to each other.
func listPage(r consensus.Reader, a peerop.RoomsArgs) []room.Info {
	const limit = maxRooms + 3 // three others may be hidden
	rooms := room.ListFor(r, a.App, a.Reader, a.After, limit)
	first := slices.IndexFunc(rooms, func(info room.Info) bool { _, is := room.CompanionOf(info.ID.Room); return is })
	if first < 0 {
		return rooms
	}
	return append(rooms[:first], room.ListFor(r, a.App, a.Reader, room.Companion("\xff"), limit-first)...)
}
