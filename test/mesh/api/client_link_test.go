package api_test

import (
	"context"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// At 32 kbit/s, one connection carries ten full pages and the largest messages.
func TestSlowLinkKeepsItsConnection(t *testing.T) {
	t.Parallel()
	for _, transport := range []string{client.QUIC, client.WebSocket} {
		t.Run(transport, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, phone := simcluster.NewWorld(t, "fra"), netip.MustParseAddr("10.0.0.11")
				w.Transport, w.IdleClients = transport, true
				w.Net = simnet.New(t, simnet.Options{Latency: w.Latency, Line: func(from, to netip.Addr) simnet.Line {
					if from != phone && to != phone {
						return simnet.Line{}
					}
					return simnet.Line{Rate: 32_000 / 8, Queue: 16 << 10}
				}})
				w.Start("fra-1")
				defer w.StopAll()
				c := w.Dial("alice", 0)
				defer c.Close()
				began := time.Now()
				exchangeLargeFrames(t, c)
				if ends, took := c.Ends(), time.Since(began); ends != (client.Ends{}) || took < 150*time.Second {
					t.Errorf("sessions ended as %+v in %v, want none in at least 150s", ends, took)
				}
			})
		})
	}
}

func exchangeLargeFrames(t *testing.T, c *client.Client) {
	ctx, cancel := context.WithTimeout(t.Context(), 6*time.Minute)
	defer cancel()
	for range 2 {
		_, err := c.Publish(ctx, client.Message{Room: "lobby", Content: strings.Repeat("x", 31_000)})
		ok(t, err)
	}
	f, err := c.Follow(ctx, "lobby", 0) // a subscriber that awaits a response pings soonest
	ok(t, err)
	var loading sync.WaitGroup
	for range 10 {
		loading.Go(func() {
			if page, err := c.History(ctx, "lobby", 0, 0); err != nil || len(page.Events) != 2 {
				t.Errorf("a page has %d events: %v", len(page.Events), err)
			}
		})
	}
	loading.Wait()
	_, err = f.Next(ctx)
	ok(t, err)
}

func TestClientsReturnFromFailoverRegion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.TokenLife = time.Minute
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		defer w.StopAll()
		time.Sleep(10 * time.Second) // a client would skip a node that is not ready yet
		displaced, local := w.Dial("alice", 0, 1), w.Dial("bob", 1, 0)
		defer displaced.Close()
		defer local.Close()
		expect := func(c *client.Client, want string, moves int) {
			t.Helper()
			if node, _ := c.Node(); node != want || c.Ends().Moved != moves {
				t.Fatalf("%s is at %s after %+v, want %s after %d moves", c.User(), node, c.Ends(), want, moves)
			}
		}
		time.Sleep(70 * time.Second)
		expect(displaced, "fra-1", 0)
		w.Kill("fra-1", 100)
		time.Sleep(2 * time.Minute)
		displaced.Suspend() // the refreshed resume token must still name fra-1
		time.Sleep(time.Second)
		displaced.Resume()
		time.Sleep(15 * time.Second)
		w.Start("fra-1")
		time.Sleep(50 * time.Second)
		expect(displaced, "iad-1", 0)
		time.Sleep(time.Minute)
		expect(displaced, "fra-1", 1)
		expect(local, "iad-1", 0)
	})
}
