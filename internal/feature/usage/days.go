package usage

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/peerop"
)

const (
	// notePrefix is the first byte of the keys of stored counters.
	notePrefix = 'u'
	// retentionDays is how long counters are kept.
	retentionDays = 93
)

// days holds the daily counters of this node and the replicas of other nodes'.
type days struct {
	records map[peerop.UsageKey]*day
	version uint64 // counts changes since the node started
}

type day struct {
	counters peerop.UsageCounters
	version  uint64 // of days, at the last change
	saved    bool
}

// add adds to the counters of a key. The peak is a maximum, not a sum.
func (d *days) add(k peerop.UsageKey, delta peerop.UsageCounters) {
	var next peerop.UsageCounters
	if r := d.records[k]; r != nil {
		next = r.counters
	}
	for i, n := range delta {
		if i == peerop.UsagePeak {
			next[i] = max(next[i], n)
		} else {
			next[i] += n
		}
	}
	d.merge(k, next)
}

// merge raises the counters of a key to c wherever c is greater.
func (d *days) merge(k peerop.UsageKey, c peerop.UsageCounters) {
	r := d.records[k]
	if r == nil {
		if d.records == nil {
			d.records = map[peerop.UsageKey]*day{}
		}
		r = new(day)
		d.records[k] = r
	}
	if c = newest(r.counters, c); c != r.counters {
		d.version++
		*r = day{counters: c, version: d.version}
	}
}

// newest merges two versions of the same counters.
func newest(a, b peerop.UsageCounters) peerop.UsageCounters {
	for i := range a {
		a[i] = max(a[i], b[i])
	}
	return a
}

// unsaved returns the records that changed since the last call.
func (d *days) unsaved() (notes []consensus.Note) {
	for k, r := range d.records {
		if !r.saved {
			counters := r.counters[:]
			if slices.Max(counters[peerop.UsageInputTokens:]) == 0 {
				counters = counters[:peerop.UsageInputTokens] // the format below feature level 2
			}
			value, _ := json.Marshal(counters) // an array of numbers cannot fail
			notes = append(notes, consensus.Note{Key: noteKey(k), Value: value})
			r.saved = true
		}
	}
	return notes
}

// load adds a stored record. It ignores formats of later releases.
func (d *days) load(n consensus.Note) {
	parts := bytes.Split(n.Key[1:], []byte{0})
	var c peerop.UsageCounters
	if err := json.Unmarshal(n.Value, &c); err != nil || len(parts) != 3 {
		return
	}
	k := peerop.UsageKey{Day: string(parts[0]), App: string(parts[1]), Node: string(parts[2])}
	d.merge(k, c)
	d.records[k].saved = true
}

// drop removes the selected records, and returns the notes that delete
// them from the disk.
func (d *days) drop(selected func(peerop.UsageKey) bool) (notes []consensus.Note) {
	for k := range d.records {
		if selected(k) {
			notes = append(notes, consensus.Note{Key: noteKey(k)})
			delete(d.records, k)
		}
	}
	return notes
}

func noteKey(k peerop.UsageKey) []byte {
	return bytes.Join([][]byte{append([]byte{notePrefix}, k.Day...), []byte(k.App), []byte(k.Node)}, []byte{0})
}

// Open loads the stored counters.
func (m *Meter) Open() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	err := m.cfg.Replicas.Host().Notes([]byte{notePrefix}, func(n consensus.Note) error {
		m.days.load(n)
		return nil
	})
	if err != nil {
		return fmt.Errorf("reading usage counters from the data folder: %w", err)
	}
	return nil
}

// save writes the counters that have changed to disk.
func (m *Meter) save() {
	m.saving <- struct{}{}
	defer func() { <-m.saving }()
	m.mu.Lock()
	notes := m.days.unsaved()
	m.mu.Unlock()
	if len(notes) > 0 && m.cfg.Replicas.Host().Keep(notes...) != nil {
		m.cfg.Log.Warn("cannot write usage counters to disk") // the failed write stops the node
	}
}

// expire deletes counters older than retentionDays, and late ones of deleted apps.
func (m *Meter) expire() {
	first := m.cfg.Cluster.Clock.Cutoff(0).UTC().AddDate(0, 0, -retentionDays).Format(time.DateOnly)
	// After a failure, the next start loads and expires them again.
	_ = m.deleteDays(func(k peerop.UsageKey) bool { return k.Day < first || m.cfg.Cluster.State().Deleted(k.App) })
}
