package channels

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/peerop"
)

func TestIndexAgreesWithAScan(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	text := func() (s string) {
		for range random.IntN(6) {
			s += []string{"a", "B", "-", " ", "é", "设"}[random.IntN(6)]
		}
		return s
	}
	x, all := newNameIndex(nil), []*position{}
	for range 2000 {
		id := "a" + text()
		x.remove(id)
		all = slices.DeleteFunc(all, func(p *position) bool { return p.room == id })
		if random.IntN(3) > 0 {
			all = append(all, new(positionOf(id, text())))
			x.add(all[len(all)-1])
		}
		slices.SortFunc(all, (*position).compare)
		f, after := newFilter(text(), random.IntN(3) == 0), positionOf("", text())
		want := slices.DeleteFunc(slices.Clone(all), func(p *position) bool { return !f.matches(p) || p.compare(&after) <= 0 })
		if got := slices.Collect(x.find(f, after)); !slices.Equal(got, want) {
			t.Fatalf("%+v after %q: got %d channels, want %d", f, after, len(got), len(want))
		}
	}
	for _, p := range all {
		x.remove(p.room)
	}
	if len(x.byGram) > 0 {
		t.Errorf("%d grams outlast their channels", len(x.byGram))
	}
}

func TestRareNamesNeedNoScan(t *testing.T) {
	all := []*position{new(positionOf("general", ""))}
	for i := range 10_000 {
		all = append(all, new(positionOf(fmt.Sprint("team-", i), "")))
	}
	x := newNameIndex(all)
	for _, f := range []filter{newFilter("g", false), newFilter("#ENER", false), newFilter("team zebra", false), newFilter("team-7", true)} {
		if n := len(x.candidates(f)); n > 1 {
			t.Errorf("%+v examines %d names", f, n)
		}
	}
}

func TestMergeStopsWhereAGroupHasMore(t *testing.T) {
	got := merge([]peerop.FoundChannels{
		{Channels: []admin.Channel{{Room: "a"}, {Room: "b"}, {Room: "z"}}},
		{Channels: []admin.Channel{{Room: "b"}}, More: true},
	}, 10)
	if len(got.Channels) != 2 || got.Cursor != new(positionOf("b", "")).cursor() {
		t.Errorf("got %+v, want a, b and a cursor", got)
	}
}
