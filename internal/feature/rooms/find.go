package rooms

import (
	"context"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/knowledge/textindex"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxFoundRooms limits the rooms in one page of a search, and maxSearchedRooms those that a node
	// examines for it.
	maxFoundRooms, maxSearchedRooms = 100, 10_000
	// maxTitleQueryBytes limits the query.
	maxTitleQueryBytes = 256
)

// find handles admin.FindRooms. Nodes return no titles, which may not leave their region.
func (s *Service) find(ctx context.Context, p relay.Peer, a admin.FindRoomsArgs) (none admin.FoundRooms, _ error) {
	if len(a.Query) > maxTitleQueryBytes || strings.TrimSpace(a.Query) == "" {
		return none, wire.Errorf(wire.CodeBadRequest, "invalid query %.40q: must have a word, and at most %d bytes", a.Query, maxTitleQueryBytes)
	}
	if p.Reader() != "" {
		return none, wire.Errorf(wire.CodeForbidden, "searching rooms requires a token that can read all of them")
	}
	if err := s.cfg.Cluster.Require(directory.LevelDerivedLists, "searching rooms"); err != nil {
		return none, err
	}
	pages := query.Gather(ctx, s.cfg.Registry, peerop.FindRooms, peerop.FindRoomsArgs{App: p.App, Query: a.Query, After: a.After})
	return mergeFound(pages, a.After), nil
}

// mergeFound merges pages up to the room that all of them have reached.
func mergeFound(pages []admin.FoundRooms, after string) (all admin.FoundRooms) {
	for _, page := range pages {
		all.Rooms = append(all.Rooms, page.Rooms...)
		if page.Next > after && (all.Next == "" || page.Next < all.Next) {
			all.Next = page.Next
		}
	}
	all.Rooms = slices.DeleteFunc(mergeRooms(all.Rooms, after), func(r admin.RoomInfo) bool { return all.Next != "" && r.Room > all.Next })
	if len(all.Rooms) > maxFoundRooms {
		all.Rooms, all.Next = all.Rooms[:maxFoundRooms], all.Rooms[maxFoundRooms-1].Room
	}
	return all
}

// findLocal handles peerop.FindRooms.
func (s *Service) findLocal(_ context.Context, _ relay.Peer, a peerop.FindRoomsArgs) ([]admin.FoundRooms, error) {
	groups, words := s.cfg.Replicas.Host().Status(), strings.Fields(textindex.Normalize(a.Query))
	pages := make([]admin.FoundRooms, len(groups))
	for i, status := range groups {
		_ = s.cfg.Replicas.Read(status.ID, func(r consensus.Reader) { // another replica may answer
			limit := 1 + maxSearchedRooms/len(groups)
			rooms := replica.ListWithDeparted(r, a.App, a.After, limit)
			for _, info := range rooms {
				if s.titleHas(r, info, words) {
					pages[i].Rooms = append(pages[i].Rooms, s.listEntry(r, status.ID, info))
				}
			}
			if len(rooms) == limit {
				pages[i].Next = skipPrivate(rooms[limit-1].ID.Room)
			}
		})
	}
	return []admin.FoundRooms{mergeFound(pages, a.After)}, nil
}

// skipPrivate moves a cursor past all inboxes or all direct conversations, if it is among them.
func skipPrivate(cursor string) string {
	if len(room.Parties(cursor)) == 0 {
		return cursor
	}
	kind, _, _ := strings.Cut(cursor, "/")
	return max(cursor, kind+"/\U0010ffff")
}

// titleHas reports whether a room's title contains all of the normalized words.
func (s *Service) titleHas(r consensus.Reader, info room.Info, words []string) bool {
	if info.State.Deleted || info.State.Settings == 0 || len(room.Parties(info.ID.Room)) > 0 {
		return false
	}
	title := textindex.Normalize(room.SettingOf(r, s.cfg.Keys.Decrypter(info.ID).Decode, info.ID, "title"))
	return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(title, word) })
}
