package consensus

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// The test violates each invariant of Check once.
func TestCheckDetectsViolations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil, "a")
		c.startAll(Group{ID: 1, Voters: []string{"a"}})
		defer c.stopAll()
		c.mustPropose(c.leader(1), 1, 3, "x")
		synctest.Wait() // so that no goroutine reads the fields changed below
		h := c.host("a")
		g := h.group(1)
		l := g.logs
		num := func(n *uint64, by uint64) func() (undo func()) {
			return func() func() { *n += by; return func() { *n -= by } }
		}
		for want, change := range map[string]func() (undo func()){
			"newest known epoch":     num(&g.epoch, 1),
			"marked as durable":      num(&h.s.watermarks.get(1).synced, 9),
			"ends at entry 0 (index": num(&l.floor.Index, 1),
			"is applied":             num(&g.fsm.pos.index, 99),
			"sizes":                  num(&l.last, 1),
			"the log has a gap": func() func() {
				first, each, all, recent, bytes := l.first, l.sizes.each, l.sizes.total, l.recent, l.bytes
				l.first, l.recent, l.bytes = first+1, nil, 0
				l.sizes.dropFirst(1)
				return func() { l.first, l.sizes, l.recent, l.bytes = first, sizes{each, all}, recent, bytes }
			},
			"expected entry": func() func() {
				e := l.recent[1]
				l.recent[1] = &raft.Log{Index: 77}
				return func() { l.recent[1] = e }
			},
			"entries and uses":  func() func() { l.bytes++; return func() { l.bytes-- } },
			"0 commands use":    func() func() { g.proposer.bytes++; return func() { g.proposer.bytes-- } },
			"is proposing them": func() func() { g.proposer.waiting = make([]proposal, 1); return func() { g.proposer.waiting = nil } },
			"0 requests use":    func() func() { g.requests.bytes++; return func() { g.requests.bytes-- } },
			"is sending them":   func() func() { g.requests.queue = make([]queuedRequest, 1); return func() { g.requests.queue = nil } },
		} {
			undo := change()
			if err := h.Check(); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
			undo()
			if err := h.Check(); err != nil {
				t.Fatal(err)
			}
		}
	})
}
