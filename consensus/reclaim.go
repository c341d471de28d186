package consensus

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/starling-im/starling/internal/core/space/budget"
)

// Reclaim frees the disk space of deleted and overwritten data. Unlike Scrub, it keeps the Raft logs, so
// that no follower comes to need a snapshot. It must return before Close is called.
func (h *Host) Reclaim(ctx context.Context) error {
	if err := h.down(); err != nil {
		return err
	}
	if h.s.metrics().Levels[0].Sublevels > maxSublevels/2 { // more flushes would stop all writes
		return errNoSpace
	}
	for _, g := range h.all() {
		_ = g.fsm.flush() // the replica has stopped, or the next call fails too
	}
	if err := h.s.flush(); err != nil {
		return err
	}
	return h.s.compact(ctx, []byte{0}, []byte{0xff})
}

// StoredBytes returns the size of the store's tables and of the writes that are not in a table yet.
func (h *Host) StoredBytes() uint64 {
	if h.down() != nil {
		return 0
	}
	m := h.s.metrics()
	return m.Table.Local.LiveSize + m.WAL.Size
}

// compact compacts a span. A compaction frees its input only at its end, so a span that is large for the
// free space is done in pieces. One that does not fit is skipped, because the others may free space.
func (s *store) compact(ctx context.Context, from, to []byte) error {
	ends, err := s.splitSpan(from, to)
	if err != nil {
		return err
	}
	var skipped error
	for _, end := range append(ends, to) {
		if err := s.compactPiece(ctx, from, end); errors.Is(err, errNoSpace) {
			skipped = errNoSpace
		} else if err != nil {
			return err
		}
		from = end
	}
	return skipped
}

// maxRefusalsPerPiece is how many compactions may fail for lack of space while a piece waits for its turn.
const maxRefusalsPerPiece = 2

var errCompactionBlocked = errors.New("too little disk space is free for a compaction that must come first")

// compactPiece gives up behind an automatic compaction that does not fit, because Pebble retries that
// forever before it starts a requested one.
func (s *store) compactPiece(ctx context.Context, from, to []byte) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limit := s.disk.space.failedCompactions.Load() + maxRefusalsPerPiece
	go func() {
		_ = pollUntil(ctx, func() (bool, error) { return s.disk.space.failedCompactions.Load() > limit, nil })
		cancel(errCompactionBlocked)
	}()
	err := s.db.Compact(ctx, from, to, false)
	if errors.Is(err, context.Canceled) {
		return context.Cause(ctx)
	}
	return err
}

// releaseReplaced frees the data that a snapshot has replaced, if space is short. Compactions
// see its deletion only after a flush, and until then they copy that data, which may not fit.
func (s *store) releaseReplaced() error {
	if !s.shortOfSpace() {
		return nil
	}
	return s.flush()
}

func (s *store) shortOfSpace() bool {
	return measureDisk(s.disk.FS, s.dir).Level(budget.Normal) > budget.Normal
}

// splitSpan returns the keys that divide a span into pieces of about a quarter of the free space.
func (s *store) splitSpan(from, to []byte) (keys [][]byte, _ error) {
	d := measureDisk(s.disk.FS, s.dir)
	levels, err := s.db.SSTables(pebble.WithKeyRangeFilter(from, to))
	if err != nil || d.Size == 0 {
		return nil, err
	}
	tables := slices.Concat(levels...)
	slices.SortFunc(tables, func(a, b pebble.SSTableInfo) int { return bytes.Compare(a.Largest.UserKey, b.Largest.UserKey) })
	var size uint64
	for _, t := range tables {
		end := t.Largest.UserKey
		if size += t.Size; size >= max(d.Free, d.Unit())/4 && bytes.Compare(from, end) < 0 && bytes.Compare(end, to) < 0 {
			keys, from, size = append(keys, end), end, 0
		}
	}
	return keys, nil
}
