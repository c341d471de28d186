package consensus

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
)

// snapshotStore keeps the single snapshot of a group. The data lives in the store, so a local
// snapshot is only a flush and a metadata record. Once the record is durable, so is everything
// applied before it, and the log may be truncated.
//
// A file exists only during a transfer. The sender exports its current data, which may be newer
// than the record, and the receiver skips the entries that the data already includes.
type snapshotStore struct {
	h     *Host
	s     *store
	group uint32
	logs  *logStore
	flush func() error // of the group's buffer
	// truncate removes entries up to the given index that the log need not keep. It is called with mu held.
	truncate func(covered uint64) error

	mu       sync.Mutex
	meta     raft.SnapshotMeta // ID "" = none
	received *received         // a file that waits to be installed
	files    int
	// needsRestart is set if an install removed a log that reached or passed the snapshot's index.
	// Raft keeps that log's last index until it restarts.
	needsRestart atomic.Bool
	// installing is Status.Installing.
	installing atomic.Bool
	// records counts what was read from received files, to show progress.
	records atomic.Uint64
}

// received is a snapshot file from another node, with its metadata.
type received struct {
	file string
	meta raft.SnapshotMeta
}

const (
	snapshotVersion = 1
	snapshotKey     = "snapshot"
	restoringKey    = "restoring"
)

func encodeMeta(m raft.SnapshotMeta, file string) []byte {
	b := []byte{snapshotVersion}
	for _, v := range []uint64{m.Index, m.Term, m.ConfigurationIndex} {
		b = binary.AppendUvarint(b, v)
	}
	b = appendBytes(b, raft.EncodeConfiguration(m.Configuration))
	return appendBytes(b, []byte(file))
}

func decodeMeta(b []byte) (m raft.SnapshotMeta, file string, err error) {
	if err := checkVersion("snapshot record", b, snapshotVersion); err != nil {
		return m, "", err
	}
	d := decoder{rest: b[1:]}
	m = newMeta(d.uvarint(), d.uvarint(), raft.Configuration{}, d.uvarint())
	conf := d.bytes()
	file = string(d.bytes())
	if d.bad || len(d.rest) > 0 {
		return m, "", fmt.Errorf("snapshot record is malformed")
	}
	m.Configuration, err = decodeConfiguration(conf)
	return m, file, err
}

func newMeta(index, term uint64, c raft.Configuration, confIndex uint64) raft.SnapshotMeta {
	return raft.SnapshotMeta{
		Version: 1, ID: fmt.Sprintf("%d-%d", term, index), Index: index, Term: term,
		Configuration: c, ConfigurationIndex: confIndex,
	}
}

func (t *snapshotStore) load() error {
	value, ok, err := t.s.get(key(tableMeta, t.group, snapshotKey))
	if err != nil || !ok {
		return err
	}
	t.meta, _, err = decodeMeta(value)
	t.logs.setFloor(t.meta)
	return err
}

// configuration returns the snapshot's membership.
func (t *snapshotStore) configuration() configuration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return configuration{t.meta.ConfigurationIndex, t.meta.Configuration.Servers}
}

// Create begins a local or received snapshot. Only a received one is written to.
func (t *snapshotStore) Create(_ raft.SnapshotVersion, index, term uint64, c raft.Configuration, confIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	return &sink{t: t, meta: newMeta(index, term, c, confIndex)}, t.s.err()
}

func (t *snapshotStore) List() ([]*raft.SnapshotMeta, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.meta.ID == "" {
		return nil, t.s.err()
	}
	m := t.meta
	return []*raft.SnapshotMeta{&m}, t.s.err()
}

// Open returns the metadata of a snapshot, and no data. fsm.Restore reads a received file itself, and
// transport.InstallSnapshot exports the data once it knows that the receiver is there.
func (t *snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.meta
	if t.received != nil && t.received.meta.ID == id {
		m = t.received.meta
	}
	if m.ID != id {
		return nil, nil, fmt.Errorf("snapshot %s no longer exists", id)
	}
	return &m, io.NopCloser(strings.NewReader("")), nil
}

// newFile returns a name for a file of the group.
func (t *snapshotStore) newFile(kind string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.files++
	return fmt.Sprintf("%d-%d.%s", t.group, t.files, kind)
}

func (t *snapshotStore) path(file string) string { return t.h.cfg.FS.PathJoin(t.h.snapshotDir(), file) }

// record makes a snapshot that this node has taken durable, and with it
// everything that was applied before.
func (t *snapshotStore) record(m raft.SnapshotMeta) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if m.Index < t.meta.Index {
		return fmt.Errorf("the snapshot at entry %d is older than the current snapshot at entry %d", m.Index, t.meta.Index)
	}
	b := t.s.db.NewBatch()
	_ = b.Set(key(tableMeta, t.group, snapshotKey), encodeMeta(m, ""), nil)
	if err := t.s.sync(b, t.group, func(*watermark) {}); err != nil {
		return err
	}
	t.meta = m
	t.logs.setFloor(m)
	return t.truncate(m.Index)
}

// install replaces the group's data with the received snapshot. A marker stays on disk while the
// data is incomplete.
func (t *snapshotStore) install(view sync.Locker) (position, error) {
	t.mu.Lock()
	r := t.received
	t.mu.Unlock()
	if r == nil {
		return position{}, fmt.Errorf("no snapshot to install")
	}
	b := t.s.db.NewBatch()
	_ = b.Set(key(tableMeta, t.group, restoringKey), encodeMeta(r.meta, r.file), nil)
	if err := t.s.sync(b, t.group, func(*watermark) {}); err != nil {
		return position{}, err
	}
	view.Lock()
	defer view.Unlock()
	pos, err := t.importFile(r.file)
	if err != nil {
		return pos, t.s.fail(err) // the file was verified on receipt, so the disk is at fault
	}
	last, _ := t.logs.LastIndex()
	if err := t.installed(r, pos); err != nil {
		return pos, err
	}
	t.needsRestart.Store(last >= r.meta.Index)
	return pos, t.s.releaseReplaced()
}

// installed completes an install atomically: it writes the position and the snapshot record, and
// deletes the log and the marker.
func (t *snapshotStore) installed(r *received, pos position) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	b := t.s.db.NewBatch()
	_ = b.Set(key(tableMeta, t.group, positionKey), pos.encode(), nil)
	_ = b.Set(key(tableMeta, t.group, snapshotKey), encodeMeta(r.meta, ""), nil)
	_ = b.Delete(key(tableMeta, t.group, restoringKey), nil)
	_ = t.logs.removeAll(b)
	if last, _ := t.logs.LastIndex(); last > 0 || t.meta.Index > 0 { // the replica was not empty
		markLeftover(b, t.group)
		defer t.s.wakePurger()
	}
	if err := t.s.sync(b, t.group, func(at *watermark) { at.entry = logID{r.meta.Term, r.meta.Index} }); err != nil {
		return err
	}
	t.logs.reset()
	t.logs.setFloor(r.meta)
	t.meta, t.received = r.meta, nil
	if err := t.h.cfg.FS.Remove(t.path(r.file)); err != nil {
		t.h.cfg.Log.Warn("cannot delete a snapshot file", "file", r.file, "error", err)
	}
	return nil
}

// resume finishes an install that a crash has interrupted.
func (t *snapshotStore) resume() error {
	value, ok, err := t.s.get(key(tableMeta, t.group, restoringKey))
	if err != nil || !ok {
		return err
	}
	m, file, err := decodeMeta(value)
	if err != nil {
		return err
	}
	if _, err := t.h.cfg.FS.Stat(t.path(file)); err != nil {
		return fmt.Errorf("%w: group %d: %v", ErrHalfRestored, t.group, err)
	}
	pos, err := t.importFile(file)
	if err != nil {
		return fmt.Errorf("%w: group %d: %v", ErrHalfRestored, t.group, err)
	}
	return t.installed(&received{file, m}, pos)
}

// sink is the destination of one local or received snapshot.
type sink struct {
	t     *snapshotStore
	meta  raft.SnapshotMeta
	local bool // nothing is written: the record is the snapshot
	name  string
	file  vfs.File
	buf   *bufio.Writer
	done  bool
}

func (s *sink) ID() string { return s.meta.ID }

// errSnapshotRedundant means that the replica already has a received snapshot's last entry.
var errSnapshotRedundant = errors.New("consensus: the log already contains the snapshot's entries")

func (s *sink) Write(p []byte) (int, error) {
	if s.file == nil {
		var e raft.Log
		if s.t.logs.covered(s.meta.Index) || s.t.logs.GetLog(s.meta.Index, &e) == nil && e.Term == s.meta.Term {
			// Keep the log. Later entries may already be acknowledged, and an install would delete
			// them and replace newer data with older. This runs on Raft's main loop, so nothing is
			// appended concurrently.
			return 0, errSnapshotRedundant
		}
		s.name = s.t.newFile("received")
		f, err := s.t.h.cfg.FS.Create(s.t.path(s.name), vfs.WriteCategoryUnspecified)
		if err != nil {
			return 0, s.t.s.fail(err)
		}
		s.file, s.buf = f, bufio.NewWriterSize(f, 256<<10)
	}
	n, err := s.buf.Write(p)
	if err != nil {
		return n, s.t.s.fail(err)
	}
	return n, nil
}

// Close makes the snapshot durable. It verifies a received file, so that a damaged one is rejected
// while the old data still exists.
func (s *sink) Close() error {
	if s.done {
		return nil
	}
	s.done = true
	if s.local {
		return s.t.record(s.meta)
	}
	if s.file == nil {
		return io.ErrUnexpectedEOF
	}
	if err := s.flush(); err != nil {
		return s.t.s.fail(err)
	}
	if err := s.t.verify(s.name); err != nil {
		_ = s.t.h.cfg.FS.Remove(s.t.path(s.name))
		return err
	}
	s.t.mu.Lock()
	defer s.t.mu.Unlock()
	s.t.received = &received{s.name, s.meta}
	return nil
}

func (s *sink) flush() error {
	if err := s.buf.Flush(); err != nil {
		return err
	}
	if err := s.file.Sync(); err != nil {
		return err
	}
	if err := s.file.Close(); err != nil {
		return err
	}
	return syncDir(s.t.h.cfg.FS, s.t.h.snapshotDir())
}

func (s *sink) Cancel() error {
	if s.done || s.file == nil {
		return nil
	}
	s.done = true
	_ = s.file.Close()
	return s.t.h.cfg.FS.Remove(s.t.path(s.name))
}

// syncDir makes the names in a folder durable.
func syncDir(fs vfs.FS, name string) error {
	d, err := fs.OpenDir(name)
	if err != nil {
		return err
	}
	if err := d.Sync(); err != nil {
		_ = d.Close()
		return err
	}
	return d.Close()
}

// clearSnapshots deletes the files of interrupted transfers, except those whose install must be
// resumed.
func clearSnapshots(s *store, fs vfs.FS, dir string) error {
	keep := map[string]bool{}
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: []byte{tableMeta}, UpperBound: []byte{tableMeta + 1}})
	if err != nil {
		return s.fail(err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		if string(it.Key()[5:]) == restoringKey {
			if _, file, err := decodeMeta(it.Value()); err == nil {
				keep[file] = true
			}
		}
	}
	if err := it.Close(); err != nil {
		return s.fail(err)
	}
	names, err := fs.List(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if !keep[name] {
			if err := fs.Remove(fs.PathJoin(dir, name)); err != nil {
				return err
			}
		}
	}
	return nil
}
