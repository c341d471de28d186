package consensus

import (
	"crypto/rand"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/starling-im/starling/internal/testkit/simdisk"
)

func TestCompactionWaitsForSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		disk := simdisk.New(1)
		check(disk.Inflict(simdisk.Filling{Size: 100 << 20, Free: 100 << 10}))
		s, err := openStore(Config{Dir: "data", FS: disk}.withDefaults(), func(err error) { t.Error(err) })
		check(err)
		defer func() { check(s.close()) }()
		for _, size := range []int{30_000, 10} {
			value := make([]byte, size)
			for i := range 100 {
				_, _ = rand.Read(value)
				check(s.set(key(tableData, 1, fmt.Sprint(i)), value))
			}
			check(s.flush())
		}
		from, to := key(tableData, 1, ""), tableEnd(tableData, 1)
		if err := s.compact(t.Context(), from, to); !errors.Is(err, errNoSpace) {
			t.Errorf("a compaction without space: %v", err)
		}
		check(disk.Inflict(simdisk.Filling{Size: 100 << 20, Free: 1 << 20}))
		if keys, err := s.splitSpan(from, to); len(keys) < 2 {
			t.Errorf("the span is split at %d keys, %v", len(keys), err)
		}
		check(s.compact(t.Context(), from, to))
		if size := s.db.Metrics().Table.Local.LiveSize; size > 200_000 {
			t.Errorf("the tables still have %d bytes", size)
		}
	})
}
