package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/starling-im/starling/internal/core/space/budget"
	"github.com/starling-im/starling/wire"
)

// store is the database of a Host. A key is a table byte, the group (4 bytes, big-endian) and a
// table-specific suffix. Values in the log, stable and meta tables start with a version byte. The
// Machine defines those of the data table.
type store struct {
	db          *pebble.DB
	dir         string // of db
	snapshotDir string
	lock        *pebble.Lock
	write       *pebble.WriteOptions // options of durable writes
	broken      atomic.Pointer[error]
	fatal       func(error)     // called once, with the first error
	watermarks  *watermarkStore // nil without syncs
	disk        walFS           // of db
	stall       stallDetector
	held        sync.WaitGroup // calls of Hold; close waits for them
	keysRead    atomic.Uint64  // see Host.KeysRead
	statsSlot   chan struct{}  // see metrics
	trust       Trust
	failpoints  failpoints
	opts        *pebble.Options
	bufferBytes int          // see Config.BufferBytes
	buffered    atomic.Int64 // the bytes in all groups' buffers

	failed  chan struct{}  // closed once the store is broken and fatal was called
	marked  chan struct{}  // holds a token after markLeftover
	writing sync.WaitGroup // calls of try that are inside Pebble
}

const (
	tableFormat = 'f' // the folder's format version, and whether it has watermarks
	tableLog    = 'l' // index, big-endian → entry
	tableStable = 's' // term and vote
	tableMeta   = 'm' // applied, committed, snapshot, restoring, writes, epoch
	tableData   = 'd' // the machine's keys
	tablePeer   = 'p' // without a group: node → its highest incarnation seen
	tableEpoch  = 'e' // no suffix: the group's highest known epoch
)

// storeVersion is the format of the whole folder. It rises when an older
// release must not touch what this one writes.
const storeVersion = 1

const (
	// memTable is large so that few log entries live long enough to be
	// flushed; Pebble starts small and grows to it only under load. It has four of
	// them then, on the heap, which may take a quarter of a limited memory.
	memTable      = 64 << 20
	memTableShare = 16
	// The block cache serves history, conversation lists and lookups of old IDs; misses go to the
	// page cache. It gets a share of the memory limit, within these bounds, because small nodes have
	// 256 MiB in total, and garbage collector headroom doubles its cost.
	minBlockCache, maxBlockCache = 16 << 20, 64 << 20
	blockCacheShare              = 32
	// bloomBits per key answer 99 % of the lookups of new idempotency keys
	// without reading a block.
	bloomBits = 10
	// maxSublevels is the compaction backlog at which Pebble stops all writes, which costs a node its
	// leaderships. Each ingested table can add a sublevel, so a busy node reaches the default of 12.
	maxSublevels = 64
	// l0Threshold delays compactions of level 0. Each flush spans all rooms, so each of them rewrites
	// the whole level below.
	l0Threshold = 16
)

func openStore(cfg Config, fatal func(error)) (*store, error) {
	dir, snapshotDir := cfg.FS.PathJoin(cfg.Dir, "db"), cfg.FS.PathJoin(cfg.Dir, "snapshots")
	if err := makeFolders(cfg.FS, cfg.Dir, dir, snapshotDir); err != nil {
		return nil, fmt.Errorf("consensus: data folder: %w", err)
	}
	lock, err := pebble.LockDirectory(dir, cfg.FS)
	if err != nil {
		if isLocked(err) {
			return nil, fmt.Errorf("%w: %s", ErrLocked, cfg.Dir)
		}
		return nil, fmt.Errorf("consensus: lock of %s: %w", cfg.Dir, err)
	}
	broke := make(chan error, 1) // a store breaks only once
	s := &store{dir: dir, lock: lock, write: pebble.Sync, fatal: func(err error) { broke <- err; fatal(err) }, disk: walFS{FS: cfg.FS}}
	s.failed, s.disk.fail = make(chan struct{}), s.fail
	s.failpoints, s.snapshotDir = cfg.failpoints, snapshotDir
	s.statsSlot, s.marked = make(chan struct{}, 1), make(chan struct{}, 1)
	s.disk.space = spaceGuard{fs: cfg.FS, dir: dir, failed: s.failed}
	if cfg.NoSync {
		s.write = pebble.NoSync
	}
	s.opts = s.options(cfg, lock)
	s.opts.EnsureDefaults()
	s.bufferBytes = cmp.Or(cfg.BufferBytes, int(s.opts.MemTableSize/2))
	if err := s.open(s.opts, broke); err != nil {
		if strings.Contains(err.Error(), "unknown format major version") {
			return nil, wire.Errorf(wire.CodeNewerFormat, "data folder %s: %v", cfg.Dir, err)
		}
		if pebble.IsCorruptionError(err) {
			return nil, fmt.Errorf("%w: %s: %v", ErrDamaged, cfg.Dir, err)
		}
		return nil, fmt.Errorf("consensus: open %s: %w", cfg.Dir, err)
	}
	if err := s.checkVersion(cfg.Dir); err != nil {
		return nil, errors.Join(err, s.close())
	}
	if cfg.NoSync {
		return s, nil
	}
	if err := s.openWatermarks(cfg); err != nil {
		return nil, errors.Join(fmt.Errorf("consensus: write watermark (tip) files of %s: %w", cfg.Dir, err), s.close())
	}
	return s, nil
}

// open opens Pebble, but returns early if the store breaks meanwhile. Pebble would retry flushing
// the replayed WAL forever.
func (s *store) open(o *pebble.Options, broke <-chan error) error {
	opened, late := make(chan *pebble.DB), make(chan struct{})
	var failed error
	go func() {
		db, err := pebble.Open(s.dir, o)
		if failed = err; err != nil {
			_ = s.lock.Close()
		}
		select {
		case opened <- db:
		case <-late:
			if err == nil { // the disk works again, and the process is about to end
				_ = errors.Join(db.Close(), s.lock.Close())
			}
		}
	}()
	select {
	case s.db = <-opened:
		return failed
	case err := <-broke:
		close(late)
		return err
	}
}

// openWatermarks starts a new incarnation, and records in the store that watermark files exist.
func (s *store) openWatermarks(cfg Config) error {
	guarded := []byte{tableFormat, 'g'}
	_, known, err := s.get(guarded)
	if err != nil {
		return err
	}
	if s.watermarks, err = openWatermarks(cfg.FS, cfg.Dir, known, s.fail); err != nil {
		return err
	}
	s.disk.watermarks.Store(s.watermarks)
	if known {
		return nil
	}
	return s.set(guarded, []byte{watermarkVersion})
}

func (s *store) options(cfg Config, lock *pebble.Lock) *pebble.Options {
	memTable := min(memTable, debug.SetMemoryLimit(-1)/memTableShare)
	blockCache := min(max(minBlockCache, debug.SetMemoryLimit(-1)/blockCacheShare), maxBlockCache)
	o := &pebble.Options{
		FS:   &s.disk,
		Lock: lock,
		// The format is pinned: Pebble upgrades a store when it opens it, and a release
		// with an older Pebble could not open that store after a rollback.
		FormatMajorVersion: pebble.FormatValueSeparation,
		MemTableSize:       uint64(memTable),
		// A third memtable lets writes go on while one is flushed.
		MemTableStopWritesThreshold: 3,
		L0StopWritesThreshold:       maxSublevels,
		L0CompactionThreshold:       l0Threshold,
		// Pebble subtracts the memtables from the cache size. There are two during a flush.
		CacheSize:    blockCache + 2*memTable,
		MaxOpenFiles: cfg.Files,
		// One compaction at a time: the cores are for messages.
		CompactionConcurrencyRange: func() (int, int) { return 1, 1 },
		Logger:                     pebbleLogger{cfg.Log, s.fail},
		EventListener:              &pebble.EventListener{BackgroundError: s.backgroundError, CompactionBegin: s.disk.space.beginCompaction},
	}
	o.EventListener.WriteStallBegin = func(info pebble.WriteStallBeginInfo) {
		cfg.Log.Warn("writes wait for a flush or compaction: the disk or the CPU is overloaded", "reason", info.Reason)
	}
	for i := range o.Levels {
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(bloomBits)
	}
	fitToDisk(o, measureDisk(cfg.FS, cfg.Dir))
	if cfg.FS != vfs.Default {
		// Tests open hundreds of stores in one process.
		o.MemTableSize = 4 << 20
		o.CacheSize = 1 << 20
	}
	return o
}

// makeFolders makes folders inside root durable, root itself included: a synced
// file in a folder whose name is lost is lost too.
func makeFolders(fs vfs.FS, root string, folders ...string) error {
	changed := []string{root, fs.PathDir(root)}
	for dir := changed[1]; fs.PathDir(dir) != dir; changed = append(changed, dir) {
		if _, err := fs.Stat(dir); err == nil {
			break
		}
		dir = fs.PathDir(dir)
	}
	for _, f := range folders {
		if err := fs.MkdirAll(f, 0o700); err != nil {
			return err
		}
	}
	for _, dir := range changed {
		if err := syncDir(fs, dir); err != nil && (dir == root || !errors.Is(err, os.ErrPermission)) {
			return err // an unreadable parent is ignored: it existed before
		}
	}
	return nil
}

// isLocked reports whether err means that the lock is already held.
func isLocked(err error) bool {
	return errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EACCES) ||
		strings.Contains(err.Error(), "lock held by current process")
}

func (s *store) checkVersion(dir string) error {
	value, ok, err := s.get([]byte{tableFormat})
	switch {
	case err != nil:
		return err
	case !ok:
		return errors.Join(s.trackLeftovers(false), s.set([]byte{tableFormat}, []byte{storeVersion}))
	case len(value) == 0 || value[0] > storeVersion:
		return wire.Errorf(wire.CodeNewerFormat, "data folder %s has format %v; this release supports format %d", dir, value, storeVersion)
	}
	return s.trackLeftovers(true)
}

// get returns a copy of the value of key.
func (s *store) get(key []byte) ([]byte, bool, error) {
	if err := s.err(); err != nil {
		return nil, false, err
	}
	value, closer, err := s.db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, s.fail(err)
	}
	value = append([]byte{}, value...)
	return value, true, closer.Close()
}

// set writes one durable record.
func (s *store) set(key, value []byte) error {
	b := s.db.NewBatch()
	if err := b.Set(key, value, nil); err != nil {
		return s.fail(err)
	}
	return s.commit(b, s.write)
}

// commit writes b and closes it.
func (s *store) commit(b *pebble.Batch, o *pebble.WriteOptions) error {
	if o.GetSync() {
		defer s.stall.begin()()
	}
	return s.try(func() error {
		if err := b.Commit(o); err != nil {
			return err
		}
		return b.Close()
	})
}

// try calls fn, which writes. After any error the store is broken.
//
// try returns as soon as the store breaks, even if fn does not: Pebble stalls writes until a
// flush succeeds, which on a failed disk is never. After an error fn may still use its batch.
func (s *store) try(fn func() error) error {
	if err := s.err(); err != nil {
		return err
	}
	done := make(chan error, 1)
	s.writing.Go(func() { done <- s.failOnError(fn) })
	select {
	case err := <-done:
		return err
	case <-s.failed:
		return s.err()
	}
}

// failOnError calls fn and breaks the store if it fails or panics.
func (s *store) failOnError(fn func() error) (err error) {
	defer func() {
		// Pebble panics where its log cannot be written.
		if r := recover(); r != nil {
			cause, ok := r.(error)
			if !ok {
				cause = fmt.Errorf("%v", r)
			}
			err = s.fail(cause)
		}
	}()
	if err := fn(); err != nil {
		return s.fail(err)
	}
	return s.err() // Pebble's Fatalf has returned
}

// flush writes the memtables to tables. It does not use Pebble's Flush, which would keep
// waiting on a failed disk, and the store from closing.
func (s *store) flush() error {
	return s.try(func() error {
		flushed, err := s.db.AsyncFlush()
		if err != nil {
			return err
		}
		select {
		case <-flushed:
		case <-s.failed:
		}
		return nil
	})
}

// fail marks the store as broken, so that all later reads and writes fail. It returns the first
// error.
func (s *store) fail(err error) error {
	err = fmt.Errorf("consensus: storage: %w", err)
	if public := budget.HidePaths(err); s.broken.CompareAndSwap(nil, &public) {
		defer close(s.failed)
		s.fatal(err)
	}
	return s.err()
}

// err returns the error that broke the store, or nil.
func (s *store) err() error {
	if p := s.broken.Load(); p != nil {
		return *p
	}
	return nil
}

func (s *store) close() error {
	if s.err() == nil {
		s.held.Wait()
		s.writing.Wait() // a leader's last sync
		return errors.Join(s.db.Close(), s.closeWatermarks(), s.lock.Close())
	}
	// A broken Pebble may hang or panic here, and the process is to end anyway.
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() { _ = recover() }()
		s.writing.Wait()
		_ = s.closeWatermarks()
		_ = s.db.Close()
		_ = s.lock.Close()
	}()
	timer := time.NewTimer(closeTimeout)
	defer timer.Stop()
	select {
	case <-done:
	case <-timer.C:
	}
	return s.err()
}

func (s *store) closeWatermarks() error {
	if s.watermarks == nil {
		return nil
	}
	return s.watermarks.close()
}

// closeTimeout is how long a broken database may take to close.
const closeTimeout = 300 * time.Millisecond
