package regions_test

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func onlyIn(region, pattern string) admin.PutRuleArgs {
	return admin.PutRuleArgs{ID: rand.Text(), App: "demo", Pattern: pattern, Homes: region, Allow: []string{region}}
}

func (w *world) awaitConfined() {
	w.T.Helper()
	w.await("the end of the moves", func() (any, bool) {
		app, _ := w.First().Directory().App("demo")
		plan := call(w, admin.Confine, admin.ConfineArgs{App: "demo"})
		return plan, len(plan.Groups) == 0 && app.Confining == ""
	})
}

func TestNewRuleMovesOlderRooms(t *testing.T) {
	for name, level := range map[string]directory.Level{"stored job": 0, "held level": directory.LevelRelease07} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, "fra iad", func(t *testing.T, w *world) {
				const before, after = "Vb6nR1xD8sQa", "Jt4mC9wE2kHz"
				w.MaxFeatureLevel = int(level)
				w.StartAll()
				alice := w.connect("alice", "fra-1")
				w.Say(alice, "hr/pay", before, 1)
				w.Add("fra", "allow=fra")
				put := onlyIn("fra", "hr/*")
				w.expect(call(w, admin.PlanRule, put), "Rooms:1 Examples:[hr/pay]", "all their copies in fra",
					"backups need --region", "only nodes in fra serve", "only one copy would remain")
				_, err := try(w, admin.PutRule, put)
				w.expect(err, `"hr/pay"`, "only one copy would remain", "--fewer-copies")
				if app, _ := w.First().Directory().App("demo"); len(app.Rules) > 0 {
					t.Errorf("a refused rule is stored: %+v", app.Rules)
				}

				put.FewerCopies = true
				call(w, admin.PutRule, put)
				w.awaitConfined()
				w.Say(alice, "hr/pay", after, 1)
				time.Sleep(time.Minute) // for the purge
				w.expectNoText("iad-1", before)
				w.expectNoText("iad-1", after)
				w.ExpectNextSeq(alice, "hr/pay", 3)
			})
		})
	}
}

// The room's group is down when the rule changes, and all nodes restart before it is back.
func TestRuleMovesRoomsAfterACutAndARestart(t *testing.T) {
	inWorld(t, "fra fra fra iad", func(t *testing.T, w *world) {
		w.StartAll()
		w.Add("iad", "allow=iad")
		w.Add("fra", "allow=fra")
		call(w, admin.PutRule, onlyIn("iad", "hr/*"))
		time.Sleep(3 * time.Second) // until all nodes have the rule
		bob := w.connect("bob", "iad-1")
		w.Say(bob, "hr/pay", "before the rule", 1)
		simcluster.CloseAll(bob)
		w.Stop("iad-1")
		time.Sleep(15 * time.Second)
		call(w, admin.PutRule, onlyIn("fra", "hr/*"))
		time.Sleep(time.Minute)
		w.StopAll()
		w.StartAll()
		w.awaitConfined()
		w.ExpectNextSeq(w.connect("alice", "fra-1"), "hr/pay", 2)
	})
}

func TestDeletedExceptionMovesItsRooms(t *testing.T) {
	inWorld(t, "fra iad", func(t *testing.T, w *world) {
		w.StartAll()
		w.Add("fra", "allow=fra")
		call(w, admin.PutRule, onlyIn("fra", "hr/*"))
		put := admin.PutRuleArgs{ID: rand.Text(), App: "demo", Pattern: "hr/jobs", Homes: "iad", First: true}
		_, err := try(w, admin.PutRule, put)
		w.expect(err, `rule "hr/jobs" would take precedence over rule "hr/*"`, "--exception")
		put.Exception = true
		call(w, admin.PutRule, put)
		time.Sleep(3 * time.Second) // until all nodes have the rule
		alice := w.connect("alice", "fra-1")
		w.Say(alice, "hr/jobs", "hello", 1)

		remove := admin.DeleteRuleArgs{ID: rand.Text(), App: "demo", Pattern: "hr/jobs"}
		_, err = try(w, admin.DeleteRule, remove)
		w.expect(err, "--fewer-copies")
		remove.FewerCopies = true
		call(w, admin.DeleteRule, remove)
		call(w, admin.DeleteRule, remove) // a retry
		w.awaitConfined()
		w.ExpectNextSeq(alice, "hr/jobs", 2)
	})
}

func TestExceptionCannotHideAResidencyRule(t *testing.T) {
	inWorld(t, "fra iad", func(t *testing.T, w *world) {
		w.StartAll()
		w.Add("fra", "allow=fra")
		call(w, admin.PutRule, admin.PutRuleArgs{ID: rand.Text(), App: "demo", Pattern: "hr/*", Homes: "iad"})
		put := onlyIn("fra", "hr/pay")
		put.First, put.Exception = false, true
		_, err := try(w, admin.PutRule, put)
		w.expect(err, "the narrower rule must come first")
	})
}

func TestSiteCannotOverrideAResidencyRule(t *testing.T) {
	inWorld(t, "fra iad", func(t *testing.T, w *world) {
		w.StartAll()
		w.Add("fra", "allow=fra")
		call(w, admin.PutRule, onlyIn("fra", "p*"))
		site := w.SiteArgs("plant", 1, "demo")
		_, err := try(w, admin.AddSite, site)
		w.expect(err, `residency rule "p*" of app demo`, "--exception")
		site.Options.Exception = true
		call(w, admin.AddSite, site)

		call(w, admin.AddSite, w.SiteArgs("mill", 1, "demo"))
		_, err = try(w, admin.PutRule, onlyIn("fra", "m*")) // no node has joined, so the site has no rule yet
		w.expect(err, `rule "mill/*" would take precedence`)
	})
}

func TestUpgradeMovesNoRoom(t *testing.T) {
	inWorld(t, "fra iad", func(t *testing.T, w *world) {
		w.MaxFeatureLevel = int(directory.LevelRelease07)
		w.StartAll()
		w.SendThrough("fra-1", "hr/pay", "before the rule")
		w.Add("fra", "allow=fra")
		w.PutOldRule("hr/*", "fra", simcluster.Allow("fra"))
		w.StopAll()
		w.MaxFeatureLevel = 0
		w.StartAll()
		w.AwaitDirectory("level 8", func(s *directory.State) bool { return s.Level() >= directory.LevelRelease08 })
		time.Sleep(time.Minute)
		w.expect(w.finding("residency_broken"), "stores 1 room", `room "hr/pay"`, "edge-node apps confine demo")
	})
}
