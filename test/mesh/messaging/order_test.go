package messaging_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// Three regions chat while one is partitioned and rejoins. All clients see the same gapless order,
// and every send is acknowledged.
func TestOneOrderThroughPartitionAndHeal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		const perRegion = 300
		ctx, cancel := context.WithCancel(t.Context())
		var observers []*simcluster.Observer
		var senders sync.WaitGroup
		for i := range w.Peers {
			c := w.Dial(fmt.Sprint("user-", i), i)
			observers = append(observers, w.Observe(ctx, c, "lobby"))
			senders.Go(func() {
				for k := range perRegion {
					_, err := c.Publish(ctx, client.Message{Room: "lobby", ID: fmt.Sprintf("%d-%d", i, k), Content: fmt.Sprint("hello ", k)})
					if err != nil {
						t.Errorf("send %d-%d: %v", i, k, err)
					}
				}
			})
			t.Cleanup(func() { _ = c.Close() })
		}
		time.Sleep(10 * time.Second) // virtual time; the chat is in progress
		w.Net.Cut([]string{"10.0.0.1"}, []string{"10.0.1.1", "10.0.2.1"})
		time.Sleep(20 * time.Second)
		w.Net.Heal()
		senders.Wait()
		const all = 3 * perRegion
		for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
			if len(observers[0].Events(t)) >= all && len(observers[1].Events(t)) >= all && len(observers[2].Events(t)) >= all {
				break
			}
		}
		first := observers[0].Events(t)
		for i, o := range observers {
			seen := o.Events(t)
			if len(seen) != all {
				t.Errorf("%s saw %d events, want %d", w.Peers[i].Region, len(seen), all)
			}
			for k := range seen {
				if seen[k] != first[k] {
					t.Fatalf("seq %d is %q in %s and %q in %s", k+1, seen[k], w.Peers[i].Region, first[k], w.Peers[0].Region)
				}
			}
		}
		cancel()
		for _, o := range observers {
			<-o.Done
		}
		w.StopAll()
	})
}

// A device pipelines sends while leaders are killed and partitioned. The room has its messages in
// send order.
func TestOwnSendsKeepTheirOrder(t *testing.T) {
	t.Parallel()
	for seed := range simcluster.Rounds(2, 100) {
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 2))
			w := simcluster.NewWorld(t, "fra", "iad", "sin")
			for _, p := range w.Peers {
				w.Start(p.ID)
			}
			room := fmt.Sprint("room-", seed)
			c := w.Dial("alice", 2)
			var mu sync.Mutex
			var seqs []uint64
			var open sync.WaitGroup
			send := func(d time.Duration) {
				for until := time.Now().Add(d); time.Now().Before(until); {
					mu.Lock()
					i := len(seqs)
					seqs = append(seqs, 0)
					mu.Unlock()
					open.Add(1)
					c.Send(t.Context(), client.Message{Room: room, Content: fmt.Sprint(i)}, func(a client.Ack, err error) {
						defer open.Done()
						mu.Lock()
						defer mu.Unlock()
						if seqs[i] = a.Seq; err != nil {
							t.Errorf("seed %d, send %d: %v", seed, i, err)
						}
					})
					time.Sleep(time.Duration(rng.IntN(40)) * time.Millisecond)
				}
			}
			send(3 * time.Second)
			for _, id := range []string{"fra-1", "iad-1"} {
				if rng.IntN(2) == 0 {
					w.Kill(id, 0)
					send(5 * time.Second)
					w.Start(id)
				} else {
					w.Net.Cut([]string{w.Host(id)}, []string{w.Host("fra-1"), w.Host("iad-1"), w.Host("sin-1")})
					send(8 * time.Second)
					w.Net.Heal()
				}
				send(6 * time.Second)
			}
			open.Wait()
			for i := 1; i < len(seqs); i++ {
				if seqs[i] <= seqs[i-1] {
					t.Errorf("seed %d: send %d has seq %d, the one before it %d", seed, i, seqs[i], seqs[i-1])
				}
			}
			_ = c.Close()
			w.StopAll()
		})
	}
}
