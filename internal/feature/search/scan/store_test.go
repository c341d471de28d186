package scan

import (
	"bytes"
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/search/searchtest"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/seal"
)

func check(t testing.TB, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

// group is a replica without Raft: a room.Machine on Pebble.
type group struct {
	t       testing.TB
	db      *pebble.DB
	derived *pebble.DB
	index   *index.Index
	ring    *seal.Ring
	machine *room.Machine
	now     int64
	sent    int
	// diskShort, if set, tells the index when to stop growing.
	diskShort func() bool
	// wrap, if set, replaces the readers of searches.
	wrap func(consensus.Reader) consensus.Reader
}

// newGroup returns a group in a folder, or in memory if dir is "". Its block cache is that of a node.
func newGroup(t testing.TB, dir string) *group {
	open := func(name string) *pebble.DB {
		options := &pebble.Options{FS: vfs.NewMem(), DisableWAL: true, Logger: quiet{pebble.DefaultLogger}}
		if dir != "" {
			options.FS, options.MemTableSize, options.CacheSize = vfs.Default, 32<<20, (16+2*32)<<20
		}
		options.Levels[0].FilterPolicy = bloom.FilterPolicy(10)
		db, err := pebble.Open(filepath.Join(dir, name), options)
		check(t, err)
		t.Cleanup(func() { check(t, db.Close()) })
		return db
	}
	g := &group{t: t, db: open("rooms"), derived: open("index")}
	g.restart()
	return g
}

// restart gives the group an index and a machine that remember nothing.
func (g *group) restart() {
	g.index = index.New(index.Config{
		Store: g, Ring: func() *seal.Ring { return g.ring }, Decrypter: func(room.ID) index.Decrypter { return plaintext{} }, Now: time.Now,
		Log: slog.New(slog.DiscardHandler), Enabled: func() bool { return true }, DiskShort: func() bool { return g.diskShort != nil && g.diskShort() },
	})
	g.index.SetWords(Words)
	changed := func(id room.ID, head uint64) { g.index.Observer().Changed(1, id, head) }
	g.machine = room.NewMachine(room.Config{Encode: replica.EncodeEvent, Decode: replica.DecodeEvent, Group: 1, Changed: changed})
}

// update indexes all events.
func (g *group) update() { g.index.Update(g.t.Context(), time.Now().Add(time.Hour)) }

func (g *group) Groups() []uint32 { return []uint32{1} }

func (g *group) Read(_ uint32, fn func(data, derived consensus.Reader)) error {
	var data, derived consensus.Reader = view{t: g.t, from: g.db}, view{t: g.t, from: g.derived}
	if g.wrap != nil {
		data, derived = g.wrap(data), g.wrap(derived)
	}
	fn(data, derived)
	return nil
}

func (g *group) Derive(_ uint32, fn func(consensus.Reader, index.Tx)) error {
	batch := g.derived.NewBatch()
	fn(view{t: g.t, from: g.db}, view{g.t, g.derived, batch})
	return batch.Commit(pebble.NoSync)
}

type quiet struct{ pebble.Logger }

func (quiet) Infof(string, ...any) {}

// view implements room.Store.
type view struct {
	t     testing.TB
	from  pebble.Reader
	batch *pebble.Batch
}

func (v view) Get(key []byte) ([]byte, bool) {
	value, closer, err := v.from.Get(key)
	if err != nil {
		return nil, false
	}
	defer closer.Close()
	return bytes.Clone(value), true
}

func (v view) iter(from, to []byte) *pebble.Iterator {
	it, err := v.from.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: to})
	check(v.t, err)
	return it
}

func (v view) Scan(from, to []byte, fn func(key, value []byte) bool) {
	it := v.iter(from, to)
	defer it.Close()
	for ok := it.First(); ok && fn(it.Key(), it.Value()); {
		ok = it.Next()
	}
}

func (v view) Last(from, to []byte) ([]byte, bool) {
	it := v.iter(from, to)
	defer it.Close()
	if !it.Last() {
		return nil, false
	}
	return bytes.Clone(it.Key()), true
}

func (v view) Set(key, value []byte) { check(v.t, v.batch.Set(key, value, nil)) }
func (v view) Delete(key []byte)     { check(v.t, v.batch.Delete(key, nil)) }

func (v view) DeletePrefix(prefix []byte) {
	check(v.t, v.batch.DeleteRange(prefix, append(bytes.Clone(prefix), bytes.Repeat([]byte{0xff}, 16)...), nil))
}

// apply applies commands one millisecond apart. By default they are alice's messages in the app demo.
func (g *group) apply(commands ...room.Command) {
	g.t.Helper()
	batch := g.db.NewIndexedBatch()
	defer batch.Close()
	for _, c := range commands {
		g.sent, g.now = g.sent+1, g.now+1
		c.ID.App, c.User, c.Kind = cmp.Or(c.ID.App, "demo"), cmp.Or(c.User, "alice"), cmp.Or(c.Kind, room.Message)
		if c.ClientMsgID = fmt.Sprintf("%036d", g.sent); c.Kind != room.News {
			c.Access = cmp.Or(c.Access, room.Open)
		}
		if r := g.machine.Apply(view{g.t, batch, batch}, g.now, [][]byte{c.Append(nil)})[0].(room.Result); r.Refusal != nil {
			g.t.Fatalf("%+v: %v", c, r.Refusal)
		}
	}
	g.machine.Take()
	check(g.t, batch.Commit(pebble.NoSync))
}

func message(name, text string) room.Command {
	return room.Command{ID: room.ID{Room: name}, Content: text}
}

// load applies recorded chat.
func (g *group) load(records []searchtest.Record) {
	kinds := map[string]room.Kind{"action": room.Action, "join": room.Join, "leave": room.Leave}
	var commands []room.Command
	for i, r := range records {
		commands = append(commands, room.Command{ID: room.ID{Room: r.Room}, User: r.From, Kind: kinds[r.Kind], Content: r.Text})
		if len(commands) == 200 || i == len(records)-1 {
			g.apply(commands...)
			commands = commands[:0]
		}
	}
}

type plaintext struct{}

func (plaintext) Decode(b []byte) (room.Event, error) { return replica.DecodeEvent(b) }
func (plaintext) Text(text string) string             { return text }
func (plaintext) Err() error                          { return nil }

func (g *group) replica() Replica {
	return Replica{
		Read:      func(read func(index.View)) error { return g.index.Read(1, read) },
		Select:    func(s index.Selection) index.Candidates { return g.index.Select(1, s) },
		Decrypter: func(room.ID) Decrypter { return plaintext{} },
		MayLeave:  func(room.ID) bool { return true },
	}
}

func request(query string) *peerop.SearchRequest {
	return &peerop.SearchRequest{App: "demo", Query: query, List: peerop.SearchAllRooms, Before: position{TS: math.MaxInt64}, Limit: admin.MaxSearchHits}
}

// search repeats a request until it has limit hits or all of them.
func (g *group) search(e *Engine, req *peerop.SearchRequest, limit int) (hits []admin.SearchHit) {
	g.t.Helper()
	for {
		req.Limit = min(limit-len(hits), req.Limit)
		result, err := e.Search(g.t.Context(), g.replica(), req)
		check(g.t, err)
		if hits = append(hits, result.Hits...); result.Reached == nil || len(hits) == limit {
			return hits
		}
		if result.Reached.Compare(req.Before) >= 0 {
			g.t.Fatalf("%q does not advance from %v", req.Query, req.Before)
		}
		req.Before = *result.Reached
	}
}

// expect checks the seqs that a query finds.
func (g *group) expect(e *Engine, query, want string) {
	g.t.Helper()
	var seqs []uint64
	for _, hit := range g.search(e, request(query), math.MaxInt) {
		seqs = append(seqs, hit.Seq)
	}
	if got := fmt.Sprint(seqs); got != want {
		g.t.Errorf("%q finds %s, want %s", query, got, want)
	}
}
