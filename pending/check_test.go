package pending

import (
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/wire"
)

// TestCheckBites breaks each thing that Check looks at, once.
func TestCheckBites(t *testing.T) {
	bubble(t, func(w *world) {
		w.set(true)
		w.send("alice", "1")
		w.send("bob", "2")
		time.Sleep(Patience + 10*time.Millisecond)
		w.expect("alice 1 accepted", "bob 2 accepted")
		q := w.q
		l := q.lanes[lobby]
		for want, change := range map[string]func() (undo func()){
			"of app demo total {sends:2":  func() func() { q.use("demo", 1, 9); return func() { q.use("demo", -1, -9) } },
			"sends total {sends:2":        func() func() { q.all.sends++; return func() { q.all.sends-- } },
			"records the position":        func() func() { l.sends[1].place++; return func() { l.sends[1].place-- } },
			"is already finished":         func() func() { s := l.sends[0]; l.sends[0] = nil; return func() { l.sends[0] = s } },
			"but its index has":           func() func() { l.users["carol"] = 1; return func() { delete(l.users, "carol") } },
			"bytes, but the counters are": func() func() { l.kept++; return func() { l.kept-- } },
			"next position to send":       func() func() { l.next += 9; return func() { l.next -= 9 } },
			"no retry is scheduled":       func() func() { timer := l.timer; l.timer, l.held = nil, true; return func() { l.timer = timer } },
			"count 0 of rejected sends":   func() func() { q.refusals.order["demo"] = nil; return func() { delete(q.refusals.order, "demo") } },
			"1 rejected sends, but the eviction list has 0": func() func() {
				q.refusals.byRoom[lobby] = map[string]*refusal{"x": {err: wire.Errorf(wire.CodeNotMember, "no")}}
				return func() { delete(q.refusals.byRoom, lobby) }
			},
		} {
			q.mu.Lock()
			undo := change()
			q.mu.Unlock()
			if err := q.Check(); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
			q.mu.Lock()
			undo()
			q.mu.Unlock()
			w.check()
		}
	})
}
