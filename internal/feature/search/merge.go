package search

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/search/scan"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

// maxGapBytes limits the JSON of a page's list of unreachable rooms.
const maxGapBytes = 3 << 10

// merge makes one page of the groups' results. It is complete only as far back as all of them are.
func (pg *page) merge(ctx context.Context) (admin.SearchPage, error) {
	hits := []admin.SearchHit{}
	var reached *peerop.SearchPosition
	upto := pg.from.Upto
	for _, r := range pg.results {
		hits = append(hits, r.Hits...)
		if r.Reached != nil && (reached == nil || r.Reached.Compare(*reached) > 0) {
			reached = r.Reached
		}
		switch {
		case r.ListedUpto == "":
		case pg.request.Reader != "":
			pg.roomsLimited = true
		case upto == "" || r.ListedUpto < upto:
			upto = r.ListedUpto
		}
	}
	hits = slices.DeleteFunc(hits, func(h admin.SearchHit) bool { return upto != "" && h.Room > upto }) // they belong to a later batch
	slices.SortFunc(hits, func(a, b admin.SearchHit) int { return scan.PositionOf(b).Compare(scan.PositionOf(a)) })
	// A room that has just moved may be found in two groups.
	hits = slices.CompactFunc(hits, func(a, b admin.SearchHit) bool { return a.Room == b.Room && a.Seq == b.Seq })
	hits, reached = scan.Page(hits, reached, pg.request.Limit)
	hits, err := pg.withoutHidden(ctx, hits)
	if err != nil {
		return admin.SearchPage{}, err
	}
	next := cursor{After: upto}
	if reached != nil {
		next = cursor{Before: reached, After: pg.from.After, Upto: upto}
	}
	result := admin.SearchPage{Hits: hits, Cursor: next.String(), RoomsLimited: pg.roomsLimited}
	result.Unreachable = query.FitWithin(pg.sortedGaps(), new(maxGapBytes))
	result.MoreUnreachable = len(pg.gaps) - len(result.Unreachable)
	return result, nil
}

// withoutHidden removes hidden messages from the hits of rooms that a group has listed by itself.
func (pg *page) withoutHidden(ctx context.Context, hits []admin.SearchHit) ([]admin.SearchHit, error) {
	var rooms []string
	for _, h := range hits {
		rooms = append(rooms, h.Room)
	}
	if err := pg.lookUpHidden(ctx, rooms); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(hits, func(h admin.SearchHit) bool { return pg.hidden[h.Room].Covers(h.Seq) }), nil
}

// sortedGaps returns the groups first, then the rooms, and last the groups that are only stale.
func (pg *page) sortedGaps() []admin.SearchGap {
	return slices.SortedFunc(maps.Keys(pg.gaps), func(a, b admin.SearchGap) int {
		rank := map[string]int{wire.CodeStale: 1}
		return cmp.Or(rank[a.Code]-rank[b.Code], cmp.Compare(a.Room, b.Room), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Code, b.Code))
	})
}
