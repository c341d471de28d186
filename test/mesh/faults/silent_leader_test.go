package faults_test

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A leader stops responding while users on all other nodes, with and without a replica, each await
// the response to one message and one query. The next leader responds long before the links to the
// old one time out.
func TestNobodyWaitsForSilentLeader(t *testing.T) {
	t.Parallel()
	const elected, known, asked = 3 * time.Second, 2 * time.Second, 3 * time.Second // allows for a split vote
	for range simcluster.Rounds(3, 50) {
		synctest.Test(t, func(t *testing.T) {
			w := simcluster.NewRegion(t, 5)
			for _, p := range w.Peers {
				w.Start(p.ID)
			}
			p := w.Until("a leader at home", 20*time.Second, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Next == "" })
			time.Sleep(5 * time.Second) // wait for node discovery
			var rest []string
			var users []*client.Client
			for i, peer := range w.Peers {
				if peer.ID != p.Leader {
					rest = append(rest, w.Host(peer.ID))
					users = append(users, w.Dial("user-"+peer.ID, i))
				}
			}
			for _, c := range users {
				_, err := c.Publish(t.Context(), client.Message{Room: "lobby", Content: "hello"})
				ok(t, err)
			}
			w.Net.Cut([]string{w.Host(p.Leader)}, rest)
			cut := time.Now()
			var waiting sync.WaitGroup
			took, read := make([]time.Duration, len(users)), make([]time.Duration, len(users))
			for i, c := range users {
				waiting.Go(func() {
					if _, err := c.History(t.Context(), "lobby", 0, 1, client.Linearizable()); err != nil {
						t.Error(err)
					}
					read[i] = time.Since(cut)
				})
				waiting.Go(func() {
					if _, err := c.Publish(t.Context(), client.Message{Room: "lobby", Content: "are you there?"}); err != nil {
						t.Error(err)
					}
					took[i] = time.Since(cut)
				})
			}
			waiting.Wait()
			if slices.Max(took) > elected+known || slices.Max(read) > elected+asked+known {
				t.Error("that is too long")
			}
			t.Logf("acks after %v, reads after %v", took, read)
			w.Net.Heal()
			for _, c := range users {
				_ = c.Close()
			}
			w.StopAll()
		})
	}
}
