package relay

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

// TestChecksDetectCorruption violates each invariant once and expects the matching error.
func TestChecksDetectCorruption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, a := newFakeNode(), NewAdmission(AdmissionConfig{})
		defer w.hub.Close()
		go w.signals.Run(t.Context())
		g := w.connect(t, a, Peer{App: "demo", User: "alice"}, Limits{})
		defer g.leave()
		g.request(t, &wire.Frame{Id: 1, Body: &wire.Frame_Follow{Follow: &wire.Follow{Room: "r", Signals: true}}})
		g.request(t, &wire.Frame{Id: 2, Body: &wire.Frame_Publish{Publish: &wire.Publish{Room: "r", ClientMsgId: "1", Kind: wire.Kind_KIND_MESSAGE}}})
		time.Sleep(time.Second)
		w.check(t, a, g.session)

		s, topic, received := g.session, w.hub.topics[theRoom], w.signals.all[Subject{App: "demo", Room: "r"}]
		add := func(n *int, by int) func() (undo func()) {
			return func() func() { *n += by; return func() { *n -= by } }
		}
		c := topic.waiting[0]
		for want, change := range map[string]func() (undo func()){
			"invalid subscription counts":     add(&topic.clients, 7),
			"subscriptions, but the counter":  add(&w.hub.subscribers, 1),
			"rooms: the counters of the apps": add(&w.hub.apps.held, 1),
			"counters are map[demo:1 x:1]": func() func() {
				w.hub.apps.take("x")
				return func() { w.hub.apps.release("x") }
			},
			"the event caches use": func() func() { w.hub.bytes.Add(1); return func() { w.hub.bytes.Add(-1) } },
			"does not match its counters": func() func() {
				topic.account(5)
				return func() { topic.account(-5) }
			},
			"event cache block": func() func() { topic.blocks[0].ends[0]++; return func() { topic.blocks[0].ends[0]-- } },
			"the next seq is":   func() func() { c.after--; return func() { c.after++ } },
			"of an ended session": func() func() {
				s.late.session.Store(nil)
				return func() { s.late.session.Store(s) }
			},
			"workers are running":                add(&w.hub.pump.busy, 1000),
			"alice: the session has 17 requests": add(&s.requests, 17),
			"send counts: 65 in progress":        add(&s.sends.open, 65),
			"subscriptions, the limit is 0":      add(&s.cfg.Limits.Follows, -s.cfg.Limits.Follows),
			"no writer is running":               func() func() { s.ready = append(s.ready, c); return func() { s.ready = s.ready[:0] } },
			"no reader is running":               func() func() { s.behind = append(s.behind, c); return func() { s.behind = nil } },
			"subscription 1 is still registered": func() func() { c.ended = true; return func() { c.ended = false } },
			"counters of sends in progress":      add(&a.open.held, 1),
			"the timer queue has":                func() func() { d := w.signals.due; w.signals.due = nil; return func() { w.signals.due = d } },
			"wrong position in the timer queue":  add(&received.index, 1),
			"but the subscriber index has 1": func() func() {
				all := received.audience
				received.audience = nil
				return func() { received.audience = all }
			},
			"its total counter is 2": add(&received.state.sessions, 1),
			"0 bytes, but the byte counter is 5": func() func() {
				w.signals.liveBytes.add("demo", 5)
				return func() { w.signals.liveBytes.add("demo", -5) }
			},
			"0 live messages use 0 bytes": add(&received.state.batch.bytes, 9),
		} {
			undo := change()
			if err := w.inconsistent(a, s); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
			undo()
			w.check(t, a, s)
		}
	})
}
