package operations_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// Five nodes are drained and return in turn during a chat. No send fails, no client misses an
// event, and clients change nodes only when asked to.
func TestDrainsInTurn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 5)
		w.ReplaceAfter = 0
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		w.Until("three voters", 20*time.Second, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Next == "" })
		var clients []*client.Client
		for i := range w.Peers {
			clients = append(clients, w.Dial(fmt.Sprint("reader-", i), i, (i+1)%len(w.Peers)))
		}
		ctx, cancel := context.WithCancel(t.Context())
		var observers []*simcluster.Observer
		for _, c := range clients {
			observers = append(observers, w.Observe(ctx, c, "lobby"))
		}
		stop := w.Chatter(0, 1, 2)
		for i, p := range w.Peers {
			other := w.Peers[(i+1)%len(w.Peers)].ID
			for range 2 { // the second request finds the drain in progress
				if is, err := w.Asked(other, "node.drain", p.ID); err != nil || is.Stage == starling.StageServing {
					t.Fatalf("%s: %+v, %v", p.ID, is, err)
				}
			}
			drainsOf(w, p.ID, other)
			late := w.Dial("late", i, (i+1)%len(w.Peers))
			if node, _ := late.Node(); node == p.ID {
				t.Errorf("%s lets somebody in while it drains", p.ID)
			}
			_ = late.Close()
			if err := w.Died(p.ID, 10*time.Second); err != nil || w.Nodes[p.ID] != nil {
				t.Fatalf("%s did not end by itself, or with %v", p.ID, err)
			}
			if is, err := w.Asked(other, "node.progress", p.ID); err != nil || is.Stage != starling.StageLeft {
				t.Errorf("%s: %+v, %v", p.ID, is, err)
			}
			w.Start(p.ID)
			w.Until("it is back", 20*time.Second, func(starling.GroupPlan) bool { return w.Member(other, p.ID).State == "alive" })
		}
		sent := stop()
		for i, o := range observers {
			for range 100 {
				if len(o.Events(t)) >= sent {
					break
				}
				time.Sleep(100 * time.Millisecond)
			}
			if got := len(o.Events(t)); got != sent {
				t.Errorf("reader %d saw %d of %d events", i, got, sent)
			}
			if ends := clients[i].Ends(); ends.Lost > 0 || ends.Moved == 0 {
				t.Errorf("the sessions of reader %d ended as %+v", i, ends)
			}
		}
		cancel()
		for i, o := range observers {
			<-o.Done
			_ = clients[i].Close()
		}
		w.StopAll()
	})
}

// drainsOf waits until a node asks its clients to leave; by then it leads no group.
func drainsOf(w *simcluster.World, node, other string) {
	for range 1000 {
		switch is, err := w.Asked(other, "node.progress", node); {
		case err == nil && is.Stage == starling.StageLeads:
			time.Sleep(10 * time.Millisecond)
			continue
		case err != nil || is.Stage != starling.StageClients || is.Leads > 0:
			w.T.Errorf("%s: %+v, %v", node, is, err)
		}
		return
	}
	w.T.Errorf("%s goes on leading", node)
}

// With one of three voters down, another voter drains only if forced.
func TestDrainKeepsTheQuorum(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 3)
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		w.Until("three voters", 20*time.Second, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Next == "" })
		w.Stop("fra-3")
		if is, err := w.Asked("fra-1", "node.drain", "fra-2"); wire.Code(err) != wire.CodeStale {
			t.Errorf("a node that has just started: %+v, %v", is, err)
		}
		time.Sleep(10 * time.Second)
		for _, what := range []string{"node.drain", "node.leave"} {
			args := []string{"fra-2"}
			if what == "node.leave" {
				args = []string{"l1", "fra-2"}
			}
			if is, err := w.Asked("fra-1", what, args...); wire.Code(err) != wire.CodeConflict {
				t.Errorf("%s: %+v, %v", what, is, err)
			}
		}
		if is, err := w.Asked("fra-1", "node.drain", "fra-2", "force"); err != nil || is.Stage == starling.StageServing {
			t.Errorf("%+v, %v", is, err)
		}
		if err := w.Died("fra-2", 10*time.Second); err != nil || w.Nodes["fra-2"] != nil {
			t.Errorf("it did not end by itself, or with %v", err)
		}
		w.StopAll()
	})
}

// A learner that is meant to replace a voter is not promoted while it drains.
func TestDrainOfALearner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 4)
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		p := w.Until("three voters", 20*time.Second, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Next == "" })
		other, learns := p.Voters[slices.IndexFunc(p.Voters, func(v string) bool { return v != p.Leader })], w.Free(p)
		if _, err := w.Operate("groups.replace", other, learns); err != nil {
			t.Fatal(err)
		}
		w.Until("it learns", 20*time.Second, func(p starling.GroupPlan) bool { return slices.Contains(p.Learners, learns) })
		for range 8 { // the drain lasts until these clients have left
			at := slices.IndexFunc(w.Peers, func(p starling.Peer) bool { return p.ID == learns })
			c := w.Dial("reader", at, (at+1)%len(w.Peers))
			defer c.Close()
		}
		if is, err := w.Asked(p.Leader, "node.drain", learns, "window=5s"); err != nil {
			t.Fatalf("%+v, %v", is, err)
		}
		for w.Nodes[learns] != nil {
			if now, err := w.Operate("groups.explain"); err == nil && slices.Contains(now.Voters, learns) {
				t.Fatalf("it has got a vote: %+v", now)
			}
			_ = w.Died(learns, 50*time.Millisecond)
		}
		w.StopAll()
	})
}

// fourNodes starts a region of four nodes, three of which are voters.
func fourNodes(t *testing.T) (*simcluster.World, starling.GroupPlan) {
	w := simcluster.NewRegion(t, 4)
	w.ReplaceAfter = 0
	for _, p := range w.Peers {
		w.Start(p.ID)
	}
	return w, w.Until("three voters", 20*time.Second, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Next == "" })
}

// A node is decommissioned during a chat, with a restart midway. Its replicas move to other nodes
// first, and then all nodes forget it.
func TestLeave(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, p := fourNodes(t)
		stays := w.Free(p)
		stop := w.Chatter(slices.IndexFunc(w.Peers, func(n starling.Peer) bool { return n.ID == stays }))
		if is, err := w.Asked(stays, "node.leave", "l1", p.Leader); err != nil || !is.Leaving && is.Stage != starling.StageServing {
			t.Fatalf("%+v, %v", is, err)
		}
		w.Until("another leads", 10*time.Second, func(now starling.GroupPlan) bool { return now.Leader != p.Leader })
		if w.Nodes[p.Leader] != nil { // the node may have left by now
			w.Stop(p.Leader)
			w.Start(p.Leader)
		}
		if err := w.Died(p.Leader, leaveTime); err != nil || w.Nodes[p.Leader] != nil {
			t.Fatalf("it did not end by itself, or with %v", err)
		}
		now := w.Until("three voters without it", 10*time.Second, func(now starling.GroupPlan) bool {
			return len(now.Voters) == 3 && !slices.Contains(now.Voters, p.Leader) && now.Next == ""
		})
		if _, err := w.Asked(stays, "node.leave", "l2", p.Leader); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("it is still known: %v", err)
		}
		// One of three nodes can leave, and so can one of two; the last node cannot.
		if err := leaveAll(w, now, stays); wire.Code(err) != wire.CodeConflict {
			t.Errorf("the last one may go: %v", err)
		}
		t.Logf("%d sends", stop())
		w.StopAll()
	})
}

// leaveTime covers the wait until a node has purged its replicas, which takes up to 23 s after a restart, and 10 s
// for the confirmation of its removal, which is lost if its peers drop it first.
const leaveTime = 45 * time.Second

// leaveAll decommissions all nodes but one and returns the error that the last one gets.
func leaveAll(w *simcluster.World, p starling.GroupPlan, last string) error {
	for _, id := range w.Running() {
		if id == last {
			continue
		}
		if _, err := w.Asked(last, "node.leave", "go-"+id, id); err != nil {
			w.T.Errorf("%s: %v", id, err)
		}
		if err := w.Died(id, leaveTime); err != nil || w.Nodes[id] != nil {
			w.T.Fatalf("%s did not end by itself, or with %v", id, err)
		}
	}
	_, err := w.Asked(last, "node.leave", "go-"+last, last)
	return err
}

// Messages that a leaving node accepts after its drain began are committed before it leaves.
func TestLeaveAfterWhatItAccepted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, p := fourNodes(t)
		goes := w.Free(p)
		at := slices.IndexFunc(w.Peers, func(n starling.Peer) bool { return n.ID == goes })
		var users []*client.Client
		for i := range 4 {
			users = append(users, w.Dial(fmt.Sprint("user-", i), at))
		}
		_, err := w.Asked(p.Leader, "node.leave", "l1", goes)
		ok(t, err)
		_, err = w.Asked(p.Leader, "node.drain", goes, "window=1m") // the time for clients to leave
		ok(t, err)
		time.Sleep(time.Second)
		var others []string
		for _, n := range w.Peers {
			if n.ID != goes {
				others = append(others, w.Host(n.ID))
			}
		}
		w.Net.Cut([]string{w.Host(goes)}, others)
		var accepted atomic.Int32
		for i, c := range users {
			c.Send(t.Context(), client.Message{Room: "ward", ID: fmt.Sprint(i), Content: "late", Level: client.LevelAccepted}, func(a client.Ack, err error) {
				if err == nil && a.Level == client.LevelAccepted {
					accepted.Add(1)
				}
			})
		}
		time.Sleep(5 * time.Second)
		for _, c := range users {
			_ = c.Close()
		}
		time.Sleep(2 * time.Minute)
		w.Net.Heal()
		ok(t, w.Died(goes, 30*time.Second))
		reader := w.Dial("reader", (at+1)%4)
		page, err := reader.History(t.Context(), "ward", 0, 0, client.Linearizable())
		if ok(t, err); accepted.Load() == 0 || len(page.Events) < int(accepted.Load()) {
			t.Errorf("%d sends were accepted, and the room has %+v", accepted.Load(), page.Events)
		}
		_ = reader.Close()
		w.StopAll()
	})
}
