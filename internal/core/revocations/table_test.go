package revocations

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/internal/testkit/testseed"
	"github.com/starling-im/starling/wire"
)

// disk is the part of a host that a table uses.
type disk struct {
	replica.Host
	notes map[string][]byte
}

func (d disk) Keep(notes ...consensus.Note) error {
	for _, n := range notes {
		if d.notes[string(n.Key)] = n.Value; n.Value == nil {
			delete(d.notes, string(n.Key))
		}
	}
	return nil
}

func (d disk) Notes(prefix []byte, visit func(consensus.Note) error) error {
	for _, key := range slices.Sorted(maps.Keys(d.notes)) {
		if !strings.HasPrefix(key, string(prefix)) {
			continue
		}
		if err := visit(consensus.Note{Key: []byte(key), Value: d.notes[key]}); err != nil {
			return err
		}
	}
	return nil
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func emptyTable() *table {
	t := must(loadTable(disk{notes: map[string][]byte{}}, "demo", time.Time{}))
	_ = t.markComplete()
	return t
}

// copyPages does what Mirror.fetch does, and returns the number of entries sent.
func copyPages(t *testing.T, from, to *table) (sent int) {
	for more := true; more; {
		var entries []entry.Entry
		var upto position
		if entries, upto, more = from.page(to.at()); len(entries) > maxPageEntries {
			t.Fatalf("a page has %d entries", len(entries))
		}
		_ = to.restart(upto.Epoch)
		must(to.merge(entries, &upto))
		sent += len(entries)
	}
	return sent
}

// A node reads a log that loses its end now and then. A site follows it, and a sibling the site.
func TestTablesConverge(t *testing.T) {
	random := testseed.Rand(t)
	tables, want := []*table{emptyTable(), emptyTable(), emptyTable()}, map[entry.Key]entry.Entry{}
	var log [][]entry.Entry
	for step, epoch := 0, uint64(1); step < 60; step++ {
		var batch []entry.Entry
		for range random.IntN(entry.MaxBatch) {
			kind := []entry.Kind{entry.Revocation, entry.Suspension}[random.IntN(2)]
			e := entry.Entry{Key: entry.Key{Kind: kind, ID: entry.UserID(fmt.Sprint(random.IntN(1500)))}, At: 1 + random.Int64N(50)}
			e.Until = e.At * random.Int64N(2)
			batch, want[e.Key] = append(batch, e), e.Merge(want[e.Key])
		}
		log = append(log, batch)
		read := func() {
			_ = tables[0].restart(epoch)
			for seq := tables[0].at().Seq; seq < uint64(len(log)); seq++ {
				must(tables[0].merge(log[seq], &position{epoch, seq + 1}))
			}
		}
		if read(); random.IntN(8) == 0 {
			log, epoch = log[:random.IntN(len(log))], epoch+1
			read()
			log = slices.AppendSeq(log, slices.Chunk(tables[0].unloggedEntries(), entry.MaxBatch))
			read()
		}
		i := random.IntN(len(tables))
		tables[i] = must(loadTable(tables[i].host, "demo", time.Time{}))
		if i > 0 {
			copyPages(t, tables[i-1], tables[i])
		}
	}
	for i, got := range tables {
		if i > 0 {
			if copyPages(t, tables[i-1], got); copyPages(t, tables[i-1], got) != 0 {
				t.Errorf("table %d gets entries again", i)
			}
		}
		for key, e := range want {
			if got.entry(key) != e || got.countUnlogged() > 0 {
				t.Fatalf("table %d has %v, want %v; the log lacks %d", i, got.entry(key), e, got.countUnlogged())
			}
		}
	}
}

func TestFullTableRefusesOnlyNewKeys(t *testing.T) {
	table := emptyTable()
	of := func(kind entry.Kind, user string, at int64) []entry.Entry {
		return []entry.Entry{{Key: entry.Key{Kind: kind, ID: entry.UserID(user)}, At: at}}
	}
	must(table.merge(of(entry.Revocation, "ana", 1), nil))
	table.counts[entry.Revocation] = MaxEntries
	must(table.lacking(slices.Concat(of(entry.Revocation, "ana", 2), of(entry.Suspension, "bo", 1))))
	if _, err := table.lacking(of(entry.Revocation, "bo", 1)); wire.Code(err) != wire.CodeTooMany {
		t.Errorf("got %v", err)
	}
}
