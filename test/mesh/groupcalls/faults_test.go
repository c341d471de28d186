package groupcalls_test

import (
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// lobby is led by fra-1 while that node runs.
const lobby = "~fra/lobby"

func (p *participant) expectSameCall(other *participant) {
	p.w.T.Helper()
	own, others := p.status.Load(), other.status.Load()
	if own.Call.Seq != others.Call.Seq || own.Left+others.Left != "" {
		p.w.T.Errorf("%s has %+v, and %s has %+v", p.user, own, other.user, others)
	}
}

func TestCallSurvivesDeathOfNode(t *testing.T) {
	for name, dies := range map[string]int{"leader": 0, "other": 1} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, threePoPs, func(t *testing.T, w *world) {
				ann, bob, cy := w.join("ann", lobby, dies), w.join("bob", lobby, 1-dies), w.join("cy", lobby, 2)
				if w.metric("fra-1", "group_calls_open") != 1 {
					t.Fatal("fra-1 does not lead the call")
				}
				died := time.Now()
				w.Kill(w.Peers[dies].ID, 0)
				ann.stopWaits()
				w.expectHearing("bob:cy cy:bob", bob, cy)
				time.Sleep(4 * time.Second) // until a client gives up on its node
				ann = w.join("ann", lobby, 2)
				w.expectHearing(allHear, ann, bob, cy)
				if took := time.Since(died); took > 10*time.Second {
					t.Errorf("the call was whole again after %v", took)
				}
				time.Sleep(10 * time.Second)
				ann.expectSameCall(bob)
				w.expectUsers(cy.session.Load(), lobby, "ann", "bob", "cy")
			})
		})
	}
}

func TestCallSurvivesMoveAndReconnect(t *testing.T) {
	inWorld(t, threePoPs, func(t *testing.T, w *world) {
		owner := w.createRoom("team", "ann", "bob", "cy")
		ann, bob, cy := w.join("ann", "team", 0), w.join("bob", "team", 1), w.join("cy", "team", 2)
		seq := ann.status.Load().Call.Seq
		for _, region := range []string{"iad", "fra", "lhr"} {
			w.MoveDemoRoom("team", region)
			w.expectHearing(allHear, ann, bob, cy)
		}
		_ = bob.session.Load().Close()
		time.Sleep(10 * time.Second)
		w.expectHearing(allHear, ann, bob, cy)
		bob.session.Store(w.connect("bob", 1))
		cy.stopWaits()
		time.Sleep(31 * time.Second)
		w.expectHearing("ann:bob bob:ann cy:", ann, bob, cy)
		if s := w.expectUsers(owner, "team", "ann", "bob"); s.Call.Seq != seq {
			t.Errorf("call %d has become %d", seq, s.Call.Seq)
		}
	})
}

func TestNodeWithoutLeaderStops(t *testing.T) {
	inWorld(t, threePoPs, func(t *testing.T, w *world) {
		ann, bob, cy := w.join("ann", lobby, 0), w.join("bob", lobby, 1), w.join("cy", lobby, 1)
		w.CutOffNode("iad-1")
		time.Sleep(25 * time.Second)
		w.expectHearing("ann: bob:cy cy:bob", ann, bob, cy)
		if s, err := w.ask(w.connect("watcher", 1), lobby, admin.GroupCallRequest{Action: "get"}); err == nil {
			t.Errorf("a watcher whom the leader has not checked gets %+v", s)
		}
		time.Sleep(5 * time.Second)
		w.expectHearing("ann: bob: cy:", ann, bob, cy)
		bob.expectLeft("lost")
		w.Net.Heal()
		time.Sleep(15 * time.Second)
		w.expectHearing("ann:bob bob:ann", ann, w.join("bob", lobby, 1))
	})
}

func TestCallSurvivesDrain(t *testing.T) {
	inWorld(t, threePoPs, func(t *testing.T, w *world) {
		ann, bob := w.join("ann", lobby, 0), w.join("bob", lobby, 1)
		_, err := simcluster.OperateOn(w.World, "fra-1", admin.Drain, admin.DrainArgs{Node: "fra-1", Window: "5s"})
		ok(t, err)
		// A client's session would move to another node first.
		join := admin.GroupCallRequest{Action: "join", Device: "late", Offer: ann.Offer()}
		query := admin.SyncGroupCall.Query(admin.SyncGroupCallArgs{Room: lobby, Request: join})
		_, err = w.Nodes["fra-1"].Node.Asked(t.Context(), relay.Peer{App: "demo", User: "cy"}, query)
		if wire.Code(err) != wire.CodeShuttingDown {
			t.Errorf("a join at a draining node gives %v", err)
		}
		w.expectHearing("ann:bob bob:ann", ann, bob)
		ok(t, w.Died("fra-1", time.Minute))
		ann.stopWaits()
		ann = w.join("ann", lobby, 2)
		w.expectHearing("ann:bob bob:ann", ann, bob)
		ann.expectSameCall(bob)
	})
}

func TestCallEndsAfterRestore(t *testing.T) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	inWorld(t, oneNode, func(t *testing.T, w *world) {
		before := w.join("ann", "lobby", 0)
		saved := w.MustBackUp(archive)
		before.stopWaits()
		w.Replace()
		time.Sleep(10 * time.Second)
		w.MustRestore(archive, saved, backup.RestoreOptions{MergeSettings: true})
		time.Sleep(30 * time.Second)
		got := w.First().ContentsOf(t, room.ID{App: "demo", Room: "lobby"})
		if !slices.Contains(got, "Group call ended") {
			t.Errorf("the room has %q", got)
		}
		before.expectRevoked()
		w.expectHearing("ann:bob bob:ann", w.join("ann", "lobby", 0), w.join("bob", "lobby", 0))
	})
}
