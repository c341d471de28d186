package consensus

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// A group flushes when it holds Config.BufferBytes/bufferShare bytes.
	bufferShare = 4
	// A flush of at least BufferBytes/ingestShare bytes becomes a table. Each table overlaps the
	// previous ones, so many small ones would cost more compaction than the memtable does.
	ingestShare = 16
	// When all groups together hold BufferBytes, those with BufferBytes/smallestShare bytes flush.
	smallestShare = 1024
	// maxBufferAge is how long a group keeps a buffer that does not fill.
	maxBufferAge = 30 * time.Second
)

// flushIfDue starts a flush in the background if the buffer is full or old, or if all
// groups together hold too much. If the buffer has filled again during the previous flush, wait
// makes the caller wait for that.
func (f *fsm) flushIfDue(wait bool) {
	if wait {
		f.state.Lock()
	} else if !f.state.TryLock() {
		return
	}
	b, budget := f.buffer, f.s.bufferBytes
	if f.newer != nil {
		b = f.newer
	}
	full := b.bytes >= budget/bufferShare
	overBudget := f.s.buffered.Load() >= int64(budget) && b.bytes >= budget/smallestShare
	old := !b.since.IsZero() && time.Since(b.since) >= maxBufferAge
	f.state.Unlock()
	if full && wait {
		f.flushing.Lock()
	} else if due := full || overBudget || old; !due || !f.flushing.TryLock() {
		return
	}
	write := f.beginFlush()
	go func() { // fsm.close waits for this goroutine by taking f.flushing
		defer f.flushing.Unlock()
		_ = write() // an error has broken the store
	}()
}

// flush writes all that was applied to the store. The next synced write makes it durable.
func (f *fsm) flush() error {
	f.flushing.Lock()
	defer f.flushing.Unlock()
	return f.beginFlush()()
}

// beginFlush freezes the content of a flush, and returns the function that writes it. The caller
// holds f.flushing until that has returned.
func (f *fsm) beginFlush() func() error {
	f.state.Lock()
	defer f.state.Unlock()
	if err := f.halted; err != nil {
		return func() error { return err }
	}
	if f.buffer.since.IsZero() {
		return f.s.err
	}
	records, size, pos := f.buffer.indexed(), f.buffer.bytes, f.buffered
	f.newer = new(buffer)
	return func() error {
		write := f.writeBatch
		if size >= f.s.bufferBytes/ingestShare && f.s.mayIngest() {
			write = f.ingest
		}
		f.s.failpoints.reach(beforeFlush)
		if err := write(records, pos); err != nil {
			return err
		}
		f.s.failpoints.reach(afterFlush)
		f.state.Lock()
		defer f.state.Unlock()
		f.s.buffered.Add(int64(f.newer.bytes - f.buffer.bytes))
		f.buffer, f.newer, f.rows = f.newer, nil, new(rowCache)
		return nil
	}
}

// mayIngest reports whether a flush may become a table. Without syncs, the table could become durable
// before the log entries that it came from. It also spans its group, so Pebble may rewrite the whole group
// in one compaction. If that does not fit, it blocks the compactions that would free space.
func (s *store) mayIngest() bool { return s.watermarks != nil && !s.shortOfSpace() }

// writeBatch writes records and their position through the memtable.
func (f *fsm) writeBatch(records runs, pos position) error {
	if err := f.s.err(); err != nil {
		return err
	}
	b, prefix := f.s.db.NewBatch(), key(tableData, f.group, "")
	k := prefix
	for r := range records.walk(ascending) {
		if k = append(k[:len(prefix)], r.key()...); r.deleted {
			_ = b.Delete(k, nil) // only an indexed batch can fail
		} else {
			_ = b.Set(k, r.value(), nil)
		}
	}
	_ = b.Set(key(tableMeta, f.group, positionKey), pos.encode(), nil)
	return f.s.commit(b, pebble.NoSync)
}

// ingest writes records and their position as tables, which bypass the write-ahead log and the
// memtable. Pebble adds both tables or neither. The position has its own table, because one that
// spanned both would overlap the Raft log in the memtable and force it to be flushed.
func (f *fsm) ingest(records runs, pos position) error {
	return f.s.try(func() error {
		data, meta := f.snaps.path(fmt.Sprintf("%d.data", f.group)), f.snaps.path(fmt.Sprintf("%d.position", f.group))
		err := f.s.writeTable(data, func(w *sstable.Writer) error { return addRecords(w, f.group, records) })
		if err != nil {
			return err
		}
		f.s.failpoints.reach(betweenFlushTables)
		err = f.s.writeTable(meta, func(w *sstable.Writer) error {
			return w.Set(key(tableMeta, f.group, positionKey), pos.encode())
		})
		if err != nil {
			return err
		}
		if err := f.s.db.Ingest(context.Background(), []string{data, meta}); err != nil {
			return err
		}
		// Pebble has removed the files. They must stay removed: a purge does not look for them.
		return syncDir(f.s.disk.FS, f.snaps.h.snapshotDir())
	})
}

// addRecords fills a table. Pebble keeps a table's first and last key in its manifest, which a
// purge does not rewrite, so both are tombstones for keys that no machine uses.
func addRecords(w *sstable.Writer, group uint32, records runs) error {
	prefix := key(tableData, group, "")
	k, err := prefix, w.Delete(prefix)
	for r := range records.walk(ascending) {
		if err != nil {
			return err
		}
		if k = append(k[:len(prefix)], r.key()...); r.deleted {
			err = w.Delete(k)
		} else {
			err = w.Set(k, r.value())
		}
	}
	if err != nil {
		return err
	}
	return w.Delete(key(tableData, group, strings.Repeat("\xff", 64)))
}

// writeTable creates a durable table file.
func (s *store) writeTable(name string, fill func(*sstable.Writer) error) error {
	file, err := s.disk.FS.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	// Syncing along the way keeps one long sync from delaying those of the log.
	file = vfs.NewSyncingFile(file, vfs.SyncingFileOptions{BytesPerSync: s.opts.BytesPerSync})
	w := sstable.NewWriter(objstorageprovider.NewFileWritable(file), s.opts.MakeWriterOptions(0, s.db.TableFormat()))
	return errors.Join(fill(w), w.Close())
}
