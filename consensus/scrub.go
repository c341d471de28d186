package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

// Scrub removes from this node's disk what a group's machine has removed from its data, and
// notes that were removed: by then that is still in the Raft log, in tables that wait for a
// compaction, and in files of the store's own log. It rewrites all of the group, so it is for
// what must not be there any more. It waits for those who hold the data (see Hold). What is left
// of a group that was dropped goes too. The error is an unavailable *wire.Error.
func (h *Host) Scrub(ctx context.Context, id uint32) error {
	err := h.s.err()
	if g := h.group(id); g != nil && err == nil {
		err = g.cutAll()
	}
	if err == nil {
		err = h.s.scrub(ctx, id)
	}
	if err != nil {
		return wire.Errorf(wire.CodeUnavailable, "cannot purge removed data of group %d from the disk: %v", id, err)
	}
	return nil
}

// cutAll cuts off all of the log that was applied.
func (g *group) cutAll() error {
	last, _ := g.logs.LastIndex()
	applied := min(last, g.fsm.position().index)
	if err := g.instance().Snapshot().Error(); err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return err
	}
	g.snaps.mu.Lock()
	defer g.snaps.mu.Unlock()
	if g.snaps.meta.Index < applied { // the log and the buffer may still hold removed data
		return errors.New("the replica has restarted and has not caught up with its own log")
	}
	return g.logs.trim(g.snaps.meta.Index, 0)
}

// scrubLook is the pause between two looks at what a scrub waits for.
const scrubLook = 50 * time.Millisecond

// await looks until so.
func await(ctx context.Context, so func() (bool, error)) error {
	for {
		if ok, err := so(); ok || err != nil {
			return err
		}
		select {
		case <-time.After(scrubLook):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// scrub writes anew what the store has of a group, and its notes.
func (s *store) scrub(ctx context.Context, group uint32) error {
	if err := await(ctx, func() (bool, error) { return s.long.Load() == 0, s.err() }); err != nil {
		return err
	}
	pinned := s.db.Metrics().Snapshots.PinnedKeys
	spans := [][2][]byte{
		{key(tableLog, group, ""), tableEnd(tableLog, group)}, {key(tableData, group, ""), tableEnd(tableData, group)},
		{{tableNote}, {tableNote + 1}},
	}
	before, err := s.renew(ctx, spans)
	if err != nil {
		return err
	}
	for _, span := range spans {
		if err := s.db.Compact(ctx, span[0], span[1], false); err != nil {
			return err
		}
	}
	if s.db.Metrics().Snapshots.PinnedKeys != pinned {
		return errors.New("an open reader of the store can still see the removed data")
	}
	return s.cleared(ctx, before)
}

// span deletes a key at each end of spans, where there is none: the store rewrites the tables at
// its bottom only if there is something above that covers them.
func (s *store) span(spans [][2][]byte) error {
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

// renew flushes the store and overwrites its logs of before. It returns which files there were.
// Both flushes cover the spans. A table that overlaps no other would be moved to the bottom level
// unchanged, with the keys of its tombstones.
func (s *store) renew(ctx context.Context, spans [][2][]byte) (before []string, err error) {
	for range 2 { // the log that the first flush begins may be a file that was used before
		if err := s.span(spans); err != nil {
			return nil, err
		}
		if before, err = s.disk.List(s.dir); err != nil {
			return nil, err
		}
		var flushed <-chan struct{} // which begins another log, and ends when those before are of no use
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

// cleared waits until the tables among some files are gone for good, but those that are still in
// use. The store removes them in the background, and does not sync that.
func (s *store) cleared(ctx context.Context, files []string) error {
	err := await(ctx, func() (bool, error) {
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
	return s.try(func() error { return syncDir(&s.disk, s.dir) })
}
