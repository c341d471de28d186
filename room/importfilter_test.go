package room

import (
	"fmt"
	"testing"
)

func TestImportFilter(t *testing.T) {
	const keys = 30_000
	f, missed := new(importFilter), 0
	for i := range keys {
		key := fmt.Append(nil, "key", i)
		if !f.lacks(key) {
			missed++
		}
		f.add(key)
	}
	for i := range keys {
		if key := fmt.Append(nil, "key", i); f.lacks(key) {
			t.Fatalf("the filter lacks %s", key)
		}
	}
	if missed > keys/100 {
		t.Errorf("%d of %d new keys need a lookup", missed, keys)
	}
	f.parts, f.free = make([][]uint64, maxFilterParts), 0
	if f.add([]byte("one too many")); f.lacks([]byte("key0")) || (*importFilter)(nil).lacks(nil) {
		t.Error("a full or nil filter rules out a key")
	}
}
