package consensus

import (
	"errors"
	"os"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// besideLog is the disk of the database. Whenever the database syncs its log, the
// tips are synced at the same time: so there are as many syncs of the tips as
// of the log, both serve the same writes, and nobody waits for a second one.
type besideLog struct {
	vfs.FS
	guard atomic.Pointer[guard]
	reuse sync.Mutex // held while a file is taken to be used again, or a part of it wiped

	fail      func(error) error // breaks the store
	walFailed atomic.Bool       // set after the store is broken; see walError
}

// Unwrap returns the disk below.
func (d *besideLog) Unwrap() vfs.FS { return d.FS }

// Create creates a file.
func (d *besideLog) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return d.create(name, func() (vfs.File, error) { return d.FS.Create(name, category) })
}

// ReuseForWrite creates a file in the place of another.
func (d *besideLog) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	d.reuse.Lock()
	defer d.reuse.Unlock()
	return d.create(name, func() (vfs.File, error) { return d.FS.ReuseForWrite(old, name, category) })
}

// wipe overwrites a log of the database that is of no use any more, as long as it is there. Such
// files are kept to be used again, with what they have behind the end of the new log.
func (d *besideLog) wipe(name string) error {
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

// wipeAt overwrites a part of a log, unless the database has taken the file meanwhile.
func (d *besideLog) wipeAt(f vfs.File, name string, zeros []byte, at int64) (there bool, err error) {
	d.reuse.Lock()
	defer d.reuse.Unlock()
	if _, err := d.Stat(name); err != nil {
		return false, nil
	}
	_, err = f.WriteAt(zeros, at)
	return true, err
}

// logFile is a file of the database's log.
type logFile struct {
	vfs.File
	disk *besideLog
}

// Sync syncs the file and the tips.
func (f logFile) Sync() error { return f.syncWith(f.File.Sync) }

// SyncData syncs the file's data and the tips.
func (f logFile) SyncData() error { return f.syncWith(f.File.SyncData) }

// with syncs the tips meanwhile: whatever is in the log by now was claimed before.
func (f logFile) with(sync func() error) error {
	g := f.disk.guard.Load()
	if g == nil || !g.waits() {
		return sync()
	}
	tips := make(chan error, 1)
	go func() { tips <- g.flush() }()
	err := sync()
	return errors.Join(err, <-tips)
}
