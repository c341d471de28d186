package simdisk

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// observeRandomUse applies random operations to a file, and returns what they observed.
func observeRandomUse(t *testing.T, seed uint64, name string) (seen []string) {
	d, random := New(seed), rand.New(rand.NewPCG(seed, 0))
	f := newFile(t, d, name)
	put(t, f, "longer than all truncations")
	for i := range 40 {
		switch n := random.IntN(24); {
		case n < 9:
			put(t, f, fmt.Sprint(i, " "))
		case n < 16:
			ok(t, f.Sync())
		case n < 19:
			seen = append(seen, content(t, d.PowerLoss(0), name), content(t, d.Copy(), name))
		case n == 19:
			seen = append(seen, content(t, d, name))
		case n == 20:
			info, err := d.Stat(name)
			ok(t, err)
			seen = append(seen, fmt.Sprint(info.Size()))
		case n == 21:
			_, err := f.WriteAt([]byte{byte(i)}, 0)
			ok(t, err)
		case n == 22:
			ok(t, d.Inflict(Truncate{By: 1}))
		default:
			ok(t, f.Close())
			var err error
			f, err = d.ReuseForWrite(name, name, category)
			ok(t, err)
		}
	}
	return seen
}

// Postponed syncs cannot be observed: a log behaves like any other file.
func TestWALBehavesLikeOtherFiles(t *testing.T) {
	for seed := range uint64(200) {
		got, want := observeRandomUse(t, seed, "a.log"), observeRandomUse(t, seed, "a.sst")
		if !slices.Equal(got, want) {
			t.Fatalf("seed %d:\n got %q\nwant %q", seed, got, want)
		}
	}
}
