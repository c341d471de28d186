package faults_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/ops/catchup"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// withSigner runs a test in a started region of three nodes, of which the first admits others.
func withSigner(t *testing.T, survive geo.Survive, test func(*testing.T, *simcluster.World)) {
	simcluster.WithCopies(t, "fra fra fra", func(t *testing.T, w *simcluster.World) {
		w.Survive = survive
		w.Certify(30 * 24 * time.Hour)
		w.Before = func(s *simcluster.NodeSetup) { s.Config.Reachability = starling.ReachFull }
		w.StartAll()
		test(t, w)
	})
}

// replaceDisk stops a node for good, and starts a new one at its address.
func replaceDisk(w *simcluster.World, id string) string {
	w.T.Helper()
	w.Stop(id)
	ok(w.T, os.RemoveAll(w.FilesFolder(id)))
	time.Sleep(3 * time.Second) // for a new leader of the directory
	token, err := simcluster.OperateOn(w, w.First().ID(), admin.CreateJoinToken, admin.CreateJoinTokenArgs{ID: "for " + id, Region: "fra", Seconds: 60, Signer: true})
	ok(w.T, err)
	next := w.EnrollAt(w.Host(id), "fra", token.Token)
	ok(w.T, catchup.SavePredecessors(w.Path(next), w.Enrolled[next].Predecessors))
	w.Start(next)
	return next
}

// catchUpProbe returns a function that reports why a node has not caught up, or "".
func catchUpProbe(w *simcluster.World, id string) func() string {
	b := w.Backend(w.Key, edge.Claims{User: "kubelet"}, w.PeerIndex(id))
	return func() string {
		w.T.Helper()
		answer, err := b.HTTP.Get(b.URL + "/healthz?caught_up")
		ok(w.T, err)
		defer answer.Body.Close()
		var health struct{ Waiting string }
		ok(w.T, json.NewDecoder(answer.Body).Decode(&health))
		if (answer.StatusCode == http.StatusOK) != (health.Waiting == "") {
			w.T.Fatalf("%s answers %s and waits for %q", id, answer.Status, health.Waiting)
		}
		return health.Waiting
	}
}

func awaitCaughtUp(w *simcluster.World, id string, within time.Duration) {
	w.T.Helper()
	waitsFor := catchUpProbe(w, id)
	for end := time.Now().Add(within); waitsFor() != ""; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(end) {
			w.T.Fatalf("%s has not caught up: %s", id, waitsFor())
		}
	}
}

func TestNewDisksOneAfterAnother(t *testing.T) {
	withSigner(t, geo.SurviveNode, func(t *testing.T, w *simcluster.World) {
		alice := w.Dial("alice", 0)
		var labels []string
		for i := range 20 {
			labels = append(labels, fmt.Sprint("plan ", i))
			w.SendLabeled(alice, "lobby", labels[i])
		}
		simcluster.CloseAll(alice)
		for _, id := range []string{"fra-3", "fra-1", "fra-2"} {
			next := replaceDisk(w, id)
			awaitCaughtUp(w, next, time.Minute)
			if got := len(w.LabeledParts(next)); got != len(labels) {
				t.Fatalf("%s has caught up with %d of %d attachments", next, got, len(labels))
			}
			for _, g := range w.Nodes[next].Node.Parts.Cluster.AllGroups() {
				plan, err := simcluster.OperateOn(w, next, admin.ExplainGroup, admin.GroupPlanArgs{Group: g.ID})
				if err == nil && (!slices.Contains(plan.Voters, next) || slices.Contains(plan.Voters, id)) {
					t.Fatalf("%s has caught up, but group %d has the voters %v", next, g.ID, plan.Voters)
				}
			}
		}
		bob := w.Dial("bob", 0)
		defer simcluster.CloseAll(bob)
		if _, seq := w.SendLabeled(bob, "lobby", "last"); seq <= uint64(len(labels)) {
			t.Errorf("the next message has seq %d, after %d messages", seq, len(labels))
		}
	})
}

// The old disk may only be detached, and nothing else can bring its group back.
func TestPredecessorWithTheOnlyReplicaIsNotRevoked(t *testing.T) {
	withSigner(t, geo.SurviveNode, func(t *testing.T, w *simcluster.World) {
		for range 6 {
			_, err := simcluster.OperateOn(w, "fra-1", admin.AddGroups, admin.AddGroupsArgs{ID: fmt.Sprint(time.Now()), Region: "fra", Count: 1, Survive: string(geo.SurviveNone)})
			ok(t, err)
			time.Sleep(2 * time.Second)
		}
		w.AwaitDirectory("a group on fra-3 alone", func(s *directory.State) bool {
			return slices.ContainsFunc(s.Groups(), func(g directory.Group) bool { return slices.Equal(g.Replicas().Voters, []string{"fra-3"}) })
		})
		next := replaceDisk(w, "fra-3")
		time.Sleep(2 * time.Minute)
		if reason := catchUpProbe(w, next)(); w.First().Directory().IsRevoked("fra-3") || !strings.Contains(reason, "fra-3, which had") {
			t.Errorf("revoked: %v; the new node waits for %q", w.First().Directory().Revoked(), reason)
		}
	})
}

func TestCatchingUpAfterColdStart(t *testing.T) {
	withSigner(t, geo.SurviveNode, func(t *testing.T, w *simcluster.World) {
		for _, p := range w.Peers {
			w.Stop(p.ID)
		}
		w.Start("fra-1")
		if time.Sleep(time.Second); catchUpProbe(w, "fra-1")() == "" {
			t.Error("a node has caught up without a quorum")
		}
		awaitCaughtUp(w, "fra-1", time.Minute) // groups without a leader do not close the node for good
		w.Start("fra-2")
		w.Start("fra-3")
		for _, p := range w.Peers {
			awaitCaughtUp(w, p.ID, 20*time.Second)
		}
		w.Stop("fra-1")
		w.Stop("fra-2")
		if time.Sleep(10 * time.Second); catchUpProbe(w, "fra-3")() != "" {
			t.Errorf("the loss of other nodes made a node unready: %s", catchUpProbe(w, "fra-3")())
		}
	})
}

// A new site knows no other addresses than those in the directory.
func TestNewAddressReachesTheDirectory(t *testing.T) {
	withSigner(t, geo.SurviveNode, func(_ *testing.T, w *simcluster.World) {
		w.Stop("fra-2")
		w.Readdress("fra-2")
		w.Start("fra-2")
		w.AwaitDirectory("the new address", func(s *directory.State) bool {
			n, _ := s.Node("fra-2")
			return n.Addr == w.CurrentAddr(w.Peers[1].Addr)
		})
	})
}
