package operations_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// loads returns how many groups of rooms each running node votes in and leads.
func loads(w *simcluster.World) (replicas, leaders []int) {
	for _, id := range w.Running() {
		votes, leads := 0, 0
		for _, g := range w.First().Directory().Groups() {
			if slices.Contains(g.Replicas().Voters, id) {
				votes++
			}
			if w.Nodes[id].Node.Leads(g.ID) {
				leads++
			}
		}
		replicas, leaders = append(replicas, votes), append(leaders, leads)
	}
	return replicas, leaders
}

func awaitEven(w *simcluster.World) {
	w.T.Helper()
	for end := time.Now().Add(6 * time.Minute); ; time.Sleep(time.Second) {
		replicas, leaders := loads(w)
		if slices.Max(replicas)-slices.Min(replicas) <= 1 && slices.Max(leaders)-slices.Min(leaders) <= 1 {
			return
		}
		if time.Now().After(end) {
			w.T.Fatalf("the nodes have %v replicas and %v leaders", replicas, leaders)
		}
	}
}

// A region with a fixed number of groups grows from three nodes to nine and back, while a user writes.
func TestReplicasAndLeadersSpreadEvenly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, join := newGrowingRegion(t, 9, 9)
		defer w.StopAll()
		w.AwaitDirectory("feature level 6", func(s *directory.State) bool { return s.Level() >= directory.LevelRelease06 })
		rooms, alice := numbered("r", 30), w.Dial("alice", 0)
		defer alice.Close()
		ctx, stop := context.WithCancel(t.Context())
		var writer sync.WaitGroup
		defer writer.Wait()
		defer stop()
		writer.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				ack, err := alice.Publish(ctx, client.Message{Room: rooms[i%len(rooms)], Content: fmt.Sprint(i)})
				if want := uint64(i/len(rooms) + 1); ctx.Err() == nil && (err != nil || ack.Seq != want) {
					t.Errorf("message %d got seq %d, %v; want %d", i, ack.Seq, err, want)
				}
				simcluster.Rest(ctx, time.Second)
			}
		})
		time.Sleep(5 * time.Second)
		simcluster.OperateFirst(w, admin.MoveLeader, admin.MoveLeaderArgs{Group: 1, Node: "fra-3"})

		w.MustChange(directory.Change{Reconcile: directory.Pause})
		join()
		time.Sleep(90 * time.Second)
		w.MustChange(directory.Change{Reconcile: directory.Resume})
		if replicas, _ := loads(w); slices.Min(replicas) != 0 {
			t.Errorf("while moves were paused, the nodes got %v replicas", replicas)
		}
		awaitEven(w)
		if g, _ := w.First().Directory().Group(1); !slices.Equal(slices.Sorted(slices.Values(g.Replicas().Voters)), []string{"fra-1", "fra-2", "fra-3"}) || !w.Nodes["fra-3"].Node.Leads(1) {
			t.Errorf("the operator's group is now %+v", g)
		}

		for _, p := range w.Peers[founders:] {
			simcluster.OperateFirst(w, admin.Leave, admin.LeaveArgs{ID: rand.Text(), Node: p.ID})
			ok(t, w.Died(p.ID, 2*time.Minute))
		}
		awaitEven(w)
	})
}
