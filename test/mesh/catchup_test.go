package mesh_test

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
)

// withSigner runs a test in a started region of three nodes, of which the first admits others.
func withSigner(t *testing.T, survive geo.Survive, test func(*testing.T, *world)) {
	withCopies(t, "fra fra fra", func(t *testing.T, w *world) {
		w.survive = survive
		w.certify(30 * 24 * time.Hour)
		w.before = func(s *nodeSetup) { s.Config.Reachability = starling.ReachFull }
		w.startAll()
		test(t, w)
	})
}

// replaceDisk stops a node for good, and starts a new one at its address.
func (w *world) replaceDisk(id string) string {
	w.t.Helper()
	w.stop(id)
	ok(w.t, os.RemoveAll(w.filesFolder(id)))
	time.Sleep(3 * time.Second) // for a new leader of the directory
	token, err := operateOn(w, w.first().ID(), admin.CreateJoinToken, admin.CreateJoinTokenArgs{ID: "for " + id, Region: "fra", Seconds: 60, Signer: true})
	ok(w.t, err)
	next := w.enrollAt(w.host(id), "fra", token.Token)
	ok(w.t, catchup.SavePredecessors(w.path(next), w.enrolled[next].Predecessors))
	w.start(next)
	return next
}

// catchUpProbe returns a function that reports why a node has not caught up, or "".
func (w *world) catchUpProbe(id string) func() string {
	b := w.backend(w.key, edge.Claims{User: "kubelet"}, w.peerIndex(id))
	return func() string {
		w.t.Helper()
		answer, err := b.http.Get(b.url + "/healthz?caught_up")
		ok(w.t, err)
		defer answer.Body.Close()
		var health struct{ Waiting string }
		ok(w.t, json.NewDecoder(answer.Body).Decode(&health))
		if (answer.StatusCode == http.StatusOK) != (health.Waiting == "") {
			w.t.Fatalf("%s answers %s and waits for %q", id, answer.Status, health.Waiting)
		}
		return health.Waiting
	}
}

func (w *world) awaitCaughtUp(id string, within time.Duration) {
	w.t.Helper()
	waitsFor := w.catchUpProbe(id)
	for end := time.Now().Add(within); waitsFor() != ""; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(end) {
			w.t.Fatalf("%s has not caught up: %s", id, waitsFor())
		}
	}
}

func TestNewDisksOneAfterAnother(t *testing.T) {
	withSigner(t, geo.SurviveNode, func(t *testing.T, w *world) {
		alice := w.dial("alice", 0)
		var labels []string
		for i := range 20 {
			labels = append(labels, fmt.Sprint("plan ", i))
			w.sendLabeled(alice, "lobby", labels[i])
		}
		closeAll(alice)
		for _, id := range []string{"fra-3", "fra-1", "fra-2"} {
			next := w.replaceDisk(id)
			w.awaitCaughtUp(next, time.Minute)
			if got := len(w.labeledParts(next)); got != len(labels) {
				t.Fatalf("%s has caught up with %d of %d attachments", next, got, len(labels))
			}
			for _, g := range w.nodes[next].node.parts.Cluster.AllGroups() {
				plan, err := operateOn(w, next, admin.ExplainGroup, admin.GroupPlanArgs{Group: g.ID})
				if err == nil && (!slices.Contains(plan.Voters, next) || slices.Contains(plan.Voters, id)) {
					t.Fatalf("%s has caught up, but group %d has the voters %v", next, g.ID, plan.Voters)
				}
			}
		}
		bob := w.dial("bob", 0)
		defer closeAll(bob)
		if _, seq := w.sendLabeled(bob, "lobby", "last"); seq <= uint64(len(labels)) {
			t.Errorf("the next message has seq %d, after %d messages", seq, len(labels))
		}
	})
}

// The old disk may only be detached, and nothing else can bring its group back.
func TestPredecessorWithTheOnlyReplicaIsNotRevoked(t *testing.T) {
	withSigner(t, geo.SurviveNode, func(t *testing.T, w *world) {
		for range 6 {
			_, err := operateOn(w, "fra-1", admin.AddGroups, admin.AddGroupsArgs{ID: fmt.Sprint(time.Now()), Region: "fra", Count: 1, Survive: string(geo.SurviveNone)})
			ok(t, err)
			time.Sleep(2 * time.Second)
		}
		w.awaitDirectory("a group on fra-3 alone", func(s *directory.State) bool {
			return slices.ContainsFunc(s.Groups(), func(g directory.Group) bool { return slices.Equal(g.Replicas().Voters, []string{"fra-3"}) })
		})
		next := w.replaceDisk("fra-3")
		time.Sleep(2 * time.Minute)
		if reason := w.catchUpProbe(next)(); w.first().Directory().IsRevoked("fra-3") || !strings.Contains(reason, "fra-3, which had") {
			t.Errorf("revoked: %v; the new node waits for %q", w.first().Directory().Revoked(), reason)
		}
	})
}

func TestCatchingUpAfterColdStart(t *testing.T) {
	withSigner(t, geo.SurviveNode, func(t *testing.T, w *world) {
		for _, p := range w.peers {
			w.stop(p.ID)
		}
		w.start("fra-1")
		if time.Sleep(time.Second); w.catchUpProbe("fra-1")() == "" {
			t.Error("a node has caught up without a quorum")
		}
		w.awaitCaughtUp("fra-1", time.Minute) // groups without a leader do not close the node for good
		w.start("fra-2")
		w.start("fra-3")
		for _, p := range w.peers {
			w.awaitCaughtUp(p.ID, 20*time.Second)
		}
		w.stop("fra-1")
		w.stop("fra-2")
		if time.Sleep(10 * time.Second); w.catchUpProbe("fra-3")() != "" {
			t.Errorf("the loss of other nodes made a node unready: %s", w.catchUpProbe("fra-3")())
		}
	})
}

// A new site knows no other addresses than those in the directory.
func TestNewAddressReachesTheDirectory(t *testing.T) {
	withSigner(t, geo.SurviveNode, func(_ *testing.T, w *world) {
		w.stop("fra-2")
		w.readdress("fra-2")
		w.start("fra-2")
		w.awaitDirectory("the new address", func(s *directory.State) bool {
			n, _ := s.Node("fra-2")
			return n.Addr == w.currentAddr(w.peers[1].Addr)
		})
	})
}
