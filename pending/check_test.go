package pending

import (
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/wire"
)

// Check reports the violation of each invariant.
func TestCheckDetectsViolations(t *testing.T) {
	bubble(t, func(w *harness) {
		w.setPartitioned(true)
		w.send("alice", "1")
		w.send("bob", "2")
		time.Sleep(Patience + 10*time.Millisecond)
		w.expect("alice 1 accepted", "bob 2 accepted")
		q := w.q
		l := q.rooms[lobby]
		for want, change := range map[string]func() (undo func()){
			"of app demo total {sends:2":  func() func() { q.addUsage("demo", 1, 9); return func() { q.addUsage("demo", -1, -9) } },
			"sends total {sends:2":        func() func() { q.all.sends++; return func() { q.all.sends-- } },
			"records the position":        func() func() { l.sends[1].pos++; return func() { l.sends[1].pos-- } },
			"is already finished":         func() func() { s := l.sends[0]; l.sends[0] = nil; return func() { l.sends[0] = s } },
			"but its index has":           func() func() { l.users["carol"] = 1; return func() { delete(l.users, "carol") } },
			"bytes, but the counters are": func() func() { l.persisted++; return func() { l.persisted-- } },
			"next position to send":       func() func() { l.next += 9; return func() { l.next -= 9 } },
			"no retry is scheduled":       func() func() { timer := l.timer; l.timer, l.paused = nil, true; return func() { l.timer = timer } },
			"count 0 of rejected sends":   func() func() { q.rejections.order["demo"] = nil; return func() { delete(q.rejections.order, "demo") } },
			"1 rejected sends, but the eviction list has 0": func() func() {
				q.rejections.byRoom[lobby] = map[string]*rejection{"x": {err: wire.Errorf(wire.CodeNotMember, "no")}}
				return func() { delete(q.rejections.byRoom, lobby) }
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
