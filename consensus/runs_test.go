package consensus

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// Runs agree with a map, and so does an earlier state of them after later writes.
func TestRunsAgreeWithAMap(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	key := func() string { return fmt.Sprint(rng.IntN(600)) }
	check := func(rs runs, model map[string]string) {
		from, to := key(), key()
		var want []string
		for _, k := range slices.Sorted(maps.Keys(model)) {
			if from <= k && k < to {
				want = append(want, k+"="+model[k])
			}
		}
		for _, direction := range []int{ascending, descending} {
			var got []string
			for r := range rs.between([]byte(from), []byte(to)).walk(direction) {
				got = append(got, string(r.key())+"="+string(r.value()))
			}
			if !slices.Equal(got, want) {
				t.Fatalf("from %s to %s, direction %d: %q, want %q", from, to, direction, got, want)
			}
			slices.Reverse(want)
		}
		if r, _ := rs.get([]byte(from)); string(r.value()) != model[from] {
			t.Fatalf("%s is %q, want %q", from, r.value(), model[from])
		}
	}
	b, model := new(buffer), map[string]string{}
	for round := range 400 {
		before, modelBefore := b.indexed(), maps.Clone(model)
		for i := range rng.IntN(1 << rng.IntN(8)) {
			k := key()
			model[k] = fmt.Sprint(round, "/", i)
			b.put([]byte(k), []byte(model[k]), false)
		}
		check(b.indexed(), model)
		check(before, modelBefore)
		if len(b.runs) > 7 {
			t.Fatalf("%d runs for %d keys", len(b.runs), len(model))
		}
	}
}
