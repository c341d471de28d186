package relay

import (
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/starling-im/starling/wire"
)

// A session waits with a new stack, however deep the handling of its last frame was. No collection
// runs before the measurement, because an idle node has hardly any.
func TestIdleSessionsHaveSmallStacks(t *testing.T) {
	if underRace {
		t.Log("the race detector makes stacks deeper")
		return
	}
	synctest.Test(t, func(t *testing.T) {
		const sessions, maxBytes = 1000, 3 << 10
		_, hub := newStore()
		defer hub.Close()
		runtime.GC()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		peers := make([]*peer, sessions)
		for i := range peers {
			peers[i] = start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: new(backend)})
		}
		synctest.Wait()
		runtime.GC() // sets the size of new stacks, from the average in use
		for _, p := range peers {
			p.send(&wire.Frame{Id: 1, Body: &wire.Frame_Ping{Ping: &wire.Ping{}}})
			p.recv()
		}
		synctest.Wait()
		runtime.ReadMemStats(&after)
		if each := (int(after.StackInuse) - int(before.StackInuse)) / sessions; each > maxBytes {
			t.Errorf("an idle session has %d bytes of stack, want at most %d", each, maxBytes)
		}
		for _, p := range peers {
			_ = p.conn.Close()
			<-p.end
		}
	})
}
