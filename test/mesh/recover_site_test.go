package mesh_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
)

// A site learns of a recovery that has lost its app, and restarts, before the app's name returns.
func TestSiteHoldsDataOfLostApp(t *testing.T) {
	for _, outcome := range []string{"returns", "site lags", "replaced"} {
		t.Run(outcome, func(t *testing.T) {
			withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
				lag := new(gate)
				w.survive = geo.SurviveNode
				w.startAll()
				box := w.addSite("plant", 1, "demo")[0]
				w.stop("sin-1")
				time.Sleep(10 * time.Second)
				w.createWithFile(lostAppKey)
				assign := directory.Change{PutSite: directory.Site{Name: "plant", Apps: []string{"demo", "late"}}}
				w.mustChange(assign)
				time.Sleep(5 * time.Second)
				ann := w.dialOf(lostAppKey, "ann", w.peerIndex(box))
				w.expectNextSeq(ann, "lobby", 2)
				w.expectNextSeq(ann, "plant/floor", 1)
				w.stop("fra-1")
				w.stop("iad-1")
				time.Sleep(20 * time.Second)
				say(t, ann, client.Message{Room: "lobby", Content: "waiting", Level: client.LevelAccepted})
				_, err := ann.SetProfile(t.Context(), "", client.ProfileUpdate{Name: new("Ann")})
				ok(t, err)
				_ = ann.Close()
				w.recoverFromSin(true)
				if outcome == "site lags" { // the room's group answers before the site has the new directory
					w.loseDirectoryCopy("fra-1")
					w.start("fra-1")
				}
				lag.close()
				w.before = func(n *nodeSetup) { n.BeforeDirectoryChange = lag.wait }
				w.start(box)
				time.Sleep(20 * time.Second)
				lag.open()
				time.Sleep(10 * time.Second)
				if _, exists := w.nodes[box].node.Directory().App("late"); exists {
					t.Fatal("the site has not noticed the recovery")
				}
				w.kill(box, 0)
				w.start(box)
				time.Sleep(10 * time.Second)
				if outcome == "replaced" {
					w.mustChange(directory.Change{PutApp: directory.App{Name: "late", ID: "0123456789abcdef01234567", Homes: []string{"fra"}}})
					w.mustChange(assign)
					time.Sleep(10 * time.Second)
					if rooms, err := operateOn(w, box, admin.Pending, admin.NoArgs{}); err != nil || len(rooms) > 0 {
						t.Errorf("the new app has inherited %+v, %v", rooms, err)
					}
					return
				}
				if w.start("iad-1"); outcome == "returns" {
					w.start("fra-1")
				}
				time.Sleep(time.Minute)
				bob := w.dialOf(lostAppKey, "bob", 0)
				defer bob.Close()
				w.expectNextSeq(bob, "lobby", 4)
				w.expectNextSeq(bob, "plant/floor", 2)
				ann = w.dialOf(lostAppKey, "ann", 0)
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
	withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
		w.survive = geo.SurviveNode
		w.startAll()
		box := w.addSite("plant", 1, "demo")[0]
		time.Sleep(5 * time.Second)
		outdated, other := "sin-1", "iad-1"
		if w.first().Directory().SiteGroups("plant")[0].Replicas().Learners[0] == outdated { // the copy must keep running
			outdated, other = other, outdated
		}
		w.stop(outdated)
		time.Sleep(10 * time.Second)
		var displaced string
		for i, group := 0, uint32(0); group != 1; i++ { // without the rule, it belongs in fra
			displaced = fmt.Sprint("line-", i)
			group, _ = w.first().Directory().Locate("demo", displaced)
		}
		w.mustChange(directory.Change{PutRule: directory.AppRule{App: "demo", Rule: directory.Rule{Pattern: "line-*", Homes: []string{"plant"}}}})
		time.Sleep(5 * time.Second)
		ann := w.dial("ann", 0)
		w.expectNextSeq(ann, displaced, 1)
		closeAll(ann)
		time.Sleep(time.Minute) // the cloud's copy catches up
		w.stopAll()
		w.start(outdated)
		w.recovers(outdated, "0")
		w.start("fra-1")
		w.start(other)
		time.Sleep(10 * time.Second)

		ann = w.dial("ann", 0)
		defer ann.Close()
		w.expectNextSeq(ann, "~fra/new", 1)
		say(t, ann, client.Message{Room: displaced, Content: "waits", Level: client.LevelAccepted})
		w.start(box)
		w.expectNextSeq(ann, displaced, 3)
	})
}
