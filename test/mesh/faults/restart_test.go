package faults_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A node is repeatedly killed at random times and restarted from its disk. A subscriber that uses
// only this node still receives every event promptly.
func TestFollowerOfANodeThatComesBack(t *testing.T) {
	t.Parallel()
	for seed := range simcluster.Rounds(8, 400) {
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 1))
			w := simcluster.NewWorld(t, "fra", "iad", "sin")
			for _, p := range w.Peers {
				w.Start(p.ID)
			}
			ctx, cancel := context.WithCancel(t.Context())
			room := fmt.Sprint("room-", seed) // in any region's group
			sender, reader := w.Dial("alice", 2), w.Dial("bob", 0)
			_, err := sender.Publish(ctx, client.Message{Room: room, Content: "first"})
			ok(t, err)
			seen := w.Observe(ctx, reader, room)
			sent := 1
			say := func(d time.Duration) {
				for until := time.Now().Add(d); time.Now().Before(until); sent++ {
					_, err := sender.Publish(ctx, client.Message{Room: room, Content: fmt.Sprint(sent)})
					ok(t, err)
				}
			}
			say(time.Duration(rng.IntN(3000)) * time.Millisecond)
			w.Kill("fra-1", 0)
			say(time.Duration(rng.IntN(4000)) * time.Millisecond)
			w.Start("fra-1")
			say(time.Duration(rng.IntN(3000)) * time.Millisecond)
			for deadline := time.Now().Add(20 * time.Second); len(seen.Events(t)) < sent && time.Now().Before(deadline); {
				time.Sleep(50 * time.Millisecond)
			}
			if n := len(seen.Events(t)); n < sent {
				t.Errorf("seed %d: the follower has %d of %d events, 20 s after the last", seed, n, sent)
			}
			cancel()
			<-seen.Done
			_ = sender.Close()
			_ = reader.Close()
			w.StopAll()
		})
	}
}
