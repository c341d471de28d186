package consensus

import (
	"errors"
	"os"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// walFS is the filesystem that Pebble uses. It syncs the watermarks concurrently with each sync of
// the write-ahead log (WAL), so both cover the same writes and no writer waits for two syncs in a
// row.
type walFS struct {
	vfs.FS
	watermarks atomic.Pointer[watermarkStore]
	space      spaceGuard
	reuse      sync.Mutex // held while a WAL file is recycled or a part of it is wiped

	fail         func(error) error // breaks the store
	walFailed    atomic.Bool       // set after the store is broken; see walError
	folderFailed atomic.Bool       // likewise; see folderFile.Sync
}

// Unwrap returns the underlying filesystem.
func (d *walFS) Unwrap() vfs.FS { return d.FS }

// Create creates a file.
func (d *walFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if category == compactionCategory {
		return d.space.createTable(name)
	}
	return d.create(name, func() (vfs.File, error) { return d.FS.Create(name, category) })
}

// ReuseForWrite recycles the file old under a new name.
func (d *walFS) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	d.reuse.Lock()
	defer d.reuse.Unlock()
	return d.create(name, func() (vfs.File, error) { return d.FS.ReuseForWrite(old, name, category) })
}

// wipe overwrites an obsolete WAL file with zeros, if it still exists. Pebble recycles such files,
// and their old content survives beyond the end of the new log.
func (d *walFS) wipe(name string) error {
	if d.folderFailed.Load() { // the flush that made the file obsolete may not be durable
		return errFolderFailed
	}
	if _, err := d.Stat(name); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	f, err := d.OpenReadWrite(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	zeros := make([]byte, 1<<20)
	for at := int64(0); err == nil && at < info.Size(); at += int64(len(zeros)) {
		var there bool
		if there, err = d.wipeAt(f, name, zeros[:min(int64(len(zeros)), info.Size()-at)], at); !there {
			break
		}
	}
	return errors.Join(err, f.Sync(), f.Close())
}

// wipeAt overwrites a part of a WAL file, unless Pebble has recycled or removed it meanwhile.
func (d *walFS) wipeAt(f vfs.File, name string, zeros []byte, at int64) (there bool, err error) {
	d.reuse.Lock()
	defer d.reuse.Unlock()
	if _, err := d.Stat(name); err != nil {
		return false, nil
	}
	_, err = f.WriteAt(zeros, at)
	return true, err
}

// walFile is a file of Pebble's WAL.
type walFile struct {
	vfs.File
	disk *walFS
}

// Sync syncs the file and the watermarks.
func (f walFile) Sync() error { return f.syncUnlessFailed(f.File.Sync) }

// SyncData syncs the file's data and the watermarks.
func (f walFile) SyncData() error { return f.syncUnlessFailed(f.File.SyncData) }

// withWatermarks calls sync while it flushes the watermarks. They cover every write in the WAL,
// because a write is claimed before it is appended.
func (f walFile) withWatermarks(sync func() error) error {
	g := f.disk.watermarks.Load()
	if g == nil || !g.needsFlush() {
		return sync()
	}
	flushed := make(chan error, 1)
	go func() { flushed <- g.flush() }()
	err := sync()
	return errors.Join(err, <-flushed)
}
