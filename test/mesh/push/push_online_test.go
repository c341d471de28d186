package push_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// The leader of an inbox knows of a session on another node without asking, whatever has happened to it.
func TestInboxLeaderKnowsWhoIsConnected(t *testing.T) {
	simcluster.InPushWorld(t, threePushRegions, func(w *simcluster.PushWorld) { w.Sync = true }, func(t *testing.T, w *simcluster.PushWorld) {
		user := w.KeptIn("sin")
		phone, session, unread := w.Device(user, provider.FCM), connectAt(w, user, 0), 0
		group(w, "~iad/team", user)
		expectWait := func(what string, wait time.Duration) {
			t.Helper()
			time.Sleep(15 * time.Second)
			calls := w.PeerCalls(func() {
				post(w, "~iad/team", what)
				w.Expect(what, wait, phone)
			})
			if calls[peerop.ConnectedUsers.Name] > 0 {
				t.Errorf("%s: a push made the calls %v", what, calls)
			}
			unread++
		}
		expectLate := func(what string) {
			t.Helper()
			expectWait(what, 25*time.Second)
			w.Expect(what, 10*time.Second, phone, fmt.Sprintf("alice: %s (%d)", what, unread))
		}
		expectLate("connected")
		restart(w, "sin-1")
		expectLate("after a new term")
		stall(w, "iad-1")
		time.Sleep(time.Minute)
		w.Net.Heal()
		expectLate("after a new link")
		w.MoveInboxAway(user)
		expectLate("after a move")

		expectWait("leaving", 5*time.Second)
		ok(t, session.Close())
		w.Expect("the last session has ended", simcluster.PushSettles, phone, fmt.Sprintf("alice: leaving (%d)", unread))
	})
}

func TestSessionOnADeadNodeDelaysNoPush(t *testing.T) {
	simcluster.InPushWorld(t, threePushRegions, nil, func(t *testing.T, w *simcluster.PushWorld) {
		user := w.KeptIn("iad")
		phone := w.Device(user, provider.FCM)
		connectAt(w, user, w.PeerIndex("sin-1"))
		group(w, "~iad/team", user)
		w.Kill("sin-1", 0)
		time.Sleep(20 * time.Second)
		post(w, "~iad/team", "hello")
		w.Expect("after the node has died", simcluster.PushSettles, phone, "alice: hello (1)")
	})
}
