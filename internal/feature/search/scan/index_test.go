package scan

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/starling-im/starling/internal/feature/search/searchtest"
	"github.com/starling-im/starling/internal/testkit/testseed"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/seal"
)

// blocksFor returns how many blocks a query reads for the expected seqs.
func (g *group) blocksFor(query, want string) uint64 {
	g.t.Helper()
	e := New(Config{})
	g.expect(e, query, want)
	return e.Stats().BlocksRead
}

func TestIndexFollowsChanges(t *testing.T) {
	g := newGroup(t, "")
	g.fill(lobby, "w", 100)
	g.update()
	g.restart()
	if n := g.blocksFor("w7", "[7]"); n != 1 {
		t.Errorf("a search after a restart reads %d blocks", n)
	}
	g.apply(message("lobby", "appended"))
	g.blocksFor("appended", "[101]")
	g.apply(
		room.Command{ID: lobby, Kind: room.Edit, Content: "edited", Detail: &room.Detail{Target: 7}},
		room.Command{ID: lobby, Kind: room.Pin, Rank: room.Owner, Detail: &room.Detail{Target: 40}},
		room.Command{ID: lobby, Kind: room.Recall, Detail: &room.Detail{Target: 70}},
	)
	for range 2 {
		for query, want := range map[string]string{"edited": "[7]", "w7": "[]", "is:pinned": "[40]", "w70": "[]", "w2": "[2]"} {
			g.blocksFor(query, want)
		}
		g.update()
	}
	g.apply(room.Command{ID: lobby, Kind: room.Expire, Rank: room.Owner, Detail: &room.Detail{Target: 1, Upto: 8}})
	check(t, g.index.WithoutDeleted(t.Context(), 1, func() error { return nil }))
	for _, deleted := range []string{"edited", "w2", "w7", "w70"} {
		if g.blocksFor(deleted, "[]") > 0 {
			t.Errorf("the index still has %q", deleted)
		}
	}
	g.blocksFor("w9", "[9]")
}

func TestIndexStopsGrowingWhenTheDiskFills(t *testing.T) {
	g := newGroup(t, "")
	g.fill(lobby, "w", 5000)
	g.diskShort = func() bool { return len(g.indexKeys()) > 0 }
	if g.update(); g.blocksFor("missing", "[]") == 0 {
		t.Error("the whole room was indexed, although the first step filled the disk")
	}
	g.blocksFor("w4999", "[4999]")
	g.diskShort = nil
	if g.update(); g.blocksFor("missing", "[]") > 0 {
		t.Error("the index is incomplete, although there is space again")
	}
}

// A restore, a recovery or a re-creation gives a room another history, with fewer, as many or more events.
func TestIndexOfAnotherHistoryIsReplaced(t *testing.T) {
	derived := newGroup(t, "").derived
	for i, events := range []int{100, 100, 130, 70} {
		g, word := newGroup(t, ""), string(rune('a'+i))
		g.derived = derived
		g.fill(lobby, word, events)
		g.blocksFor(word+"5", "[5]")
		if g.update(); g.blocksFor(word+"5", "[5]") != 1 {
			t.Errorf("history %d is not indexed", i)
		}
	}
	g := newGroup(t, "")
	g.derived = derived
	g.update()
	if left := g.indexKeys(); len(left) > 0 {
		t.Errorf("the index of no rooms has %q", left)
	}
}

func (g *group) indexKeys() (keys [][]byte) {
	view{t: g.t, from: g.derived}.Scan(nil, nil, func(key, value []byte) bool {
		keys = append(keys, slices.Concat(key, value))
		return true
	})
	return keys
}

// A new content key replaces every hash. A node without it cannot use them.
func TestIndexNeedsTheContentKey(t *testing.T) {
	g := newGroup(t, "")
	g.fill(lobby, "w", 100)
	g.update()
	plain := g.indexKeys()
	ring, err := seal.Parse(seal.NewKey("demo", time.Time{}))
	check(t, err)
	g.ring = ring
	check(t, g.index.WithoutDeleted(t.Context(), 1, func() error { return nil }))
	g.update()
	for _, stored := range g.indexKeys() {
		if stored[0] != 'H' && slices.ContainsFunc(plain, func(old []byte) bool { return bytes.Equal(old, stored) }) {
			t.Errorf("%q is left from before the key", stored)
		}
	}
	with := g.blocksFor("w7", "[7]")
	g.ring = nil
	if g.restart(); with != 1 || g.blocksFor("w7", "[7]") != 4 {
		t.Errorf("a search reads %d blocks with the key, and uses the index without it", with)
	}
}

// changeAtRandom edits, pins, deletes or expires messages, or erases a user's.
func (g *group) changeAtRandom(rng *rand.Rand, id room.ID, text string) {
	state, _ := room.Load(view{t: g.t, from: g.db}, id)
	target := 1 + rng.Uint64N(state.Head)
	c := room.Command{ID: id, User: "alice", ClientMsgID: fmt.Sprint(rng.Uint64()), Rank: room.Owner, Detail: &room.Detail{Target: target}}
	switch rng.IntN(8) {
	case 0:
		c.Kind, c.Detail = room.Expire, &room.Detail{Target: state.Cut + 1, Upto: min(state.Head, state.Cut+20)}
	case 1:
		c.Kind, c.Detail.Subject, c.Detail.Upto = room.Recall, "bob", min(state.Head, target+200)
	case 2, 3:
		c.Kind = room.Recall
	case 4:
		c.Kind, c.Detail.Undo = room.Pin, rng.IntN(3) == 0
	default:
		c.Kind, c.Content = room.Edit, text
	}
	batch := g.db.NewIndexedBatch()
	g.now++
	g.machine.Apply(view{g.t, batch, batch}, g.now, [][]byte{c.Append(nil)}) // a refusal changes nothing
	check(g.t, batch.Commit(pebble.NoSync))
}

func TestIndexEqualsScan(t *testing.T) {
	rng, records, g := testseed.Rand(t), chatRecords(t), newGroup(t, "")
	text := func() string { return "x " + records[rng.IntN(len(records))].Text }
	unindexed, queries := *g, searchtest.Queries(records, 60)
	unindexed.derived = newGroup(t, "").derived
	unindexed.restart()
	e, hits := New(Config{PageBlocks: 20}), 0
	g.apply(create("r0", room.Members), create("r1", room.Members))
	for _, name := range []string{"r0", "r1"} {
		g.apply(room.Command{ID: room.ID{Room: name}, User: "bob", Kind: room.Join})
	}
	for round := range 40 {
		id := room.ID{App: "demo", Room: fmt.Sprint("r", rng.IntN(3))}
		var sends []room.Command
		for range 1 + rng.IntN(1<<rng.IntN(10)) {
			sends = append(sends, room.Command{ID: id, User: []string{"alice", "alice", "bob"}[rng.IntN(3)], Content: text()})
		}
		g.apply(sends...)
		for range rng.IntN(12) {
			g.changeAtRandom(rng, id, text())
		}
		switch rng.IntN(6) {
		case 0:
			g.restart()
		case 1, 2, 3:
			g.update()
		}
		for _, q := range append(queries[round*10:][:10:10], searchtest.Query{Text: "is:pinned"}) {
			got, want := g.search(e, outsiderRequest(q.Text), math.MaxInt), unindexed.search(New(Config{}), request(q.Text), math.MaxInt)
			if hits += len(want); fmt.Sprint(got) != fmt.Sprint(want) {
				t.Fatalf("round %d: %q has %d hits with the index, and %d without", round, q.Text, len(got), len(want))
			}
		}
	}
	if stats := e.Stats(); hits < 1000 || stats.BlocksSkipped < stats.BlocksRead/2 {
		t.Errorf("%d hits; %+v", hits, stats)
	}
}

// BenchmarkHistorySizes searches recorded chat in 300 rooms of one replica, without Raft and the network.
// Further copies of it lack the rare words and phrases. An iteration has 20 queries of each kind, for 20 hits.
func BenchmarkHistorySizes(b *testing.B) {
	records, g := slices.DeleteFunc(chatRecords(b), func(r searchtest.Record) bool { return r.Kind != "message" }), newGroup(b, b.TempDir())
	for i := range records {
		records[i].Room = fmt.Sprint("room", i*300/len(records))
	}
	kinds := map[string]string{"rare": "xylophone%d", "miss": "qzxqzx%d", "phrase": `"the is %s"`}
	common := []string{"you", "to", "a", "it", "that"}
	for i := range 20 {
		g.apply(message(fmt.Sprint("room", i), fmt.Sprint("who has the xylophone", i)))
	}
	for _, size := range []int{500_000, 1_000_000, 5_000_000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			for g.sent < size {
				g.load(records[:min(len(records), size-g.sent)])
			}
			start := time.Now()
			g.update()
			indexing := time.Since(start)
			bytes := map[*pebble.DB]float64{}
			for _, db := range []*pebble.DB{g.db, g.derived} {
				check(b, db.Flush())
				check(b, db.Compact(b.Context(), []byte{0}, []byte{0xff}, true))
				bytes[db] = float64(db.Metrics().Table.Local.LiveSize)
			}
			g.restart()
			runtime.GC()
			took := map[string]time.Duration{}
			for b.Loop() {
				for i := range 20 {
					for kind, format := range kinds {
						query, start := fmt.Sprintf(format, i), time.Now()
						if kind == "phrase" {
							query = fmt.Sprintf(format, common[i%len(common)])
						}
						g.search(New(Config{}), request(query), 20)
						took[kind] += time.Since(start)
					}
				}
			}
			for kind, total := range took {
				b.ReportMetric(total.Seconds()*1e3/20/float64(b.N), kind+"-ms")
			}
			b.ReportMetric(bytes[g.derived]/bytes[g.db], "index/messages")
			b.ReportMetric(indexing.Seconds(), "indexing-s")
		})
	}
}
