package regions_test

import (
	"crypto/rand"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func TestCloseFirstRegion(t *testing.T) {
	inWorld(t, "fra fra fra iad iad iad", func(t *testing.T, w *world) {
		w.Certify(30 * 24 * time.Hour)
		w.StartAll()
		alice, bob := w.connect("alice", "fra-2"), w.connect("bob", "iad-1")
		file, _ := w.SendLabeled(alice, "~fra/ward", "chart")
		ok(t, w.Put("eu/*", "fra"))

		w.MustChange(directory.Change{Reconcile: "pause"})
		w.expect(call(w, admin.CloseRegion, admin.CloseRegionArgs{Region: "fra"}), "Applied:false", "edge-node groups resume")
		w.MustChange(directory.Change{Reconcile: "resume"})
		w.expect(call(w, admin.CloseRegion, admin.CloseRegionArgs{Region: "fra", DryRun: true}),
			"Successor:iad", "From:[fra fra fra] To:[iad iad iad]", `"eu/*" of demo`, "cluster region iad --again", "Leave:[fra-2 fra-3 fra-1]")
		w.expect(w.region("fra"), "State:open")

		w.expect(call(w, admin.CloseRegion, admin.CloseRegionArgs{Region: "fra"}), "Applied:true", "Done:false")
		w.Stop("fra-1")
		w.Start("fra-1")
		time.Sleep(5 * time.Second)
		w.closeRegion("fra")
		if holders := w.HoldersOf("chart"); !slices.ContainsFunc(holders, in("iad")) {
			t.Errorf("the attachment is only on %v", holders)
		}
		w.awaitThreeVoters()
		w.ExpectNextSeq(alice, "~fra/ward", 2)
		w.expect(call(w, admin.ExplainRoom, admin.RoomHomeArgs{App: "demo", Room: "~fra/ward"}), "came from fra", "region fra: it is closed")
		w.expect(w.Diagnose("iad-1").Notes, "region fra: it is closed")
		w.awaitCleanDoctor()

		w.leave("fra-3", "fra-2")
		_, err := try(w, admin.Leave, admin.LeaveArgs{ID: rand.Text(), Node: "fra-1"})
		w.expect(err, "no other node signs certificates for iad")
		w.Kill("fra-1", 0)
		w.ExpectFile(bob, "~fra/ward", file)
		w.ExpectNextSeq(bob, "~fra/new", 1)
		w.ExpectNextSeq(bob, "eu/new", 1)
	})
}

func TestCloseRefusalsAndReopening(t *testing.T) {
	inWorld(t, "fra iad", func(t *testing.T, w *world) {
		w.StartAll()
		for want, args := range map[string]admin.CloseRegionArgs{
			"slash": {Region: "a/b"}, "ordinary": {Region: directory.GlobalRegion},
			"running node": {Region: "fra", To: "sin"}, "another open region": {Region: "fra", To: "fra"},
		} {
			_, err := try(w, admin.CloseRegion, args)
			w.expect(err, want)
		}
		_, err := try(w, admin.OpenRegion, admin.OpenRegionArgs{Region: "sin"})
		w.expect(err, "is not closed")
		_, err = try(w, admin.Leave, admin.LeaveArgs{ID: rand.Text(), Node: "iad-1"})
		w.expect(err, "edge-node regions close iad")

		alice := w.connect("alice", "fra-1")
		w.Say(alice, "~iad/ward", "hello", 1)
		w.closeRegion("iad")
		_, err = try(w, admin.CloseRegion, admin.CloseRegionArgs{Region: "fra"})
		w.expect(err, "no other open region")
		w.expect(call(w, admin.OpenRegion, admin.OpenRegionArgs{Region: "iad"}), "Applied:true")
		w.await("the group's return", func() (any, bool) { r := w.region("iad"); return r, r.Groups == 1 && len(r.BorrowsFrom) == 0 })
		w.ExpectNextSeq(alice, "~iad/ward", 2)

		w.leave(w.closeRegion("iad").Leave...)
		w.expect(call(w, admin.OpenRegion, admin.OpenRegionArgs{Region: "iad"}), "Applied:false", "no running node")
		w.ExpectNextSeq(alice, "~iad/ward", 3)
		app := directory.App{Name: "shop", Homes: []string{"iad"}, Keys: []directory.Key{{ID: "shop-1", Secret: w.Key.Secret}}}
		w.expect(call(w, admin.ImportApp, admin.ImportAppArgs{ID: rand.Text(), App: app}), "Homes:[iad]")
	})
}

// The rooms go to fra, and their emptied group to iad, which must see none of their text.
func TestCloseWithResidency(t *testing.T) {
	inWorld(t, "fra iad sjc", func(t *testing.T, w *world) {
		const secret = "Zq8xK3vW7pLm"
		w.StartAll()
		group := w.Add("sjc", "allow=sjc").ID
		ok(t, w.Put("hr/*", "sjc", "allow=sjc"))
		time.Sleep(3 * time.Second)
		w.Say(w.connect("alice", "sjc-1"), "hr/pay", secret, 3)
		late := room.Command{ID: room.ID{App: "demo", Room: "hr/late"}, User: "alice", ClientMsgID: "1", Kind: room.Message, Content: secret, Placement: w.First().Directory().Placement()}
		request := admin.CloseRegionArgs{Region: "sjc"}
		w.expect(call(w, admin.CloseRegion, request), "Applied:false", "edge-node apps rules delete demo 'hr/*'", "-- hr/pay")

		w.Add("fra", "allow=fra")
		w.PutOldRule("hr/*", "fra", simcluster.Allow("fra"))
		w.expect(call(w, admin.CloseRegion, request), "Applied:false", "-- hr/pay")
		time.Sleep(3 * time.Second)
		w.MoveDemoRoom("hr/pay", "fra")
		time.Sleep(15 * time.Second) // past the purge that follows the move
		outdated := late
		outdated.ID.Room = "hr/pay"
		_, refusal := w.Nodes["sjc-1"].Node.Parts.Router.ProposeWait(t.Context(), group, outdated) // its text stays in the log
		w.expect(wire.Code(refusal), wire.CodeMoved)
		w.expect(w.closeRegion("sjc"), "Successor:iad")
		if _, err := w.Nodes["iad-1"].Node.Parts.Router.ProposeWait(t.Context(), group, late); wire.Code(err) != wire.CodeStale {
			t.Errorf("a creation under the old rule: got %v, want stale", err)
		}
		w.expect(w.Put("hr/*", "sjc", "allow=sjc"), "closed")
		w.ExpectNextSeq(w.connect("alice", "fra-1"), "hr/pay", 4)
		if allowed, leaked := w.Holds("fra-1", secret), w.Holds("iad-1", secret); len(allowed) == 0 || len(leaked) > 0 {
			t.Errorf("the text is in %v on fra-1, and in %v on iad-1", allowed, leaked)
		}

		call(w, admin.OpenRegion, admin.OpenRegionArgs{Region: "sjc"})
		_, err := try(w, admin.PutRule, admin.PutRuleArgs{ID: rand.Text(), App: "demo", Pattern: "hr/*", Homes: "sjc", Allow: []string{"sjc"}})
		w.expect(err, "has not returned")
		w.await("the rule", func() (any, bool) { err := w.Put("hr/*", "sjc", "allow=sjc"); return err, err == nil })
	})
}

func TestSpreadAfterUpgrade(t *testing.T) {
	inWorld(t, "fra iad sin", func(t *testing.T, w *world) {
		w.Before, w.MaxFeatureLevel = simcluster.WithLocality, int(directory.LevelRelease05)
		w.StartAll()
		_, err := simcluster.OperateOn(w.World, "fra-1", admin.CloseRegion, admin.CloseRegionArgs{Region: "sin"})
		w.expect(err, "needs feature level 6")
		w.StopAll()
		w.MaxFeatureLevel = 0
		w.StartAll()
		w.expect(call(w, admin.SpreadRegions, admin.SpreadRegionsArgs{DryRun: true}),
			"Applied:false", "Region:(global) From:[] To:[fra iad sin]", "From:[sin] To:[sin fra iad]", "these apps: demo", "the price")
		time.Sleep(30 * time.Second)
		w.expect(simcluster.Headlines(w.Diagnose("fra-1")), "info spread_off")
		w.expect(w.region("sin"), "BorrowsFrom:[]")

		w.expect(call(w, admin.SpreadRegions, admin.SpreadRegionsArgs{}), "Applied:true")
		w.awaitThreeVoters()
		w.expect(w.region("sin"), "BorrowsFrom:[fra iad]")
		w.awaitCleanDoctor()
	})
}
