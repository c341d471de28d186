package profile

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func TestMatching(t *testing.T) {
	for _, c := range []struct {
		query, user, name string
		want              bool
	}{
		{"smi an", "u1", "Ann Smith", true},
		{"nn", "u1", "Ann Smith", false},
		{"ann x", "u1", "Ann Smith", false},
		{"na", "u1", "Anna Nadal", true},
		{"JOSE", "u1", "José", true},
		{"ａｎｎ", "u1", "Ann", true},
		{"luc", "u1", "Jean-Luc", true},
		{"O’Dwyer", "u1", "Nora O'Dwyer", true},
		{"D'Arcy", "u1", "Remi D’Arcy", true},
		{"d´arcy", "u1", "Remi DʼArcy", true},
		{"odwyer", "u1", "Nora Smith-O'Dwyer", true},
		{"dwyer", "u1", "Nora O'Dwyer", true},
		{"Lind, Pia", "u1", "Pia Lind", true},
		{"Lind,Pia", "u1", "Pia Lindt", true},
		{"Lind, Eva", "u1", "Pia Lind", false},
		{"jean-luc", "u1", "Jean Luc", true},
		{"jeanluc", "u1", "Jean‑Luc", true},
		{"J.R. Ewing", "u1", "John Ross Ewing", true},
		{"anna", "u1", "Ann Adams", false},
		{"森花子", "u1", "森 花子", true},
		{"花子森", "u1", "森　花子", true},
		{"ジョンスミス", "u1", "ジョン・スミス", true},
		{",", "u1", "Pia Lind", false},
		{"8f3a", "u_8f3a2c91", "", true},
		{"ada", "ada41c07-52aa-4f0e-8d3c-5b6a7e8f9a01", "Bo", false},
		{"5B6A7E8F", "ada41c07-52aa-4f0e-8d3c-5b6a7e8f9a01", "Bo", true},
		{"42", "user42", "", true},
		{"2", "user42", "", false},
		{"example", "ann@example.org", "", true},
		{"小明", "u1", "王小明", true},
		{"tom", "u1", "王Tom", true},
		{"タロウ", "u1", "ヤマダタロウ", true},
		{"민수", "u1", "김민수", true},
		{"ชาย", "u1", "สมชาย", true},
		{"احمد", "u1", "أَحمد علي", true},
	} {
		if got := newMatcher(c.query).matches(c.user, c.name); got != c.want {
			t.Errorf("%q in %q %q: got %v", c.query, c.user, c.name, got)
		}
		x := newIndex()
		x.put(c.user, c.name)
		if found := x.find(newMatcher(c.query), "", "", 1); (len(found) == 1) != c.want {
			t.Errorf("%q in an index of %q %q: got %q", c.query, c.user, c.name, found)
		}
	}
}

// memoryStore is a room.Store.
type memoryStore struct {
	keys   []string // sorted
	values map[string][]byte
}

func (m *memoryStore) Get(key []byte) ([]byte, bool) { v, ok := m.values[string(key)]; return v, ok }

func (m *memoryStore) Set(key, value []byte) {
	if i, ok := slices.BinarySearch(m.keys, string(key)); !ok {
		m.keys = slices.Insert(m.keys, i, string(key))
	}
	m.values[string(key)] = slices.Clone(value)
}

func (m *memoryStore) Delete(key []byte) {
	m.keys = slices.DeleteFunc(m.keys, func(k string) bool { return k == string(key) })
	delete(m.values, string(key))
}

func (m *memoryStore) Scan(from, to []byte, fn func(key, value []byte) bool) {
	for i, _ := slices.BinarySearch(m.keys, string(from)); i < len(m.keys) && m.keys[i] < string(to) && fn([]byte(m.keys[i]), m.values[m.keys[i]]); i++ {
	}
}

func (m *memoryStore) Last(from, to []byte) (last []byte, ok bool) {
	m.Scan(from, to, func(key, _ []byte) bool { last, ok = key, true; return true })
	return last, ok
}

// fakeGroups has the inboxes of users in three groups.
type fakeGroups struct {
	names   map[string]string
	stores  map[uint32]*memoryStore
	indexed bool
	down    uint32
	older   uint32 // its node ignores UserScan.ThenOthers
	reads   atomic.Int64
	// secondCalls counts the calls for the start of a list's second part, except at the older node.
	secondCalls atomic.Int64
}

func newFakeGroups(t *testing.T, random *rand.Rand) *fakeGroups {
	g := &fakeGroups{names: map[string]string{}, stores: map[uint32]*memoryStore{}}
	machines := map[uint32]*room.Machine{}
	for group := uint32(1); group <= 3; group++ {
		g.stores[group] = &memoryStore{values: map[string][]byte{}}
		machines[group] = room.NewMachine(room.Config{Group: group, Encode: replica.EncodeEvent, Decode: replica.DecodeEvent})
	}
	add := func(app, user string) {
		group := uint32(1 + random.IntN(3))
		machines[group].Apply(g.stores[group], 1, [][]byte{room.PutRecord(app, user, room.RecordProfile, profileRecord, "{}").Append(nil)})
		if _, ok := room.Load(g.stores[group], inboxOf(app, user)); !ok {
			t.Fatalf("%s has no inbox", user)
		}
	}
	words := []string{"an", "ann", "anna", "bob", "小明", "王小明", "zoe"}
	for len(g.names) < 150 {
		user := words[random.IntN(len(words))] + strings.TrimPrefix(fmt.Sprint(random.IntN(30)), "0")
		if _, ok := g.names[user]; !ok {
			g.names[user] = words[random.IntN(len(words))] + " " + words[random.IntN(len(words))]
			add("demo", user)
		}
	}
	add("demo", "starling/anna")
	add("demo", "guest-"+strings.Repeat("an", 13))
	add("demo2", "anna-of-another-app")
	return g
}

func (g *fakeGroups) ask(group uint32, scan peerop.UserScan) (peerop.ScannedUsers, error) {
	if group == g.down {
		return peerop.ScannedUsers{}, errors.New("down")
	}
	if group == g.older {
		return g.scan(group, scan), nil
	}
	if !scan.ByPrefix && scan.After == "" {
		g.secondCalls.Add(1)
	}
	return scanParts(scan, func(scan peerop.UserScan) (peerop.ScannedUsers, error) { return g.scan(group, scan), nil })
}

func (g *fakeGroups) scan(group uint32, scan peerop.UserScan) peerop.ScannedUsers {
	x := newScanner("demo", scan, func(_ consensus.Reader, user string, wanted func(string) bool) (admin.Profile, bool, error) {
		g.reads.Add(1)
		// Some profiles are so large that a response holds only a few.
		return admin.Profile{User: user, Name: strings.Repeat("x", 4000*strings.Count(user, "1"))}, wanted(g.names[user]), nil
	})
	if g.indexed && x.wantsIndex() {
		index := newIndex()
		for _, user := range slices.Backward(usersAfter(g.stores[group], "demo", "", "", 1000)) {
			index.put(user, "nobody now")
			index.put(user, g.names[user])
		}
		x.narrow(index)
	}
	for x.step(g.stores[group]) {
	}
	return x.found
}

// model is the whole list for a query.
func (g *fakeGroups) model(query string) []string {
	var first, others []string
	for _, user := range slices.Sorted(maps.Keys(g.names)) {
		if g.down != 0 {
			if _, lost := room.Load(g.stores[g.down], inboxOf("demo", user)); lost {
				continue
			}
		}
		if strings.HasPrefix(user, query) {
			first = append(first, user)
		} else if newMatcher(query).matches(user, g.names[user]) {
			others = append(others, user)
		}
	}
	return append(first, others...)
}

// For any limit and budget, the pages add up to the model's list, and no page exceeds its budget.
func TestPagesEqualTheModel(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	g := newFakeGroups(t, random)
	queries := []string{"", "an", "ann", "anna", "ann1", "AN", "bob zo", "小", "明", "nobody", "starling", "guest"}
	for i := range 6 * len(queries) {
		scan := peerop.UserScan{Query: queries[i%len(queries)], Limit: 1 + random.IntN(1+i*2), Budget: 1 + random.IntN(70)}
		g.indexed = i/len(queries)%2 == 1
		g.down = uint32(random.IntN(2) * 2)
		g.older = uint32(i % 4)
		var got []string
		for text, pages := "", 0; pages == 0 || text != ""; pages++ {
			at, err := parseCursor(text)
			if err != nil || pages > 500 {
				t.Fatalf("%+v: page %d: %v", scan, pages, err)
			}
			g.reads.Store(0)
			p, err := page([]uint32{1, 2, 3}, scan, at, g.ask)
			if reads := int(g.reads.Load()); err != nil || len(p.Users) > scan.Limit || reads > 2*3*scan.Budget || p.Incomplete != (g.down != 0) {
				t.Fatalf("%+v: %d users after %d reads, incomplete %v, %v", scan, len(p.Users), reads, p.Incomplete, err)
			}
			for _, u := range p.Users {
				got = append(got, u.User)
			}
			text = p.Cursor
		}
		if want := g.model(scan.Query); !slices.Equal(got, want) {
			t.Fatalf("%+v:\n got %q\nwant %q", scan, got, want)
		}
	}
}

func TestBothPartsOfAListTakeOneCall(t *testing.T) {
	g := newFakeGroups(t, rand.New(rand.NewPCG(1, 2)))
	p, err := page([]uint32{1, 2, 3}, peerop.UserScan{Query: "zoe", Limit: 200, Budget: 200}, cursor{}, g.ask)
	hasOthers := slices.ContainsFunc(p.Users, func(p admin.Profile) bool { return !strings.HasPrefix(p.User, "zoe") })
	if calls := g.secondCalls.Load(); err != nil || !hasOthers || calls > 0 {
		t.Errorf("%d second calls; the second part is on the page: %v; %v", calls, hasOthers, err)
	}
}

func TestListFailsWithoutAnyGroup(t *testing.T) {
	down := func(uint32, peerop.UserScan) (peerop.ScannedUsers, error) {
		return peerop.ScannedUsers{}, errors.New("down")
	}
	if _, err := page([]uint32{1, 2}, peerop.UserScan{Limit: 1}, cursor{}, down); wire.Code(err) != wire.CodeUnavailable {
		t.Errorf("got %v", err)
	}
}
