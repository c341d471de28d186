package regions_test

import (
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

// moveMisplaced moves the rooms of a plan as the command does.
func (w *world) moveMisplaced(plan admin.ConfinePlan) (moved int) {
	w.T.Helper()
	for _, g := range plan.Groups {
		for progress := (admin.ConfineProgress{}); !progress.Done; moved += progress.Moved {
			progress = call(w, admin.ConfineRooms,
				admin.ConfineRoomsArgs{App: "demo", Group: g.Group, After: progress.After})
			if progress.Failed > 0 {
				w.T.Fatalf("group %d: %+v", g.Group, progress)
			}
		}
	}
	return moved
}

func (w *world) expectNoText(node, text string) {
	w.T.Helper()
	if found := w.Holds(node, text); len(found) > 0 {
		w.T.Errorf("%s has the text in %v", node, found)
	}
}

func TestConfineMovesOlderRooms(t *testing.T) {
	inWorld(t, "fra iad", func(t *testing.T, w *world) {
		const older = 120 // more than one page
		w.StartAll()
		alice := w.connect("alice", "fra-1")
		simcluster.SayMany(t, alice, older, func(i int) client.Message {
			return client.Message{Room: fmt.Sprintf("hr/%03d", i), Content: "before the rule"}
		})
		for _, name := range []string{"hr/", "hr/public", "hq", "hs"} {
			w.Say(alice, name, "before the rule", 1)
		}
		w.MoveDemoRoom("hr/000", "iad")
		w.Add("fra", "allow=fra")
		ok(t, w.Put("hr/public", "fra"))
		w.PutOldRule("hr/*", "fra", simcluster.Allow("fra"))
		request := admin.ConfineArgs{App: "demo"}
		w.expect(call(w, admin.Confine, request), "Rooms:121 Examples:[hr/ hr/000 ",
			"only one copy would remain, on fra-1")
		w.expect(w.finding("residency_broken"), "stores 121 rooms", `room "hr/000"`, "and 115 more",
			"edge-node apps confine demo")

		request.FewerCopies = true
		plan := call(w, admin.Confine, request)
		if moved := w.moveMisplaced(plan); moved != older+1 || len(plan.Blockers) > 0 {
			t.Errorf("moved %d rooms by the plan %+v", moved, plan)
		}
		if moved := w.moveMisplaced(plan); moved != 0 {
			t.Errorf("a repetition moved %d rooms", moved)
		}
		w.expect(call(w, admin.Confine, admin.ConfineArgs{App: "demo"}),
			"Rooms:0 Examples:[] Groups:[] Notes:[] Blockers:[]")
		w.expectNoFinding("residency_broken")
		if pins := w.First().Directory().Pins("demo"); len(pins) > 1 {
			t.Errorf("the directory lists %d of the rooms", len(pins))
		}
		const secret = "Hn5wT2cY9bKd"
		for _, name := range []string{"hr/", "hr/000", "hr/119"} {
			if ack := w.Say(alice, name, secret, 1); ack.Seq != 2 {
				t.Errorf("%s continues at seq %d", name, ack.Seq)
			}
		}
		time.Sleep(15 * time.Second)
		w.expectNoText("iad-1", secret)
	})
}

func TestConfineDuringACut(t *testing.T) {
	inWorld(t, "fra fra fra iad", func(t *testing.T, w *world) {
		w.StartAll()
		w.Add("iad", "allow=iad")
		ok(t, w.Put("hr/us/*", "iad", "allow=iad"))
		time.Sleep(3 * time.Second) // until all nodes have the rule
		w.Say(w.connect("bob", "iad-1"), "hr/us/pay", "before the rule", 1)
		alice := w.connect("alice", "fra-1")
		w.Say(alice, "~fra/pay", "before the rule", 1)
		w.Add("fra", "allow=fra")
		w.PutOldRule("hr/us/*", "fra", simcluster.Allow("fra"))
		w.PutOldRule("*", "fra", simcluster.Allow("fra"))
		w.Stop("iad-1")
		time.Sleep(15 * time.Second)

		plan := call(w, admin.Confine, admin.ConfineArgs{App: "demo"})
		w.expect(plan, "~fra/pay", "Region:iad Rooms:0 Unchecked:no replica answered")
		for _, g := range plan.Groups {
			if g.Region == "fra" {
				w.moveMisplaced(admin.ConfinePlan{Groups: []admin.MisplacedGroup{g}})
			} else {
				_, err := try(w, admin.ConfineRooms, admin.ConfineRoomsArgs{App: "demo", Group: g.Group})
				w.expect(err, "cannot be reached")
			}
		}
		w.ExpectNextSeq(alice, "~fra/pay", 2)

		w.Start("iad-1")
		time.Sleep(15 * time.Second)
		plan = call(w, admin.Confine, admin.ConfineArgs{App: "demo"})
		w.expect(plan, "hr/us/pay")
		w.moveMisplaced(plan)
		w.expect(call(w, admin.Confine, admin.ConfineArgs{App: "demo"}), "Groups:[]")
		w.ExpectNextSeq(alice, "hr/us/pay", 2)
	})
}

func TestConfineTakesARoomFromASite(t *testing.T) {
	inWorld(t, "fra iad", func(t *testing.T, w *world) {
		w.StartAll()
		w.AddSite("plant", 1, "demo")
		alice := w.connect("alice", "fra-1")
		w.Say(alice, "~plant/old", "before the rule", 1)
		w.Add("fra", "allow=fra")
		w.PutOldRule("~plant/*", "fra", simcluster.Allow("fra"))
		time.Sleep(time.Minute) // until the site's copy has the room
		if moved := w.moveMisplaced(call(w, admin.Confine, admin.ConfineArgs{App: "demo"})); moved != 1 {
			t.Errorf("moved %d rooms", moved)
		}
		w.ExpectNextSeq(alice, "~plant/old", 2)
		w.await("an empty plan", func() (any, bool) {
			plan := call(w, admin.Confine, admin.ConfineArgs{App: "demo"})
			return plan, len(plan.Groups) == 0
		})
	})
}

func TestConfineToHomes(t *testing.T) {
	inWorld(t, "fra lhr iad", func(t *testing.T, w *world) {
		w.Before = func(n *simcluster.NodeSetup) {
			simcluster.WithLocality(n)
			n.Config.Apps[0].Homes = []string{"lhr", "fra"}
		}
		w.StartAll()
		w.expect(call(w, admin.Confine, admin.ConfineArgs{App: "demo", Homes: true, DryRun: true}), "a last rule")
		w.expectNoFinding("homes_exceeded") // nobody borrows yet
		roaming := directory.App{Name: "any", Homes: []string{"iad"}}
		roaming.Locality, roaming.AnyRegion = true, true
		call(w, admin.ImportApp, admin.ImportAppArgs{ID: rand.Text(), App: roaming})
		w.awaitReplicas("lhr", "[fra-1 iad-1 lhr-1] []")
		w.awaitReplicas("fra", "[fra-1 iad-1 lhr-1] []")
		w.expect(w.finding("homes_exceeded"), "stores new rooms", "borrow voters from iad", "apps confine demo --homes")
		_, err := try(w, admin.Confine, admin.ConfineArgs{App: "any", Homes: true})
		w.expect(err, "may use any region")

		alice := w.connect("alice", "lhr-1")
		w.Say(alice, "tea", "hello", 1)
		time.Sleep(10 * time.Second)
		w.expect(w.finding("homes_exceeded"), `room "tea"`, `room "inbox/alice"`)
		request := admin.ConfineArgs{App: "demo", Homes: true}
		w.expect(call(w, admin.Confine, request), "inbox/alice tea", "fewer than three voters", "--fewer-copies")
		w.expect(call(w, admin.Rules, admin.RulesArgs{App: "demo"})[0], "Pattern: ")

		request.FewerCopies = true
		w.moveMisplaced(call(w, admin.Confine, request))
		w.expect(call(w, admin.Confine, request), "Groups:[]")
		w.expectNoFinding("homes_exceeded")
		w.expectNoFinding("residency_broken")
		time.Sleep(15 * time.Second)
		const secret = "Lq7dF4sJ0vGe"
		visitor := w.connect("alice", "iad-1")
		for _, name := range []string{"tea", "new", client.DirectRoom("alice", "bob")} {
			w.Say(visitor, name, secret, 1)
		}
		time.Sleep(15 * time.Second)
		w.expectNoText("iad-1", secret)
		if len(w.Holds("fra-1", secret)) == 0 || len(w.Holds("lhr-1", secret)) == 0 {
			t.Error("a home lacks its copy")
		}

		w.Add("lhr", "allow=lhr")
		put := admin.PutRuleArgs{ID: rand.Text(), App: "demo", Pattern: "uk/*", Homes: "lhr", Allow: []string{"lhr"}}
		call(w, admin.PutRule, put)
		if rules := call(w, admin.PutRule, put); rules[0].Pattern != "uk/*" || rules[1].Pattern != "*" {
			t.Errorf("a later rule must precede that of the homes: %+v", rules)
		}
	})
}

func TestNewAppStaysOffLendersOutsideItsHomes(t *testing.T) {
	inWorld(t, "fra lhr iad", func(t *testing.T, w *world) {
		w.Before = simcluster.WithLocality
		w.Other = edge.Key{ID: "operator-1", App: directory.SystemApp, Secret: []byte(rand.Text() + rand.Text())}
		w.StartAll()
		w.awaitReplicas("lhr", "[fra-1 iad-1 lhr-1] []")
		operator := w.Backend(w.Other, edge.Claims{User: "op", Role: edge.Operator}, 0)
		defer operator.HTTP.CloseIdleConnections()
		create := func(app string, homes ...string) []string {
			made, err := operator.CreateApp(t.Context(),
				&apiv1.CreateAppRequest{App: app, Homes: homes, ClientMsgId: app})
			ok(t, err)
			return made.Notes
		}
		w.expect(create("uk", "lhr"), "only one copy would remain, on lhr-1", "confine uk --homes --fewer-copies")
		if app, _ := w.First().Directory().App("uk"); len(app.Rules) > 0 {
			t.Errorf("the API accepted a single copy: %+v", app.Rules)
		}
		w.expect(w.finding("homes_exceeded"), "apps confine uk --homes")
		call(w, admin.Confine, admin.ConfineArgs{App: "uk", Homes: true, FewerCopies: true})
		if notes := create("all", "fra", "iad", "lhr"); len(notes) > 0 {
			t.Errorf("an app whose lenders are its homes got the notes %q", notes)
		}
		state := w.First().Directory()
		for _, name := range []string{"tea", room.InboxID("alice")} {
			id, err := state.Locate("uk", name)
			ok(t, err)
			g, _ := state.Group(id)
			w.expect(g, "Voters:[lhr-1]", "Allow:[lhr]")
		}
		w.expectNoFinding("homes_exceeded")
		w.await("a warning of the single copy", func() (any, bool) {
			f := w.finding("under_replicated")
			return f, f.Code != ""
		})
	})
}
