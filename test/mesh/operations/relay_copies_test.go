package operations_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// farCrowd is a room homed in Frankfurt, with replicas on three nodes there and subscribers on
// every node of the mesh.
type farCrowd struct {
	*simcluster.World
	room string
	sent *client.Client
	got  atomic.Int64
	all  sync.WaitGroup
	end  context.CancelFunc
	ctx  context.Context
}

func newFarCrowd(t *testing.T, before func(*simcluster.NodeSetup), regions ...string) *farCrowd {
	x := &farCrowd{World: simcluster.NewWorld(t, regions...), room: "~fra/lobby"}
	x.Survive, x.Before = geo.SurviveNode, before
	x.ctx, x.end = context.WithCancel(t.Context())
	for _, p := range x.Peers {
		x.Start(p.ID)
	}
	x.sent = x.Dial("alice", 0)
	x.say(1)
	return x
}

func (x *farCrowd) say(many int) {
	for k := range many {
		_, err := x.sent.Publish(x.ctx, client.Message{Room: x.room, Content: fmt.Sprint("hello ", k)})
		ok(x.T, err)
	}
}

// follow opens sessions round-robin over the nodes and subscribes each the given number of times.
// Every subscription has its own cursor and receives its own backlog.
func (x *farCrowd) follow(sessions, times int) {
	var asking sync.WaitGroup
	for i := range sessions {
		here, there := net.Pipe()
		node := x.Nodes[x.Peers[i%len(x.Peers)].ID].Node
		x.all.Go(func() {
			if err := node.Serve(x.ctx, there, "demo", fmt.Sprint("user-", i)); err != nil && x.ctx.Err() == nil && !errors.Is(err, io.EOF) {
				x.T.Errorf("session %d: %v", i, err)
			}
		})
		s := client.NewSession(client.SessionConfig{Commands: here, OnEvents: func(_ uint64, events [][]byte) { x.got.Add(int64(len(events))) }})
		x.all.Go(func() { _ = s.Run(x.ctx) })
		asking.Go(func() {
			for range times {
				for x.ask(s) != nil { // the node is busy
					time.Sleep(100 * time.Millisecond)
				}
			}
		})
	}
	asking.Wait()
}

func (x *farCrowd) ask(s *client.Session) error {
	a, err := s.Ask(x.ctx, &wire.Frame{Body: &wire.Frame_Follow{Follow: &wire.Follow{Room: x.room, FromHead: true}}})
	if err == nil && a.GetFollowed() == nil {
		x.T.Errorf("a %T answers a follow", a.Body)
	}
	if err != nil && !wire.AsError(err).Retryable {
		x.T.Error(err)
		return nil
	}
	return err
}

func (x *farCrowd) stop() {
	x.end()
	x.all.Wait()
	ok(x.T, x.sent.Close())
	x.StopAll()
}

// leaving counts the event copies that a region's nodes have sent to other nodes, by relay or as
// log entries.
func leaving(w *simcluster.World, region string) (copies uint64) {
	w.T.Helper()
	answer, err := w.Nodes[w.Peers[0].ID].Node.Operate(w.T.Context(), "links")
	ok(w.T, err)
	var links []starling.LinkInfo
	ok(w.T, json.Unmarshal(answer, &links))
	for _, l := range links {
		if from, _, _ := strings.Cut(l.From, "-"); from == region {
			copies += l.Events
		}
	}
	return copies
}

// TestCopies checks that traffic from a room's home region does not grow with the subscribers: at
// most one copy per remote region and per other home node.
func TestCopies(t *testing.T) {
	t.Parallel()
	regions := []string{"fra", "fra", "fra", "fra", "iad", "iad", "sin", "sin", "gru"}
	far, local := 3, 4
	crowds := [][2]int{{1000, 1}}
	if os.Getenv("STARLING_LONG") != "" {
		regions, far, local = append([]string{"fra", "fra", "fra"}, twelve...), 11, 4
		crowds = [][2]int{{1000, 1}, {1000, 100}, {1000, 1000}}
	}
	for _, crowd := range crowds {
		followers := crowd[0] * crowd[1]
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			x := newFarCrowd(t, nil, regions...)
			time.Sleep(30 * time.Second)
			x.follow(crowd[0], crowd[1])
			t.Logf("%d followers are there after %v", followers, time.Since(began))
			time.Sleep(30 * time.Second)
			const said = 10
			before := leaving(x.World, "fra")
			x.say(said)
			time.Sleep(10 * time.Second)
			copies := float64(leaving(x.World, "fra")-before) / said
			t.Logf("%d followers: %.2f copies of an event leave its home; %d regions, %d nodes at home", followers, copies, far, local)
			if copies > float64(far+local) {
				t.Errorf("%d followers: %.2f copies of an event, more than %d", followers, copies, far+local)
			}
			if got := x.got.Load(); got != int64(said*followers) {
				t.Errorf("%d followers got %d events, not %d", followers, got, said*followers)
			}
			x.stop()
		})
	}
}
