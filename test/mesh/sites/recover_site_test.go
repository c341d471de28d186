package sites_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A site learns of a recovery that has lost its app, and restarts, before the app's name returns.
func TestSiteHoldsDataOfLostApp(t *testing.T) {
	for _, outcome := range []string{"returns", "site lags", "replaced"} {
		t.Run(outcome, func(t *testing.T) {
			simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
				lag := new(simcluster.Gate)
				w.Survive = geo.SurviveNode
				w.StartAll()
				box := w.AddSite("plant", 1, "demo")[0]
				w.Stop("sin-1")
				time.Sleep(10 * time.Second)
				w.CreateWithFile(simcluster.LostAppKey)
				assign := directory.Change{PutSite: directory.Site{Name: "plant", Apps: []string{"demo", "late"}}}
				w.MustChange(assign)
				time.Sleep(5 * time.Second)
				ann := w.DialOf(simcluster.LostAppKey, "ann", w.PeerIndex(box))
				w.ExpectNextSeq(ann, "lobby", 2)
				w.ExpectNextSeq(ann, "plant/floor", 1)
				w.Stop("fra-1")
				w.Stop("iad-1")
				time.Sleep(20 * time.Second)
				simcluster.Say(t, ann, client.Message{Room: "lobby", Content: "waiting", Level: client.LevelAccepted})
				_, err := ann.SetProfile(t.Context(), "", client.ProfileUpdate{Name: new("Ann")})
				ok(t, err)
				_ = ann.Close()
				w.RecoverFromSin(true)
				if outcome == "site lags" { // the room's group answers before the site has the new directory
					w.LoseDirectoryCopy("fra-1")
					w.Start("fra-1")
				}
				lag.Close()
				w.Before = func(n *simcluster.NodeSetup) { n.BeforeDirectoryChange = lag.Wait }
				w.Start(box)
				time.Sleep(20 * time.Second)
				lag.Open()
				time.Sleep(10 * time.Second)
				if _, exists := w.Nodes[box].Node.Directory().App("late"); exists {
					t.Fatal("the site has not noticed the recovery")
				}
				w.Kill(box, 0)
				w.Start(box)
				time.Sleep(10 * time.Second)
				if outcome == "replaced" {
					w.MustChange(directory.Change{PutApp: directory.App{Name: "late", ID: "0123456789abcdef01234567", Homes: []string{"fra"}}})
					w.MustChange(assign)
					time.Sleep(10 * time.Second)
					if rooms, err := simcluster.OperateOn(w, box, admin.Pending, admin.NoArgs{}); err != nil || len(rooms) > 0 {
						t.Errorf("the new app has inherited %+v, %v", rooms, err)
					}
					return
				}
				if w.Start("iad-1"); outcome == "returns" {
					w.Start("fra-1")
				}
				time.Sleep(time.Minute)
				bob := w.DialOf(simcluster.LostAppKey, "bob", 0)
				defer bob.Close()
				w.ExpectNextSeq(bob, "lobby", 4)
				w.ExpectNextSeq(bob, "plant/floor", 2)
				ann = w.DialOf(simcluster.LostAppKey, "ann", 0)
				defer ann.Close()
				if p, err := ann.Profile(t.Context(), "ann"); p.Name != "Ann" {
					t.Errorf("the profile is %+v, %v", p, err)
				}
			})
		})
	}
}

// A lost rule has put a room at a site, which is offline during the recovery.
func TestLostRuleKeepsRoomOfOfflineSite(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.Survive = geo.SurviveNode
		w.StartAll()
		box := w.AddSite("plant", 1, "demo")[0]
		time.Sleep(5 * time.Second)
		outdated, other := "sin-1", "iad-1"
		if w.First().Directory().SiteGroups("plant")[0].Replicas().Learners[0] == outdated { // the copy must keep running
			outdated, other = other, outdated
		}
		w.Stop(outdated)
		time.Sleep(10 * time.Second)
		var displaced string
		for i, group := 0, uint32(0); group != 1; i++ { // without the rule, it belongs in fra
			displaced = fmt.Sprint("line-", i)
			group, _ = w.First().Directory().Locate("demo", displaced)
		}
		w.MustChange(directory.Change{PutRule: directory.AppRule{App: "demo", Rule: directory.Rule{Pattern: "line-*", Homes: []string{"plant"}}}})
		time.Sleep(5 * time.Second)
		ann := w.Dial("ann", 0)
		w.ExpectNextSeq(ann, displaced, 1)
		simcluster.CloseAll(ann)
		time.Sleep(time.Minute) // the cloud's copy catches up
		w.StopAll()
		w.Start(outdated)
		w.Recovers(outdated, "0")
		w.Start("fra-1")
		w.Start(other)
		time.Sleep(10 * time.Second)

		ann = w.Dial("ann", 0)
		defer ann.Close()
		w.ExpectNextSeq(ann, "~fra/new", 1)
		simcluster.Say(t, ann, client.Message{Room: displaced, Content: "waits", Level: client.LevelAccepted})
		w.Start(box)
		w.ExpectNextSeq(ann, displaced, 3)
	})
}
