package oracle

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

// Whatever observers see, also if it is nonsense, is listed as it was added,
// and found by its seq.
func TestSeenIsKept(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for range 300 {
		var h History
		want := map[viewKey][]Seen{}
		next := map[viewKey]uint64{}
		for range 200 {
			k := viewKey{fmt.Sprint(rng.IntN(3)), roomKey{"demo", fmt.Sprint(rng.IntN(2))}}
			if next[k]++; rng.IntN(10) == 0 {
				next[k] = rng.Uint64N(40)
			}
			e := Seen{Observer: k.observer, App: k.app, Room: k.room, Seq: next[k], User: "u", ID: fmt.Sprint(next[k]), Hash: 1, At: rng.Int64N(5)}
			if rng.IntN(10) == 0 {
				e.Hash = rng.Uint64N(3)
			}
			h.Add(e)
			want[k] = append(want[k], e)
		}
		got := map[viewKey][]Seen{}
		for e := range h.Seen() {
			k := viewKey{e.Observer, roomKey{e.App, e.Room}}
			got[k] = append(got[k], e)
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("%v\nbecame\n%v", want, got)
		}
		for k, events := range want {
			index := h.views[k].index()
			for seq := range uint64(60) {
				r, i, ok := find(index, seq)
				if ok != slices.ContainsFunc(events, func(e Seen) bool { return e.Seq == seq }) {
					t.Fatalf("seq %d is found: %v, in %v", seq, ok, events)
				}
				if ok && !slices.Contains(events, h.views[k].event(r, i)) {
					t.Fatalf("seq %d is %v, which is not in %v", seq, h.views[k].event(r, i), events)
				}
			}
		}
	}
}
