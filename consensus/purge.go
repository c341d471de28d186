package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/starling-im/starling/wire"
)

// Scrub purges deleted data from this node's disk: keys that the group's Machine has deleted,
// deleted node-local records, and the remains of the group if it was dropped. Until then, such data
// can survive in the Raft log, in uncompacted tables and in write-ahead log files.
//
// Scrub rewrites all of the group's data, so use it only when erasure is required. It waits for
// earlier calls of Hold to return, and for replicas that still need the log: while they make progress,
// and otherwise for a minute. The error is a *wire.Error with the code unavailable.
func (h *Host) Scrub(ctx context.Context, id uint32) error {
	return h.ScrubWith(ctx, id, func(rewrite func() error) error { return rewrite() })
}

// ScrubWith is like Scrub. After the waits, it calls around, which must call rewrite and return its error.
// It may do so again. A caller can thus pause its own writes for only the time of the rewrite.
func (h *Host) ScrubWith(ctx context.Context, id uint32, around func(rewrite func() error) error) error {
	err := h.s.err()
	if g := h.group(id); g != nil && err == nil {
		err = g.truncateApplied(ctx)
	}
	for again := err == nil; again; again = errors.Is(err, errNewReader) {
		if err = h.s.awaitReaders(ctx); err == nil {
			err = around(func() error { return h.s.purge(ctx, groupRange{id, id}) })
		}
	}
	if err != nil {
		return wire.Errorf(wire.CodeUnavailable, "cannot purge removed data of group %d from the disk: %v", id, err)
	}
	return nil
}

// awaitReaders waits until no reader can see what has been deleted so far. Later readers do not delay it.
func (s *store) awaitReaders(ctx context.Context) error {
	var written pebble.SeqNum
	err := s.try(func() error {
		b := s.db.NewBatch()
		_ = b.Delete([]byte{tableNote}, nil) // no record has this key
		if err := b.Commit(pebble.NoSync); err != nil {
			return err
		}
		written = b.SeqNum()
		return b.Close()
	})
	if err != nil {
		return err
	}
	return pollUntil(ctx, func() (bool, error) {
		open := s.metrics().Snapshots
		return open.Count == 0 || open.EarliestSeqNum > written, s.err()
	})
}

// newReaderTimeout limits the wait for a reader that has begun just before a rewrite, while the caller pauses.
const newReaderTimeout = time.Minute

var errNewReader = errors.New("a long read has begun")

// purgePollInterval is the polling interval of pollUntil.
const purgePollInterval = 50 * time.Millisecond

// pollUntil calls done until it returns true or an error, or ctx ends.
func pollUntil(ctx context.Context, done func() (bool, error)) error {
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		select {
		case <-time.After(purgePollInterval):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// groupRange includes both of its ends.
type groupRange struct{ first, last uint32 }

// purge rewrites the tables that hold the groups' logs, data and derived data, and the node-local records.
func (s *store) purge(ctx context.Context, groups ...groupRange) error {
	briefly, cancel := context.WithTimeoutCause(ctx, newReaderTimeout, errNewReader)
	defer cancel()
	if err := s.awaitReaders(briefly); err != nil {
		return cmp.Or(context.Cause(briefly), err)
	}
	if !s.disk.space.fits(0) { // each attempt would add tables that cannot be compacted
		return errNoSpace
	}
	var spans [][2][]byte
	for _, table := range []byte{tableLog, tableData, tableDerived} {
		for _, r := range groups {
			spans = append(spans, [2][]byte{key(table, r.first, ""), tableEnd(table, r.last)})
		}
	}
	spans = append(spans, [2][]byte{{tableNote}, {tableNote + 1}})
	before, err := s.flushAndWipeWAL(ctx, spans)
	if err != nil {
		return err
	}
	for _, span := range spans {
		if err := s.compact(ctx, span[0], span[1]); err != nil {
			return err
		}
	}
	return s.awaitTableDeletion(ctx, before)
}

// coverSpans writes a tombstone for an unused key at each end of the spans. Pebble rewrites
// bottom-level tables only if a higher table overlaps them.
func (s *store) coverSpans(spans [][2][]byte) error {
	b := s.db.NewBatch()
	for _, span := range spans {
		last := slices.Clone(span[1])
		for i := len(last) - 1; ; i-- {
			if last[i]--; last[i] != 0xff { // else it borrows
				break
			}
		}
		_ = b.Delete(span[0], nil)
		_ = b.Delete(append(last, strings.Repeat("\xff", 64)...), nil)
	}
	return s.commit(b, s.write)
}

// flushAndWipeWAL flushes the store and overwrites its earlier WAL files. It returns the files that
// existed before the last flush. Both flushes cover the spans: a table that overlaps no other would
// be moved to the bottom level unchanged, with the keys of its tombstones.
func (s *store) flushAndWipeWAL(ctx context.Context, spans [][2][]byte) (before []string, err error) {
	for range 2 { // the WAL that the first flush starts may be a recycled file
		if err := s.coverSpans(spans); err != nil {
			return nil, err
		}
		if before, err = s.disk.List(s.dir); err != nil {
			return nil, err
		}
		var flushed <-chan struct{} // the flush starts a new WAL; closed when the earlier ones are obsolete
		if err := s.try(func() (err error) { flushed, err = s.db.AsyncFlush(); return err }); err != nil {
			return nil, err
		}
		select {
		case <-flushed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		for _, name := range before {
			if strings.HasSuffix(name, ".log") {
				if err := s.disk.wipe(s.disk.PathJoin(s.dir, name)); err != nil {
					return nil, fmt.Errorf("%s: %w", name, err)
				}
			}
		}
	}
	return before, nil
}

// awaitTableDeletion waits until the obsolete tables among files are durably deleted. Pebble
// deletes them in the background, without a sync.
func (s *store) awaitTableDeletion(ctx context.Context, files []string) error {
	err := pollUntil(ctx, func() (bool, error) {
		live := map[string]bool{}
		levels, err := s.db.SSTables()
		for _, tables := range levels {
			for _, t := range tables {
				live[t.FileNum.String()+".sst"] = true
			}
		}
		now, err2 := s.disk.List(s.dir)
		dead := func(f string) bool { return strings.HasSuffix(f, ".sst") && !live[f] && slices.Contains(files, f) }
		return !slices.ContainsFunc(now, dead), errors.Join(err, err2)
	})
	if err != nil {
		return err
	}
	return s.try(func() error {
		// Snapshot files are deleted without a sync too.
		return errors.Join(syncDir(&s.disk, s.dir), syncDir(s.disk.FS, s.snapshotDir))
	})
}
