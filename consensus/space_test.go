package consensus

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"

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

func TestDeletionsOnShortDiskAreCompactedInPieces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		disk := simdisk.New(1)
		check(disk.Inflict(simdisk.Filling{Size: 100 << 20, Free: 90 << 20}))
		h, err := newCluster(t, func(cfg *Config) { cfg.FS, cfg.BufferBytes = disk, ingestShare<<10 }, "a").open("a")
		check(err)
		defer h.Close()
		const records = 400
		s, from, to := h.s, key(tableData, 1, ""), tableEnd(tableData, 1)
		for i, value := 0, make([]byte, 30_000); i < records; i++ {
			_, _ = rand.Read(value)
			check(s.set(key(tableData, 1, fmt.Sprintf("%03d", i)), value))
		}
		check(s.compact(t.Context(), from, to))
		synctest.Wait()
		before := s.metrics().Table.Local.LiveSize
		var largest uint64 // the output of one compaction
		s.opts.EventListener.CompactionEnd = func(info pebble.CompactionInfo) {
			var size uint64
			for _, table := range info.Output.Tables {
				size += table.Size
			}
			largest = max(largest, size)
		}

		const free = 3 << 20 // half of what the remaining records need
		check(disk.Inflict(simdisk.Filling{Size: 100 << 20, Free: free}))
		f, _ := openFSM(s, &logStore{s: s, group: 1})
		f.snaps = &snapshotStore{h: h}
		check(f.write(&f.pos, func(tx *tx) {
			for i := 0; i < records; i += 2 {
				tx.Delete(fmt.Appendf(nil, "%03d", i))
			}
		}))
		check(f.flush())
		check(h.Reclaim(t.Context()))
		if synctest.Wait(); largest == 0 || largest > free {
			t.Errorf("the largest compaction wrote %d bytes, and %d are free", largest, free)
		}
		if size := s.metrics().Table.Local.LiveSize; size > before*6/10 {
			t.Errorf("the tables have %d of %d bytes after the deletion of every second record", size, before)
		}
	})
}
