package revocations

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/wire"
)

// The key of a table's position is notePrefix, the app and a zero byte. That of a row adds the kind
// and the ID. A value is noteVersion and then uvarints: an epoch, a seq and, in a row, the two times.
const (
	notePrefix  = 'V'
	noteVersion = 1
)

// position is a place in an app's log. Epoch is 0 before the first read.
type position struct{ Epoch, Seq uint64 }

// row is a merged entry. The log has it up to seq, or lacks it if seq is 0.
type row struct {
	at, until int64
	seq       uint64
}

type orderedKey struct {
	seq uint64
	key entry.Key
}

// table is this node's copy of one app's log, in memory and on the disk.
type table struct {
	app      string
	host     replica.Host
	wake     chan struct{} // asks the follower to look at the log
	closed   chan struct{}
	followed bool       // used by Mirror.Run only
	writing  sync.Mutex // orders changes with their notes; taken before mu

	mu       sync.RWMutex
	rows     map[entry.Key]row
	counts   map[entry.Kind]int
	unlogged map[entry.Key]bool
	order    []orderedKey // by seq; an element is obsolete if its row has another seq
	position position
	complete bool // the node has once had the whole log
	saved    bool // the disk has a position, which implies complete
}

func tablePrefix(app string) []byte { return append(append([]byte{notePrefix}, app...), 0) }

func noteValue(numbers ...uint64) []byte {
	value := []byte{noteVersion}
	for _, n := range numbers {
		value = binary.AppendUvarint(value, n)
	}
	return value
}

func parseNote(value []byte) (numbers [4]uint64, _ error) {
	if value[0] != noteVersion {
		return numbers, wire.Errorf(wire.CodeNewerFormat, "a stored revocation has format %d; this release supports format %d", value[0], noteVersion)
	}
	value = value[1:]
	for i := range numbers {
		n, size := binary.Uvarint(value)
		numbers[i], value = n, value[max(size, 0):]
	}
	return numbers, nil
}

// loadTable reads a table. It deletes the sign-outs of devices that have expired by now.
func loadTable(host replica.Host, app string, now time.Time) (*table, error) {
	t := &table{
		app: app, host: host, wake: make(chan struct{}, 1), closed: make(chan struct{}),
		rows: map[entry.Key]row{}, counts: map[entry.Kind]int{}, unlogged: map[entry.Key]bool{},
	}
	prefix := tablePrefix(app)
	err := host.Notes(prefix, func(n consensus.Note) error { // the position sorts first
		numbers, err := parseNote(n.Value)
		at, rest := position{numbers[0], numbers[1]}, n.Key[len(prefix):]
		if len(rest) == 0 {
			t.position, t.complete, t.saved = at, true, true
			return err
		}
		if at.Epoch != t.position.Epoch {
			at.Seq = 0
		}
		t.setLocked(entry.Key{Kind: entry.Kind(rest[0]), ID: entry.ID(rest[1:])}, row{int64(numbers[2]), int64(numbers[3]), at.Seq})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("reading the revocations of app %q: %w", app, err)
	}
	slices.SortFunc(t.order, func(a, b orderedKey) int { return cmp.Compare(a.seq, b.seq) })
	return t, t.dropExpired(now)
}

func deleteTable(host replica.Host, app string) error {
	var notes []consensus.Note
	err := host.Notes(tablePrefix(app), func(n consensus.Note) error {
		notes = append(notes, consensus.Note{Key: slices.Clone(n.Key)})
		return nil
	})
	if err != nil || len(notes) == 0 {
		return err
	}
	return host.Keep(notes...)
}

// close ends all changes.
func (t *table) close() {
	t.writing.Lock()
	defer t.writing.Unlock()
	close(t.closed)
}

// change runs update under the lock, and writes the notes that it returns.
func (t *table) change(update func() []consensus.Note) error {
	t.writing.Lock()
	defer t.writing.Unlock()
	select {
	case <-t.closed:
		return cluster.NoApp(t.app)
	default:
	}
	t.mu.Lock()
	notes := update()
	t.mu.Unlock()
	if len(notes) == 0 {
		return nil
	}
	return t.host.Keep(notes...)
}

func (t *table) rowKey(key entry.Key) []byte {
	return append(append(tablePrefix(t.app), byte(key.Kind)), key.ID[:]...)
}

func (t *table) setLocked(key entry.Key, r row) {
	if _, exists := t.rows[key]; !exists {
		t.counts[key.Kind]++
	}
	if t.rows[key] = r; r.seq == 0 {
		t.unlogged[key] = true
		return
	}
	delete(t.unlogged, key)
	if t.order = append(t.order, orderedKey{r.seq, key}); len(t.order) > 2*len(t.rows) {
		t.order = slices.DeleteFunc(t.order, func(o orderedKey) bool { return t.rows[o.key].seq != o.seq })
	}
}

// merge adds entries, and returns those that were new. upto is nil unless the entries are all that
// the log has between the table's position and upto.
func (t *table) merge(entries []entry.Entry, upto *position) (added []entry.Entry, err error) {
	err = t.change(func() (notes []consensus.Note) {
		if upto != nil && (upto.Epoch != t.position.Epoch || upto.Seq <= t.position.Seq) {
			return nil // a concurrent read was faster
		}
		for _, e := range entries {
			old, known := t.rows[e.Key], t.entryLocked(e.Key)
			merged := e.Merge(known)
			next := row{merged.At, merged.Until, old.seq}
			if merged != known {
				added, next.seq = append(added, e), 0
			}
			if logHasAll := merged == e || old.seq != 0; upto != nil && next.seq == 0 && logHasAll {
				next.seq = upto.Seq
			}
			if next != old {
				t.setLocked(e.Key, next)
				notes = append(notes, consensus.Note{Key: t.rowKey(e.Key), Value: noteValue(t.position.Epoch, next.seq, uint64(next.at), uint64(next.until))})
			}
		}
		if upto == nil {
			return notes
		}
		t.position = *upto
		return append(notes, t.savePositionLocked()...)
	})
	return added, err
}

func (t *table) savePositionLocked() []consensus.Note {
	if t.saved = t.complete; !t.saved {
		return nil
	}
	return []consensus.Note{{Key: tablePrefix(t.app), Value: noteValue(t.position.Epoch, t.position.Seq)}}
}

// restart prepares for reading another epoch of the log from its start. No entry is dropped.
func (t *table) restart(epoch uint64) error {
	return t.change(func() []consensus.Note {
		if t.position.Epoch == epoch {
			return nil
		}
		t.position, t.order = position{Epoch: epoch}, nil
		for key, r := range t.rows {
			t.setLocked(key, row{at: r.at, until: r.until})
		}
		return t.savePositionLocked()
	})
}

// markComplete records that the node has had the whole log.
func (t *table) markComplete() error {
	return t.change(func() []consensus.Note {
		if t.complete = true; t.saved {
			return nil
		}
		return t.savePositionLocked()
	})
}

// dropExpired deletes the sign-outs of devices that would have expired anyway.
func (t *table) dropExpired(now time.Time) error {
	return t.change(func() (notes []consensus.Note) {
		for key, r := range t.rows {
			if key.Kind == entry.SignOut && r.until < now.UnixMilli() {
				delete(t.rows, key)
				delete(t.unlogged, key)
				t.counts[key.Kind]--
				notes = append(notes, consensus.Note{Key: t.rowKey(key)})
			}
		}
		return notes
	})
}

func (t *table) entryLocked(key entry.Key) entry.Entry {
	r := t.rows[key]
	return entry.Entry{Key: key, At: r.at, Until: r.until}
}

func (t *table) entry(key entry.Key) entry.Entry {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.entryLocked(key)
}

func (t *table) isComplete() bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.complete
}

func (t *table) at() position {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.position
}

func (t *table) countUnlogged() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.unlogged)
}

// unloggedEntries returns the entries that the log lacks.
func (t *table) unloggedEntries() (entries []entry.Entry) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for key := range t.unlogged {
		entries = append(entries, t.entryLocked(key))
	}
	return entries
}

// lacking returns those of the entries that the log lacks, or an error if the table has no space for them.
func (t *table) lacking(entries []entry.Entry) (lacks []entry.Entry, _ error) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, e := range entries {
		r, exists := t.rows[e.Key]
		if !exists && t.counts[e.Kind] >= MaxEntries {
			return nil, wire.Errorf(wire.CodeTooMany, "the revocation log of app %q has %d entries of this kind, which is the limit", t.app, MaxEntries)
		}
		if known := t.entryLocked(e.Key); r.seq == 0 || e.Merge(known) != known {
			lacks = append(lacks, e)
		}
	}
	return lacks, nil
}

// page returns about maxPageEntries logged entries after a position, or from the start if that is in
// another epoch. They are all up to the returned position.
func (t *table) page(after position) (entries []entry.Entry, upto position, more bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if after.Epoch != t.position.Epoch {
		after.Seq = 0
	}
	first, _ := slices.BinarySearchFunc(t.order, after.Seq+1, func(o orderedKey, seq uint64) int { return cmp.Compare(o.seq, seq) })
	whole, last := 0, after.Seq // entries[:whole] have the seqs up to last
	for i, o := range t.order[first:] {
		if t.rows[o.key].seq == o.seq {
			entries = append(entries, t.entryLocked(o.key))
		}
		if len(entries) > maxPageEntries && whole > 0 {
			return entries[:whole], position{t.position.Epoch, last}, true
		}
		if next := first + i + 1; next == len(t.order) || t.order[next].seq != o.seq {
			whole, last = len(entries), o.seq
		}
	}
	return entries, t.position, false
}
