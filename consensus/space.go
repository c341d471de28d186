package consensus

import (
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/internal/core/space/budget"
)

// Compactions and snapshot exports can be repeated later. So they leave the last free space to the
// logs and flushes, and fail with errNoSpace, which does not break the store.
var errNoSpace = errors.New("too little disk space is free for temporary files")

const (
	// compactionCategory is Pebble's name for the output of compactions.
	compactionCategory = "pebble-compaction"
	// compactionRetryDelay follows errNoSpace. Pebble itself retries without a pause.
	compactionRetryDelay = 2 * time.Second
	// spaceCheckBytes is how much an optional file writes between two checks.
	spaceCheckBytes = 256 << 10
	// minMemTable is the memtable of the smallest disks.
	minMemTable = 1 << 20
)

// DiskSpace returns the available and total bytes of the filesystem with Dir, or zeros if they are unknown.
func (c Config) DiskSpace() (free, size uint64) {
	if c.FS == nil {
		c.FS = vfs.Default
	}
	d := measureDisk(c.FS, c.Dir)
	return d.Free, d.Size
}

// measureDisk measures the filesystem that has or will have dir.
func measureDisk(fs vfs.FS, dir string) budget.Disk {
	usage, err := fs.GetDiskUsage(dir)
	if parent := fs.PathDir(dir); errors.Is(err, syscall.ENOENT) && parent != dir {
		return measureDisk(fs, parent)
	}
	if err != nil {
		return budget.Disk{}
	}
	return budget.Disk{Free: usage.AvailBytes, Size: usage.TotalBytes}
}

// limitForDisk returns usual, or less on a small disk: a unit divided by share.
func limitForDisk(d budget.Disk, usual, share uint64) uint64 {
	if d.Size == 0 {
		return usual
	}
	return min(usual, max(d.Unit()/share, minMemTable))
}

// fitToDisk scales the store down on a disk below 6.25 GiB, so that its flushes and compactions fit
// between the watermarks.
func fitToDisk(o *pebble.Options, d budget.Disk) {
	size := limitForDisk(d, memTable, 4)
	if size == memTable {
		return
	}
	o.MemTableSize = min(o.MemTableSize, size)
	o.LBaseMaxBytes, o.TargetFileSizes[0], o.MaxManifestFileSize = int64(size), int64(size/32), int64(size)
}

// spaceGuard keeps optional writes from filling the disk.
type spaceGuard struct {
	fs      vfs.FS
	dir     string
	failed  <-chan struct{} // of the store
	refused atomic.Bool     // since the last compaction waited

	compactionFloor   atomic.Uint64 // 0 until the compaction creates a file
	failedCompactions atomic.Uint64 // with errNoSpace
}

// fits reports whether bytes leave space for two memtables.
func (g *spaceGuard) fits(bytes uint64) bool {
	d := measureDisk(g.fs, g.dir)
	return d.Fits(bytes + 2*limitForDisk(d, memTable, 4))
}

// floor returns the bytes that a job which begins now must leave free: two memtables, but at most half of
// what is free, or a nearly full disk could never drop its deleted data.
func (g *spaceGuard) floor() uint64 {
	d := measureDisk(g.fs, g.dir)
	return max(spaceCheckBytes, min(2*limitForDisk(d, memTable, 4), d.Free/2))
}

// beginCompaction is a Pebble event. Compactions run one at a time.
func (g *spaceGuard) beginCompaction(pebble.CompactionInfo) { g.compactionFloor.Store(0) }

// createTable creates an output file of the running compaction.
func (g *spaceGuard) createTable(name string) (vfs.File, error) {
	if g.refused.Swap(false) {
		select {
		case <-time.After(compactionRetryDelay):
		case <-g.failed:
		}
	}
	g.compactionFloor.CompareAndSwap(0, g.floor())
	return g.create(name, compactionCategory, g.compactionFloor.Load())
}

// create creates a file whose writes fail with errNoSpace once only floor bytes are free.
func (g *spaceGuard) create(name string, category vfs.DiskWriteCategory, floor uint64) (vfs.File, error) {
	if !measureDisk(g.fs, g.dir).Fits(floor) {
		return nil, g.soften(syscall.ENOSPC)
	}
	f, err := g.fs.Create(name, category)
	if err != nil {
		return nil, g.soften(err)
	}
	return &optionalFile{File: f, guard: g, floor: floor}, nil
}

// soften replaces ENOSPC with errNoSpace.
func (g *spaceGuard) soften(err error) error {
	if !errors.Is(err, syscall.ENOSPC) {
		return err
	}
	g.refused.Store(true)
	return errNoSpace
}

// optionalFile is a result of spaceGuard.create.
type optionalFile struct {
	vfs.File
	guard     *spaceGuard
	floor     uint64
	unchecked int
}

// Write appends to the file if there is space.
func (f *optionalFile) Write(p []byte) (int, error) {
	if f.unchecked += len(p); f.unchecked >= spaceCheckBytes {
		if f.unchecked = 0; !measureDisk(f.guard.fs, f.guard.dir).Fits(f.floor + uint64(len(p))) {
			return 0, f.guard.soften(syscall.ENOSPC)
		}
	}
	n, err := f.File.Write(p)
	return n, f.guard.soften(err)
}

// Preallocate reserves space unless it is short. On ext4, a failed attempt keeps all that was free.
func (f walFile) Preallocate(offset, length int64) error {
	if !f.disk.space.fits(2 * uint64(length)) {
		return nil
	}
	return f.File.Preallocate(offset, length)
}

// backgroundError breaks the store, because Pebble would retry immediately and forever.
func (s *store) backgroundError(err error) {
	if errors.Is(err, errNoSpace) {
		s.disk.space.failedCompactions.Add(1)
		return
	}
	_ = s.fail(fmt.Errorf("pebble: %w", err))
}

// admitEntries asks Config.Admit about a request with commands. Heartbeats, a new leader's first entry
// and membership changes always pass.
func (g *group) admitEntries(r *raft.AppendEntriesRequest) error {
	bytes := 0
	for _, e := range r.Entries {
		if e.Type == raft.LogCommand {
			bytes += len(e.Data)
		}
	}
	if bytes == 0 {
		return nil
	}
	return g.h.cfg.Admit(g.cfg.ID, uint64(bytes), false)
}
