package search

import (
	"fmt"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/peerop"
)

// A backend's search goes through the rooms in batches, each of which ends where the first group's list does.
func TestMergeInBatches(t *testing.T) {
	hit := func(room string, ts int64) admin.SearchHit { return admin.SearchHit{Room: room, Seq: 1, TS: ts} }
	var from cursor
	for _, step := range []struct {
		results           []peerop.SearchResult
		hits, after, upto string
		before            int64
	}{
		{[]peerop.SearchResult{
			{Hits: []admin.SearchHit{hit("x", 9), hit("a", 8), hit("a", 2)}, ListedUpto: "y"},
			{Hits: []admin.SearchHit{hit("a", 8), hit("b", 7)}, Reached: &peerop.SearchPosition{TS: 5}, ListedUpto: "m"},
		}, "a8 b7 ", "", "m", 5},
		{[]peerop.SearchResult{{Hits: []admin.SearchHit{hit("a", 2)}}, {}}, "a2 ", "m", "", 0},
		{[]peerop.SearchResult{{Hits: []admin.SearchHit{hit("x", 9)}}, {}}, "x9 ", "", "", 0},
	} {
		pg := &page{from: from, results: step.results, request: peerop.SearchRequest{Limit: 10}}
		result, err := pg.merge(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		hits, before := "", int64(0)
		for _, h := range result.Hits {
			hits += fmt.Sprint(h.Room, h.TS, " ")
		}
		if from, err = parseCursor(result.Cursor); from.Before != nil {
			before = from.Before.TS
		}
		if err != nil || hits != step.hits || from.After != step.after || from.Upto != step.upto || before != step.before {
			t.Fatalf("got %q and %+v before %d, %v; want %+v", hits, from, before, err, step)
		}
	}
}
