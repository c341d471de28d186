package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"os"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// watermarkStore holds the state that reveals data loss in the database: each group's write
// watermark and this node's incarnation. It uses two small files outside the database, tip.0 and
// tip.1, and overwrites the older one, so a torn write leaves the other intact. Pending updates are
// synced together, concurrently with the database's WAL; see walFS.
type watermarkStore struct {
	files     [2]vfs.File
	fail      func(error) error
	nonce     uint64        // distinguishes incarnations with the same number
	writeSlot chan struct{} // held while the files are written

	mu                sync.Mutex
	generation        uint64
	incarnation       uint64 // incremented at each start
	syncedIncarnation uint64 // the incarnation on disk; peers are sent only this one
	lostIncarnation   uint64 // the incarnation that found an old disk or no watermarks; 0 if none
	groups            map[uint32]*watermark
	dirty             bool // the next flush must write a file
	lagging           bool // the synced counters on disk are out of date
	wrote             time.Time
	took              time.Duration // duration of the last file write
	confirm           *time.Timer   // nil unless lagging was set
	closed            bool
}

// watermark describes what the store must hold of one group. Each durable write of the group
// carries a sequence number. The writes are in one WAL in that order, so a store that has write n
// has all earlier ones.
type watermark struct {
	order sync.Mutex // held while a write gets its number and its place in the log

	writes uint64 // claimed; the last ones may not have become durable
	synced uint64 // known to be durable
	entry  logID  // the last log entry, or the catch-up target after a loss
	term   uint64 // the highest term in which the replica may have voted
	loss   lossState
}

// logID identifies a log entry. IDs are ordered by term, then index.
type logID struct{ term, index uint64 }

func (a logID) less(b logID) bool {
	return a.term < b.term || a.term == b.term && a.index < b.index
}

const (
	watermarkVersion     = 1
	watermarkHeaderBytes = 4 + 1 + 3*8 + 4
	watermarkBytes       = 4 + 5*8 + 1
	// maxWatermarks bounds the groups of a node. A file with a higher count is damaged.
	maxWatermarks = 1 << 16
	// The synced counters are written by themselves only after an idle time of at least
	// minConfirmDelay and confirmSyncs sync durations. Otherwise a quiet group would pay an
	// extra sync for each entry, and on a slow disk the next write would wait for it.
	minConfirmDelay = time.Second
	confirmSyncs    = 4
)

var watermarkMagic = [4]byte{'S', 'T', 'I', 'P'}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// openWatermarks reads the files and durably starts a new incarnation. known means that the store
// has had watermarks before, so missing or damaged files indicate data loss.
func openWatermarks(fs vfs.FS, dir string, known bool, fail func(error) error) (*watermarkStore, error) {
	g := &watermarkStore{
		fail: fail, groups: map[uint32]*watermark{}, nonce: rand.Uint64(), writeSlot: make(chan struct{}, 1),
	}
	found := false
	for i := range g.files {
		name := fs.PathJoin(dir, fmt.Sprintf("tip.%d", i))
		old, err := readWatermarks(fs, name)
		if err != nil {
			return nil, errors.Join(err, g.closeFiles())
		}
		if old != nil && old.generation >= g.generation {
			found = true
			g.generation, g.incarnation, g.lostIncarnation, g.groups = old.generation, old.incarnation, old.lostIncarnation, old.groups
		}
		if g.files[i], err = fs.OpenReadWrite(name, vfs.WriteCategoryUnspecified); err != nil {
			return nil, errors.Join(err, g.closeFiles())
		}
	}
	g.incarnation++
	if known && !found {
		g.lostIncarnation = g.incarnation
	}
	// Write both files, so that neither stays damaged.
	for range g.files {
		if err := g.write(g.encode()); err != nil {
			return nil, errors.Join(err, g.closeFiles())
		}
	}
	if err := syncDir(fs, dir); err != nil {
		return nil, errors.Join(err, g.closeFiles())
	}
	g.syncedIncarnation = g.incarnation
	return g, nil
}

// readWatermarks reads one file. It returns nil if the file is missing, truncated or damaged.
func readWatermarks(fs vfs.FS, name string) (*watermarkStore, error) {
	f, err := fs.Open(name)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	head := make([]byte, watermarkHeaderBytes)
	if _, err := io.ReadFull(f, head); err != nil {
		return nil, ignoreEOF(err)
	}
	n := binary.BigEndian.Uint32(head[watermarkHeaderBytes-4:])
	if [4]byte(head) != watermarkMagic || n > maxWatermarks {
		return nil, nil
	}
	if head[4] > watermarkVersion {
		return nil, newerFormatError("write watermark (tip) file", head[4], watermarkVersion)
	}
	b := append(head, make([]byte, n*watermarkBytes+4)...)
	if _, err := io.ReadFull(f, b[watermarkHeaderBytes:]); err != nil {
		return nil, ignoreEOF(err)
	}
	body := b[:len(b)-4]
	if crc32.Checksum(body, castagnoli) != binary.BigEndian.Uint32(b[len(body):]) {
		return nil, nil
	}
	return decodeWatermarks(body, int(n)), nil
}

// ignoreEOF returns err, or nil if err means that a file is too short.
func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return err
}

func decodeWatermarks(b []byte, n int) *watermarkStore {
	d := decoder{rest: b[5:]}
	g := &watermarkStore{generation: d.uint64(), incarnation: d.uint64(), lostIncarnation: d.uint64(), groups: make(map[uint32]*watermark, n)}
	d.rest = d.rest[4:]
	for range n {
		group := binary.BigEndian.Uint32(d.rest)
		d.rest = d.rest[4:]
		t := &watermark{writes: d.uint64(), synced: d.uint64()}
		t.entry = logID{d.uint64(), d.uint64()}
		t.term = d.uint64()
		t.loss = lossState(d.rest[0])
		d.rest = d.rest[1:]
		g.groups[group] = t
	}
	return g
}

// encode returns the next generation of the file. The caller holds mu, unless g is not shared yet.
func (g *watermarkStore) encode() []byte {
	g.generation++
	b := make([]byte, 0, watermarkHeaderBytes+len(g.groups)*watermarkBytes+4)
	b = append(append(b, watermarkMagic[:]...), watermarkVersion)
	for _, v := range []uint64{g.generation, g.incarnation, g.lostIncarnation} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(len(g.groups)))
	for group, t := range g.groups {
		b = binary.BigEndian.AppendUint32(b, group)
		for _, v := range []uint64{t.writes, t.synced, t.entry.term, t.entry.index, t.term} {
			b = binary.BigEndian.AppendUint64(b, v)
		}
		b = append(b, byte(t.loss))
	}
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// write overwrites the older file with b and syncs it.
func (g *watermarkStore) write(b []byte) error {
	f := g.files[binary.BigEndian.Uint64(b[5:])%2]
	if _, err := f.WriteAt(b, 0); err != nil {
		return err
	}
	return f.SyncData()
}

// flush makes all updates from before the call durable.
func (g *watermarkStore) flush() error {
	g.writeSlot <- struct{}{}
	defer func() { <-g.writeSlot }()
	g.mu.Lock()
	if !g.dirty || g.closed {
		g.mu.Unlock()
		return nil
	}
	g.dirty, g.lagging, g.wrote = false, false, time.Now()
	b, number := g.encode(), g.incarnation
	g.mu.Unlock()
	began := time.Now()
	if err := g.write(b); err != nil {
		return fmt.Errorf("write watermark (tip) file: %w", err)
	}
	g.mu.Lock()
	g.took, g.syncedIncarnation = time.Since(began), max(g.syncedIncarnation, number)
	g.mu.Unlock()
	return nil
}

// confirmDelay returns the idle time after which the synced counters are written. The caller holds
// mu.
func (g *watermarkStore) confirmDelay() time.Duration {
	return max(minConfirmDelay, confirmSyncs*g.took)
}

// needsFlush reports whether an update is pending or being written.
func (g *watermarkStore) needsFlush() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.dirty || len(g.writeSlot) > 0
}

// markSynced records that a group's writes up to number n are durable. That reaches the files with
// the next flush, or after confirmDelay.
func (g *watermarkStore) markSynced(t *watermark, n uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	t.synced = max(t.synced, n)
	if g.lagging = true; g.confirm == nil && !g.closed {
		g.confirm = time.AfterFunc(g.confirmDelay(), g.onConfirmTimer)
	}
}

func (g *watermarkStore) onConfirmTimer() {
	g.mu.Lock()
	g.confirm = nil
	if wait := g.confirmDelay() - time.Since(g.wrote); g.lagging && wait > 0 {
		g.confirm = time.AfterFunc(wait, g.onConfirmTimer)
	} else if g.lagging {
		g.dirty = true
	}
	g.mu.Unlock()
	if err := g.flush(); err != nil {
		_ = g.fail(err)
	}
}

// get returns a group's watermark, creating it if necessary. The caller may hold its order lock.
func (g *watermarkStore) get(group uint32) *watermark {
	g.mu.Lock()
	defer g.mu.Unlock()
	t := g.groups[group]
	if t == nil {
		t = &watermark{}
		g.groups[group] = t
	}
	return t
}

// update calls fn with mu held, and makes its changes durable.
func (g *watermarkStore) update(fn func()) {
	g.mu.Lock()
	fn()
	g.dirty = true
	g.mu.Unlock()
	if err := g.flush(); err != nil {
		_ = g.fail(err)
	}
}

// close writes the synced counters and closes the files.
func (g *watermarkStore) close() error {
	g.mu.Lock()
	g.dirty = g.dirty || g.lagging
	if g.confirm != nil {
		g.confirm.Stop()
	}
	g.mu.Unlock()
	err := g.flush()
	g.writeSlot <- struct{}{} // wait for a write in progress
	defer func() { <-g.writeSlot }()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
	return errors.Join(err, g.closeFiles())
}

func (g *watermarkStore) closeFiles() error {
	var errs []error
	for _, f := range g.files {
		if f != nil {
			errs = append(errs, f.Close())
		}
	}
	return errors.Join(errs...)
}
