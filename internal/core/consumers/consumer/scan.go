package consumer

import (
	"iter"
	"maps"
	"time"

	"github.com/starling-im/starling/room"
)

// scanPageSize is how many records a scan reads at once.
const scanPageSize = 1024

// leadership is one term in which this node leads a group.
type leadership struct {
	term    uint64
	scan    Scan
	started time.Time // when scan started
	missed  bool      // a wake-up was dropped since then
}

// Scan is the position of a scan over the backlog records of a group. The zero Scan starts at the
// first record and covers all apps.
type Scan struct {
	app   string
	after room.ID
	done  bool
}

// ScanApp returns a Scan that covers the rooms of one app.
func ScanApp(app string) Scan { return Scan{app: app, after: room.ID{App: app}} }

// Done reports whether the scan has read its last record.
func (s Scan) Done() bool { return s.done }

// Groups returns the groups that this node leads.
func (t *Table[R]) Groups() iter.Seq[uint32] { return maps.Keys(t.groups) }

// Leads reports whether this node leads a group.
func (t *Table[R]) Leads(group uint32) bool { return t.groups[group] != nil }

// setLed drops the groups whose term has ended, with their rooms, and starts a scan of new ones.
func (t *Table[R]) setLed(led map[uint32]uint64) {
	before := len(t.groups)
	// If the term differs, another node may have led the group in between.
	maps.DeleteFunc(t.groups, func(id uint32, g *leadership) bool { return led[id] != g.term })
	if len(t.groups) < before {
		maps.DeleteFunc(t.rooms, func(key Key, _ R) bool { return !t.Leads(key.Group) })
	}
	for id, term := range led {
		if !t.Leads(id) {
			t.groups[id] = &leadership{term: term, started: time.Now()}
		}
	}
}

// scanGroups continues the scan of each group as far as the limits allow.
func (t *Table[R]) scanGroups() {
	for id, g := range t.groups {
		if g.scan.done && (g.missed || time.Since(g.started) >= t.cfg.RescanInterval) {
			g.scan, g.started, g.missed = Scan{}, time.Now(), false
		}
		for !g.scan.done && t.scanLimit() > 0 {
			g.scan = t.ScanPage(id, g.scan)
		}
	}
}

// scanLimit returns how many records the next page of a scan may have.
func (t *Table[R]) scanLimit() int {
	limit := min(scanPageSize, t.cfg.MaxQueued-len(t.queue))
	if t.cfg.MaxRooms > 0 {
		limit = min(limit, t.cfg.MaxRooms/2-len(t.rooms)-len(t.queue))
	}
	return limit
}

// ScanPage queues the rooms of a scan's next page and returns the new position. It releases the
// lock while it reads.
func (t *Table[R]) ScanPage(group uint32, s Scan) Scan {
	limit := t.scanLimit()
	if limit <= 0 {
		return s
	}
	t.cfg.Mu.Unlock()
	page := t.cfg.Store.Backlogs(group, s.after, limit)
	t.cfg.Mu.Lock()
	s.done = len(page) < limit
	for _, record := range page {
		if s.app != "" && record.ID.App != s.app {
			s.done = true
			break
		}
		t.enqueue(Key{group, record.ID}, 0)
		s.after = record.ID
	}
	return s
}
