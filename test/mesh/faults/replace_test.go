package faults_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simdisk"
	"github.com/starling-im/starling/internal/testkit/testseed"
	"github.com/starling-im/starling/wire"
)

// equalReplicas fails unless all replicas of a group have the same applied state.
func equalReplicas(w *simcluster.World, group uint32) {
	w.T.Helper()
	b, err := w.Nodes[w.Running()[0]].Node.Operate(w.T.Context(), "groups")
	ok(w.T, err)
	var groups []starling.GroupInfo
	ok(w.T, json.Unmarshal(b, &groups))
	for _, g := range groups {
		for _, r := range g.Replicas {
			if first := g.Replicas[0]; g.ID == group && (r.Hash == "" || r.Hash != first.Hash || r.Applied != first.Applied) {
				w.T.Errorf("replicas of group %d differ: %+v", group, g.Replicas)
			}
		}
	}
}

// One of five nodes is lost permanently, with its disk, while users chat. Its replicas are rebuilt
// elsewhere, one step at a time, without affecting clients.
func TestLostNodeIsReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 5)
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		p := w.Until("three voters", 20*time.Second, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 })
		lost := p.Voters[testseed.Rand(t).IntN(3)]
		var others []int
		for i, peer := range w.Peers {
			if peer.ID != lost {
				others = append(others, i)
			}
		}
		stop := w.Chatter(others...)
		w.Kill(lost, 0)
		w.Disks[lost] = simdisk.New(0)
		p = w.Until("three voters again", w.ReplaceAfter+30*time.Second, func(p starling.GroupPlan) bool {
			return len(p.Voters) == 3 && !slices.Contains(p.Voters, lost) && p.Next == "" && len(p.Learners) == 0
		})
		time.Sleep(5 * time.Second)
		t.Logf("%d sends", stop())
		equalReplicas(w, 1)
		for _, id := range p.Voters {
			if r := w.Nodes[id].Node.Directory().Groups()[0].Replicas(); slices.Contains(r.Voters, lost) || len(r.Voters) != 3 {
				t.Errorf("%s looks for the group at %v", id, r.Voters)
			}
		}
		// The node returns with an empty disk and is not needed.
		w.Start(lost)
		time.Sleep(30 * time.Second)
		if p, err := w.Operate("groups.explain"); err != nil || slices.Contains(p.Voters, lost) || p.Next != "" {
			t.Errorf("with %s back: %+v, %v", lost, p, err)
		}
		w.StopAll()
	})
}

// No replica moves while an operator has paused moves; they resume afterwards.
func TestNothingMovesWhilePaused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 4)
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		p := w.Until("three voters", 20*time.Second, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 })
		_, err := w.Nodes["fra-1"].Node.Operate(t.Context(), "groups.reconcile", "p1", "pause")
		ok(t, err)
		lost := p.Voters[1]
		w.Kill(lost, 0)
		time.Sleep(2 * w.ReplaceAfter)
		q := w.Until("it is told what would be done", 10*time.Second, func(q starling.GroupPlan) bool { return q.Paused && q.Next != "" })
		if slices.Sort(p.Voters); !slices.Equal(p.Voters, simcluster.Sorted(q.Voters)) || len(q.Learners) > 0 {
			t.Errorf("it was %+v, and is %+v", p, q)
		}
		_, err = w.Nodes[w.Running()[0]].Node.Operate(t.Context(), "groups.reconcile", "p2", "resume")
		ok(t, err)
		w.Until("another voter", 30*time.Second, func(q starling.GroupPlan) bool { return len(q.Voters) == 3 && !slices.Contains(q.Voters, lost) })
		w.StopAll()
	})
}

// An operator transfers a group's leadership and moves a replica to another node while users chat.
func TestOperatorMovesReplicas(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 4)
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		p := w.Until("three voters", 20*time.Second, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 })
		stop := w.Chatter(0, 1, 2, 3)
		ctx, cancel := context.WithCancel(t.Context())
		var observers []*simcluster.Observer
		for i := range w.Peers {
			c := w.Dial(fmt.Sprint("reader-", i), i)
			defer c.Close()
			observers = append(observers, w.Observe(ctx, c, "lobby"))
		}
		next := p.Voters[slices.IndexFunc(p.Voters, func(v string) bool { return v != p.Leader })]
		_, err := w.Operate("groups.move-leader", next)
		ok(t, err)
		time.Sleep(5 * time.Second)
		sent := stop()
		time.Sleep(55 * time.Second) // long enough for it to move back
		stop = w.Chatter(0, 1, 2, 3)
		time.Sleep(time.Second)
		if q, err := w.Operate("groups.explain"); err != nil || q.Leader != next {
			t.Errorf("%s was to lead: %+v, %v", next, q, err)
		}
		free := w.Free(p)
		w.Until("the replica has moved", 30*time.Second, func(starling.GroupPlan) bool {
			q, err := w.Operate("groups.replace", next, free)
			return err == nil && slices.Contains(q.Voters, free) && !slices.Contains(q.Voters, next) && q.Next == ""
		})
		if _, err := w.Operate("groups.replace", "fra-9", next); err == nil {
			t.Error("a node that is no voter can be replaced")
		}
		time.Sleep(5 * time.Second)
		sent += stop()
		t.Logf("%d sends", sent)
		time.Sleep(5 * time.Second)
		for i, o := range observers { // one was on the node that lost its replica
			if seen := o.Events(t); len(seen) != sent {
				t.Errorf("at %s %d of %d events were seen", w.Peers[i].ID, len(seen), sent)
			}
		}
		cancel()
		for _, o := range observers {
			<-o.Done
		}
		w.StopAll()
	})
}

// A leader is replaced by a single request to a node that has no replica and must discover the
// current leader. The next leader takes over the pending replacement.
func TestLeaderIsReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 4)
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		p := w.Until("a leader at home", 20*time.Second, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Next == "" })
		free := w.Free(p)
		time.Sleep(5 * time.Second) // wait for node discovery
		stop := w.Chatter(0, 1, 2, 3)
		asked := w.Nodes[free].Node
		_, err := asked.Operate(t.Context(), "groups.replace", "1", p.Leader, free)
		ok(t, err)
		var q starling.GroupPlan
		moved := false
		for began := time.Now(); !moved && time.Since(began) < 20*time.Second; time.Sleep(time.Second) {
			b, err := asked.Operate(t.Context(), "groups.explain", "1")
			if err != nil {
				t.Logf("after %v: %v", time.Since(began), err)
				continue
			}
			q = starling.GroupPlan{}
			ok(t, json.Unmarshal(b, &q))
			moved = slices.Contains(q.Voters, free) && !slices.Contains(q.Voters, p.Leader) && q.Next == ""
		}
		if !moved {
			t.Errorf("it was %+v, and is %+v", p, q)
		}
		t.Logf("%d sends", stop())
		w.StopAll()
	})
}

// A manual replacement is reported until it completes, and can be canceled.
func TestReplacementIsCalledOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 4)
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		p := w.Until("three voters", 20*time.Second, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Next == "" })
		_, err := w.Nodes["fra-1"].Node.Operate(t.Context(), "groups.reconcile", "p1", "pause")
		ok(t, err)
		free := w.Free(p)
		old := p.Voters[slices.IndexFunc(p.Voters, func(v string) bool { return v != p.Leader })]
		w.Until("moves are paused", 10*time.Second, func(p starling.GroupPlan) bool { return p.Paused })
		q, err := w.Operate("groups.replace", old, free)
		ok(t, err)
		if !slices.Equal(q.Replace, []string{old, free}) || q.Next != "add_learner "+free {
			t.Errorf("%s is to replace %s: %+v", free, old, q)
		}
		q, err = w.Operate("groups.call-off")
		ok(t, err)
		if len(q.Replace) > 0 || q.Next != "" {
			t.Errorf("it was called off: %+v", q)
		}
		if _, err := w.Operate("groups.call-off"); !errors.Is(err, &wire.Error{Code: wire.CodeNotFound}) {
			t.Errorf("it is called off again: %v", err)
		}
		_, err = w.Nodes["fra-1"].Node.Operate(t.Context(), "groups.reconcile", "p2", "resume")
		ok(t, err)
		time.Sleep(10 * time.Second)
		if q, err := w.Operate("groups.explain"); err != nil || !slices.Equal(simcluster.Sorted(q.Voters), simcluster.Sorted(p.Voters)) || len(q.Learners) > 0 {
			t.Errorf("it was %+v and is %+v, %v", p, q, err)
		}
		w.StopAll()
	})
}

// The group list shows a voter that is down. A leadership transfer to it is rejected immediately
// instead of being retried.
func TestSilentVoterIsTold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 3)
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		p := w.Until("a leader at home", 20*time.Second, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Next == "" })
		time.Sleep(5 * time.Second)
		if g := groupOne(w, p.Leader); len(g.Replicas) != 3 || len(g.Missing) > 0 {
			t.Errorf("while all are there: %+v", g)
		}
		i := slices.IndexFunc(p.Voters, func(v string) bool { return v != p.Leader })
		w.Kill(p.Voters[i], 0)
		time.Sleep(3 * time.Second)
		began := time.Now()
		_, err := w.Nodes[p.Leader].Node.Operate(t.Context(), "groups.move-leader", "1", p.Voters[i])
		e := wire.AsError(err)
		if e.Code != wire.CodeConflict || e.Retryable || !strings.Contains(e.Message, p.Voters[i]+" is not responding") || time.Since(began) > time.Second {
			t.Errorf("a node that is gone was to lead: %v after %v", err, time.Since(began))
		}
		if g := groupOne(w, p.Leader); len(g.Replicas) != 2 || !slices.Equal(g.Missing, []string{p.Voters[i]}) {
			t.Errorf("without %s: %+v", p.Voters[i], g)
		}
		w.StopAll()
	})
}

// groupOne returns group 1 as a node lists it.
func groupOne(w *simcluster.World, at string) (g starling.GroupInfo) {
	w.T.Helper()
	b, err := w.Nodes[at].Node.Operate(w.T.Context(), "groups")
	ok(w.T, err)
	var groups []starling.GroupInfo
	ok(w.T, json.Unmarshal(b, &groups))
	return groups[slices.IndexFunc(groups, func(g starling.GroupInfo) bool { return g.ID == 1 })]
}
