package faults_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// parentOf returns the upstream node from which Singapore receives a room ("" if unknown), and what
// is known about the path.
func parentOf(w *simcluster.World, room string) (parent, path string) {
	answer, err := w.Nodes["fra-1"].Node.Operate(w.T.Context(), "path", "demo", room, "sin")
	ok(w.T, err)
	var p starling.PathInfo
	ok(w.T, json.Unmarshal(answer, &p))
	for _, h := range p.Hops {
		if h.Follows != "" && !strings.HasPrefix(h.Follows, "sin") {
			parent = h.Follows
		}
	}
	return parent, string(answer)
}

// TestFault14ParentGoes repeatedly kills Singapore's upstream node for a room, and restarts it
// while the next upstream is in use. Every subscriber sees each event once.
func TestFault14ParentGoes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		room := simcluster.RoomOf("hkg-1", "sin-1", "sin-2")
		w := simcluster.NewWorld(t, "fra", "ams", "lhr", "sin", "sin", "hkg")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		speaker := w.Dial("alice", 0, 1, 2)
		defer speaker.Close()
		said := 0
		say := func(many int) {
			for range many {
				said++
				_, err := speaker.Publish(t.Context(), client.Message{Room: room, ID: fmt.Sprint(said), Content: fmt.Sprint("hello ", said)})
				ok(t, err)
			}
		}
		say(1)
		ctx, cancel := context.WithCancel(t.Context())
		c := w.Dial("bob", 4)
		defer c.Close()
		o := w.Observe(ctx, c, room)
		time.Sleep(20 * time.Second)
		say(20)
		time.Sleep(5 * time.Second)
		killed := map[string]bool{}
		for range 3 {
			parent, path := parentOf(w, room)
			if parent == "" {
				t.Fatalf("Singapore has no parent: %s", path)
			}
			killed[parent] = true
			w.Kill(parent, 0)
			say(20)
			w.Start(parent)
			say(20)
			time.Sleep(time.Minute)
			if seen := o.Events(t); len(seen) != said {
				t.Fatalf("%d of %d events were seen after %s died", len(seen), said, parent)
			}
		}
		t.Logf("parents that died: %v", killed)
		cancel()
		<-o.Done
		w.StopAll()
	})
}
