package simdisk

import (
	"path"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// walFile makes the syncs of a write-ahead log cheap. vfs.MemFS copies the whole file on each
// sync, which is megabytes for every commit. walFile postpones that copy until it can be
// observed, and buffers later writes so that the copy does not include them.
//
// It does so only while it is in Disk.wals, which it leaves when the file gets another handle
// or name. Disk.mu guards its fields.
type walFile struct {
	vfs.File
	d    *Disk
	base string // the file name without its folder

	syncDue  bool   // the content of File counts as synced
	unsynced []byte // written since the postponed sync
}

// wrapWAL wraps a file that was opened for writing, if it is a write-ahead log.
func (d *Disk) wrapWAL(name string, f vfs.File) vfs.File {
	if f == nil || path.Ext(name) != ".log" {
		return f
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	w := &walFile{File: f, d: d, base: path.Base(name)}
	d.wals[w] = true
	return w
}

// releaseWAL flushes the logs with the base name of a file, or all logs for "", and stops
// postponing their syncs.
func (d *Disk) releaseWAL(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for w := range d.wals {
		if name == "" || w.base == path.Base(name) {
			w.flushLocked()
			delete(d.wals, w)
		}
	}
}

// flushWALsLocked brings all logs in d.mem up to date.
func (d *Disk) flushWALsLocked() {
	for w := range d.wals {
		w.flushLocked()
	}
}

// flushLocked performs the postponed sync and writes. Neither can fail in memory.
func (w *walFile) flushLocked() {
	if w.syncDue {
		_ = w.File.Sync()
		_, _ = w.File.Write(w.unsynced)
		w.syncDue, w.unsynced = false, nil
	}
}

func (w *walFile) Write(p []byte) (int, error) {
	w.d.mu.Lock()
	defer w.d.mu.Unlock()
	if !w.syncDue {
		return w.File.Write(p)
	}
	w.unsynced = append(w.unsynced, p...)
	return len(p), nil
}

func (w *walFile) Sync() error {
	w.d.mu.Lock()
	defer w.d.mu.Unlock()
	if !w.d.wals[w] {
		return w.File.Sync()
	}
	_, err := w.File.Write(w.unsynced)
	w.syncDue, w.unsynced = true, w.unsynced[:0]
	return err
}

func (w *walFile) Close() error {
	w.d.releaseWAL(w.base)
	return w.File.Close()
}

// flushed returns the underlying file, brought up to date.
func (w *walFile) flushed() vfs.File {
	w.d.mu.Lock()
	defer w.d.mu.Unlock()
	w.flushLocked()
	return w.File
}

func (w *walFile) Read(p []byte) (int, error)              { return w.flushed().Read(p) }
func (w *walFile) ReadAt(p []byte, at int64) (int, error)  { return w.flushed().ReadAt(p, at) }
func (w *walFile) WriteAt(p []byte, at int64) (int, error) { return w.flushed().WriteAt(p, at) }
func (w *walFile) Stat() (vfs.FileInfo, error)             { return w.flushed().Stat() }
