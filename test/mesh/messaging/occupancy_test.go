package messaging_test

import (
	"testing"
	"testing/synctest"
	"time"
)

// Each node has a user of its own, and one more user has a device on every node.
func TestUserOnSeveralNodesCountsOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newCrowd(t, "fra", "iad", "sin", "sin")
		defer w.end()
		nodes := len(w.Peers)
		expect := func(step string, sessions, users int) {
			t.Helper()
			w.see(0, sessions, 15*time.Second, nothing)
			for i, o := range w.onlookers {
				o.mu.Lock()
				if o.now.Users != users {
					t.Errorf("%s: onlooker %d sees %d users, want %d", step, i, o.now.Users, users)
				}
				o.mu.Unlock()
			}
		}
		for i := range nodes {
			device := w.Dial("mei", i)
			w.clients = append(w.clients, device)
			onlook(w.World, device, "lobby", nothing)
		}
		expect("on all nodes", 2*nodes, nodes+1)
		time.Sleep(time.Minute)
		expect("after some renewals", 2*nodes, nodes+1)
		for _, device := range w.clients[nodes+1:] {
			ok(t, device.Close())
		}
		w.clients = w.clients[:nodes+1]
		expect("on one node", nodes+1, nodes+1)
	})
}
