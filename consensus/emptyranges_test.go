package consensus

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
)

func numberedKey(n int) []byte { return fmt.Appendf(nil, "x%07d", n) }

func firstKeys(r Reader, limit int) (keys [][]byte) {
	r.Scan([]byte("x"), []byte("y"), func(key, _ []byte) bool {
		keys = append(keys, bytes.Clone(key))
		return len(keys) < limit
	})
	return keys
}

func TestScansSkipWhatEarlierBatchesDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader := startNearbyVoters(t)
		defer c.stopAll()
		const batches = 50
		f, random := c.host(leader).group(1).fsm, rand.New(rand.NewPCG(1, 2))
		write := func(apply func(*tx)) {
			pos := f.position()
			if err := f.write(&pos, apply); err != nil {
				t.Fatal(err)
			}
		}
		write(func(w *tx) {
			for n := range batches * longScanKeys {
				w.Set(numberedKey(n), []byte("value"))
			}
		})
		for batch := range batches + 5 {
			if random.IntN(3) == 0 {
				if err := f.flush(); err != nil {
					t.Fatal(err)
				}
			}
			write(func(w *tx) {
				if batch%10 == 3 { // a deleted key returns
					w.Set(numberedKey(random.IntN(longScanKeys)), []byte("value"))
				}
				keys := firstKeys(w, longScanKeys)
				if !slices.EqualFunc(keys, firstKeys(w.view, longScanKeys), bytes.Equal) {
					t.Errorf("batch %d differs from a plain scan", batch)
				}
				skipped := func(r emptyRange) bool { return bytes.Equal(r.to, keys[0]) }
				if batch%10 == 9 && !slices.ContainsFunc(f.empty.ranges, skipped) {
					t.Errorf("batch %d did not start at its first key", batch)
				}
				for _, key := range keys {
					w.Delete(key)
				}
			})
		}
	})
}
