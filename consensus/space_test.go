package consensus

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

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

func TestSpaceIsFreedBehindCompactionThatDoesNotFit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		disk := simdisk.New(1)
		s, err := openStore(Config{Dir: "data", FS: disk}.withDefaults(), func(err error) { t.Error(err) })
		check(err)
		defer func() { check(s.close()) }()
		from, to := key(tableData, 1, ""), tableEnd(tableData, 1)
		old := make([]byte, 1<<20)
		_, _ = rand.Read(old)
		check(s.set(key(tableData, 1, "overwritten"), old))
		check(s.compact(t.Context(), from, to))
		check(disk.Inflict(simdisk.Filling{Size: 100 << 20, Free: 400 << 10})) // enough for small tables only
		for value := make([]byte, 300<<10); s.disk.space.failedCompactions.Load() == 0; synctest.Wait() {
			_, _ = rand.Read(value)
			check(s.set(key(tableData, 1, "overwritten"), value))
			check(s.flush())
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := s.compact(ctx, from, to); !errors.Is(err, errCompactionBlocked) {
			t.Errorf("a compaction behind one that does not fit: %v", err)
		}
		check(s.db.DeleteRange(from, to, nil))
		check(s.releaseReplaced())
		eventually(t, "the replaced tables are dropped", func() bool { return s.metrics().Table.Local.LiveSize < uint64(len(old)) })
	})
}
