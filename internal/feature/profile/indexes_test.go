package profile

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/room"
)

var demoGroup = appGroup{"demo", 1}

// population is one group of users with UUIDs, whose profiles were stored before any index existed.
// Their names combine 400 first names with 8,000 surnames.
type population struct {
	tb      testing.TB
	store   *memoryStore
	indexes *indexes
	names   []string
	reads   int
}

func newPopulation(tb testing.TB, size int) *population {
	p, random := &population{tb: tb, store: &memoryStore{values: map[string][]byte{}}}, rand.New(rand.NewPCG(3, 4))
	word := func(syllables int) (text string) {
		for range syllables {
			text += []string{"b", "d", "l", "m", "r"}[random.IntN(5)] + []string{"a", "é", "i", "o"}[random.IntN(4)]
		}
		return text
	}
	for len(p.names) < size { // in small stores, because inserting into a large one is slow
		part := &memoryStore{values: map[string][]byte{}}
		var commands [][]byte
		for range 100 {
			user, stored := fmt.Sprintf("%08x-0000-4000-8000-%012x", random.Uint32(), random.Uint64()>>16), record{Name: new(word(2) + " " + word(3))}
			commands = append(commands, room.PutRecord("demo", user, room.RecordProfile, profileRecord, stored.encode()).Append(nil))
			p.names = append(p.names, *stored.Name)
		}
		room.NewMachine(room.Config{Group: 1, Encode: replica.EncodeEvent, Decode: replica.DecodeEvent}).Apply(part, 1, commands)
		maps.Copy(p.store.values, part.values)
	}
	p.store.keys = slices.Sorted(maps.Keys(p.store.values))
	p.indexes = newIndexes(new(tasks.Group), func(_ uint32, read func(consensus.Reader)) error { read(p.store); return nil }, p.name)
	return p
}

func (p *population) name(r consensus.Reader, inbox room.ID) (string, error) {
	p.reads++
	e, _ := room.RecordOf(r, replica.DecodeEvent, inbox, room.RecordProfile, profileRecord)
	stored, err := parseRecord(e.Content)
	return stored.name(), err
}

func (p *population) buildIndex() {
	p.indexes.use(p.tb.Context(), demoGroup, func(*index) {})
	p.indexes.tasks.Wait()
	p.reads = 0
}

// search returns the first page for a query.
func (p *population) search(query string) []admin.Profile {
	read := func(r consensus.Reader, user string, wanted func(string) bool) (admin.Profile, bool, error) {
		name, err := p.name(r, inboxOf("demo", user))
		return admin.Profile{User: user, Name: name}, wanted(name), err
	}
	found, err := page([]uint32{1}, peerop.UserScan{Query: query, Limit: 20, Budget: scanBudget}, cursor{}, func(_ uint32, scan peerop.UserScan) (peerop.ScannedUsers, error) {
		x := newScanner("demo", scan, read)
		if x.wantsIndex() {
			p.indexes.use(p.tb.Context(), demoGroup, x.narrow)
		}
		for x.step(p.store) {
		}
		return x.found, nil
	})
	if err != nil {
		p.tb.Fatal(err)
	}
	return found.Users
}

func TestIndexReadsOnlyTheMatches(t *testing.T) {
	indexed, full := newPopulation(t, 1200), newPopulation(t, 1200)
	full.indexes.maxBytes = 10_000
	for _, query := range []string{indexed.names[1199], "d", "BE", "lo ma"} {
		indexed.buildIndex()
		full.buildIndex()
		got, want := indexed.search(query), full.search(query)
		if len(got) == 0 || fmt.Sprint(got) != fmt.Sprint(want) || indexed.reads != len(got) || full.reads <= len(got) {
			t.Errorf("%q: %v in %d reads; beyond the memory limit %v in %d", query, got, indexed.reads, want, full.reads)
		}
	}
	if got := indexed.search("a"); len(got) > 0 {
		t.Errorf("a letter finds UUIDs: %v", got)
	}
}

func TestLargeAppLeavesIndexMemoryToOthers(t *testing.T) {
	p := newPopulation(t, 100)
	xs := p.indexes
	for group, bytes := range []int{maxIndexBytes / 4, maxIndexBytes * 3 / 4} {
		l := newLiveIndex(appGroup{"large", uint32(group)})
		l.index, l.bytes, xs.all[l.appGroup] = newIndex(), bytes, l
		close(l.built)
	}
	p.buildIndex()
	for key, want := range map[appGroup]bool{demoGroup: true, {"large", 0}: true, {"large", 1}: false} {
		xs.use(t.Context(), key, func(x *index) {
			if (x != nil) != want {
				t.Errorf("%v has an index: %v, want %v", key, x != nil, want)
			}
		})
	}
}

func TestIndexFreesItsMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPopulation(t, 100)
		p.buildIndex()
		for _, user := range usersAfter(p.store, "demo", "", "", 100) {
			p.indexes.noteChange(demoGroup, user)
		}
		p.store = &memoryStore{}
		p.indexes.sweep()
		if x := p.indexes.all[demoGroup].index; len(x.postings) != 0 || x.bytes != 0 {
			t.Errorf("erased users leave %d keys and %d bytes", len(x.postings), x.bytes)
		}
		time.Sleep(indexLife + time.Second)
		if p.indexes.sweep(); len(p.indexes.all) != 0 {
			t.Error("an unused index stays")
		}
	})
}

// BenchmarkNameSearch reports how many times longer a search takes among 200,000 users than among
// 20,000. It has no disk and no network, whose constant cost would flatter the ratio.
func BenchmarkNameSearch(b *testing.B) {
	small, large := newPopulation(b, 20_000), newPopulation(b, 200_000)
	small.buildIndex()
	start := time.Now()
	large.buildIndex()
	build := time.Since(start)
	for kind, query := range map[string]func(name string) string{
		"letter":    func(name string) string { return name[:1] },
		"firstName": func(name string) string { return string([]rune(name)[:4]) },
		"fullName":  func(name string) string { return name },
		"nobody":    func(name string) string { return name + "x" },
	} {
		b.Run(kind, func(b *testing.B) {
			var took [2]time.Duration
			for n := 0; b.Loop(); n++ {
				for i, p := range []*population{small, large} {
					start := time.Now()
					if text := query(p.names[n%len(small.names)]); (len(p.search(text)) == 0) != (kind == "nobody") {
						b.Fatalf("wrong result for %q", text)
					}
					took[i] += time.Since(start)
				}
			}
			b.ReportMetric(float64(took[1])/float64(took[0]), "ratio")
			b.ReportMetric(build.Seconds(), "build-s")
			b.ReportMetric(float64(large.indexes.all[demoGroup].bytes>>20), "index-MiB")
		})
	}
}

// Looking inside UUIDs walks the whole index, and one message search has many names.
func TestNamesDoNotMatchUUIDs(t *testing.T) {
	x := newIndex()
	x.put("ffefc69e-1111-4222-8333-444455556666", "Odo")
	for name, want := range map[string]int{"od*": 1, "ffefc69e*": 0, "*": 0} {
		if got := x.find(newNameMatcher(name), "", "", MaxNamesakes); len(got) != want {
			t.Errorf("the name %q finds %q, want %d users", name, got, want)
		}
	}
	if got := x.find(newMatcher("ffefc69e"), "", "", 1); len(got) != 1 {
		t.Error("a user search does not find a part of a UUID")
	}
}
