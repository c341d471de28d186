package dirsync

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"strings"
	"sync"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
)

// An ordinary node keeps a journal of the changes that it has applied. After a recovery with loss, it
// shows exactly which changes the directory lacks; see repeat.go.

// noteJournal, with its version, precedes the seq in the key of a journalEntry.
const noteJournal = "J1"

// journalEntry is one event of the directory's log.
type journalEntry struct {
	seq   uint64
	MsgID string `json:"msg_id"` // it depends on all earlier events
	// The other fields are set only if the change has had an effect and may be repeated.
	ID     string          `json:"id,omitzero"`
	Stamp  string          `json:"stamp,omitzero"`
	Change json.RawMessage `json:"change,omitempty"`

	// These are not stored.
	at      int64    // the time of the event
	changed []string // the subjects that it has overwritten
}

func journalEntryOf(e *wire.Event, a Applied) journalEntry {
	entry := journalEntry{seq: e.Seq, MsgID: e.MsgId, at: e.TsMs}
	if a.New == a.Old {
		return entry
	}
	if isRepeatable(a.Old, a.Change) {
		entry.ID, entry.Stamp, entry.Change = e.ClientMsgId, e.Type, directory.Encode(a.Change)
	}
	if isRepair := strings.HasPrefix(e.ClientMsgId, repeatedPrefix) || strings.HasPrefix(e.ClientMsgId, resubmittedPrefix); !isRepair {
		entry.changed = changedSubjects(a)
	}
	return entry
}

func journalKey(seq uint64) []byte { return binary.BigEndian.AppendUint64([]byte(noteJournal), seq) }

// journal holds the notes that wait for the disk, so that a slow disk delays no change.
type journal struct {
	writing sync.Mutex // orders the writes; taken before mu
	mu      sync.Mutex
	notes   []consensus.Note
	added   chan struct{}
}

// record adds entries to the journal, and deletes those up to obsolete that follow the last of them.
func (d *Directory) record(entries []journalEntry, obsolete uint64) {
	d.journal.mu.Lock()
	defer d.journal.mu.Unlock()
	for _, e := range entries {
		value, _ := json.Marshal(e) // strings and valid JSON
		d.journal.notes = append(d.journal.notes, consensus.Note{Key: journalKey(e.seq), Value: value})
	}
	for seq := entries[len(entries)-1].seq + 1; seq <= obsolete; seq++ {
		d.journal.notes = append(d.journal.notes, consensus.Note{Key: journalKey(seq)})
	}
	select {
	case d.journal.added <- struct{}{}:
	default:
	}
}

func (d *Directory) flushJournal() error {
	d.journal.writing.Lock()
	defer d.journal.writing.Unlock()
	d.journal.mu.Lock()
	notes := d.journal.notes
	d.journal.notes = nil
	d.journal.mu.Unlock()
	if len(notes) == 0 {
		return nil
	}
	return d.cfg.Replicas.Host().Keep(notes...)
}

// writeJournal writes new entries until ctx ends.
func (d *Directory) writeJournal(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-d.journal.added:
		case <-ctx.Done():
		}
		_ = d.flushJournal() // a failure of the disk stops the node
	}
}

// lostEntries returns the entries of the journal that a log lacks, in order. log starts at seq 1.
func (d *Directory) lostEntries(log []journalEntry) (lost []journalEntry, _ error) {
	if err := d.flushJournal(); err != nil {
		return nil, err
	}
	err := d.cfg.Replicas.Host().Notes([]byte(noteJournal), func(n consensus.Note) error {
		e := journalEntry{seq: binary.BigEndian.Uint64(n.Key[len(noteJournal):])}
		err := json.Unmarshal(n.Value, &e)
		if e.seq > uint64(len(log)) || log[e.seq-1].MsgID != e.MsgID {
			lost = append(lost, e)
		}
		return err
	})
	return lost, err
}
