package mesh_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/room"
)

// startPlant starts the cluster, and adds the site plant for the app demo.
func (w *world) startPlant(nodes int) []string {
	w.survive = geo.SurviveNode
	for _, p := range w.peers {
		w.start(p.ID)
	}
	return w.addSite("plant", nodes, "demo")
}

func (w *world) showPlant(at string) admin.SiteInfo {
	w.t.Helper()
	sites, err := operateOn(w, at, admin.Sites, admin.SitesArgs{Site: "plant"})
	ok(w.t, err)
	return sites[0]
}

// expectRefusal checks that fra-1 refuses an operation with an error that contains text.
func expectRefusal[A, R any](w *world, op admin.Op[A, R], args A, text string) {
	w.t.Helper()
	if _, err := operateOn(w, "fra-1", op, args); err == nil || !strings.Contains(err.Error(), text) {
		w.t.Errorf("%s: got %v, want an error with %q", op.Name, err, text)
	}
}

// sendThrough signs in at a node, sends one message and disconnects.
func (w *world) sendThrough(node, name, text string) {
	w.t.Helper()
	c := w.dial("pia", w.peerIndex(node))
	defer c.Close()
	ctx, cancel := context.WithTimeout(w.t.Context(), 20*time.Second)
	defer cancel()
	_, err := c.Publish(ctx, client.Message{Room: name, Content: text})
	ok(w.t, err)
}

func (w *world) expectContents(node, name string, want ...string) {
	w.t.Helper()
	if got := w.nodes[node].node.ContentsOf(w.t, room.ID{App: "demo", Room: name}); !slices.Equal(got, want) {
		w.t.Errorf("%s has %q in %s, want %q", node, got, name, want)
	}
}

// An offline site is reported as such on both sides, keeps its copy however long the cut lasts, and
// cannot be discarded by accident.
func TestOfflineSiteIsNotAFailure(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.replaceAfter = 10 * time.Second
		box := w.startPlant(1)[0]
		w.sendThrough(box, "plant/line", "before")
		w.awaitFindings("fra-1", 0)
		w.awaitFindings(box, 0)
		if s := w.showPlant("fra-1"); s.State != admin.SiteOnline || s.Link != mesh.PathUDP || s.QueuedAtSite == nil || len(s.Uncopied) > 0 {
			t.Errorf("online: %+v", s)
		}
		if states := w.nodes[box].node.States(); len(states) != 1 || states[0].Group != 2 {
			t.Errorf("the site has the replicas %+v", states)
		}

		cut := time.Now()
		w.cutSite("plant")
		w.awaitFindings("fra-1", 0, "info site_offline: site plant")
		time.Sleep(35 * time.Second)
		w.stop("fra-1")
		w.start("fra-1")
		time.Sleep(3 * time.Second)
		for at, severity := range map[string]string{"fra-1": "info", box: "warning"} {
			w.expectText(w.awaitFindings(at, 0, severity+" site_offline: site plant")[0], "last contact was", "can stay offline until")
			if s := w.showPlant(at); s.State != admin.SiteOffline || time.UnixMilli(s.LastContact).Sub(cut).Abs() > 25*time.Second {
				t.Errorf("%s, after a cut at %d: %+v", at, cut.UnixMilli(), s)
			}
			plan, err := operateOn(w, at, admin.ExplainGroup, admin.GroupPlanArgs{Group: 2})
			if err != nil || strings.Contains(plan.Why, "recover") || !slices.Equal(plan.Learners, []string{"fra-1"}) {
				t.Errorf("%s explains %+v, %v", at, plan, err)
			}
		}
		if m := w.member(box, "fra-1"); m.State != "offline" {
			t.Errorf("the site sees %+v", m)
		}
		page := scrape(w.nodes["fra-1"].node)
		if value(t, page, `starling_site_offline_seconds{site="plant"}`) < 10 || value(t, page, "starling_groups") != 2 {
			t.Error("the metrics do not show an offline site and two groups that need a leader here")
		}
		expectRefusal(w, admin.RecoverGroup, admin.RecoverGroupArgs{Group: 2}, "offline site")
		expectRefusal(w, admin.RecoverSite, admin.RecoverSiteArgs{Site: "plant"}, "was not removed")
		expectRefusal(w, admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant"}, "is offline")
		setClock := func(ahead time.Duration) {
			w.clocks[box].mu.Lock()
			defer w.clocks[box].mu.Unlock()
			w.clocks[box].ahead = ahead
		}
		setClock(-5 * time.Minute)
		w.sendThrough(box, "plant/line", "during")
		setClock(0)
		w.net.Heal()
		w.awaitFindings("fra-1", time.Minute)
		w.expectContents("fra-1", "plant/line", "before", "during")
	})
}

// A stolen site's rooms and files continue from their copy, and return to a new machine. Rooms that
// must stay at the site never reach another disk.
func TestStolenSiteIsRecoveredAndReplaced(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.useBucket("")
		w.survive = geo.SurviveNode
		w.start("fra-1")
		w.before = nil
		box := w.addSite("plant", 1, "demo")[0]
		_, err := operateOn(w, "fra-1", admin.AddGroups, admin.AddGroupsArgs{ID: "g", Region: "plant", Count: 1, Allow: []string{"plant"}})
		ok(t, err)
		_, err = operateOn(w, "fra-1", admin.PutRule, admin.PutRuleArgs{ID: "r", App: "demo", Pattern: "vault/*", Homes: "plant", Allow: []string{"plant"}, Transit: true})
		ok(t, err)
		time.Sleep(3 * time.Second)
		pia := w.dial("pia", w.peerIndex(box))
		scan, _ := w.sendLabeled(pia, "plant/files", "scan")
		w.sendLabeled(pia, "vault/a", "recipe")
		closeAll(pia)
		w.sendThrough(box, "plant/line", "before")
		w.awaitHolders("scan", "fra-1", box)
		w.awaitHolders("recipe", box)
		expectRefusal(w, admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant"}, "must not leave")
		time.Sleep(time.Second)
		w.kill(box, 100)

		removed, err := operateOn(w, "fra-1", admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant", Stolen: true})
		if err != nil || removed.Site.State != admin.SiteStolen || !strings.Contains(removed.Exposed[0].Action, "keys delete demo demo-1 --leaked") {
			t.Fatalf("got %+v, %v", removed, err)
		}
		w.awaitFindings("fra-1", 0, "critical site_unrecovered: site plant", "critical key_stolen: app demo")
		expectRefusal(w, admin.AddSite, w.siteArgs("plant", 1, "demo"), "sites recover")
		groups, err := operateOn(w, "fra-1", admin.RecoverSite, admin.RecoverSiteArgs{Site: "plant"})
		if err != nil || len(groups) != 2 || groups[0].Rooms < 2 || groups[0].Empty || !groups[1].Empty {
			t.Fatalf("recovered %+v, %v", groups, err)
		}
		w.sendThrough("fra-1", "plant/line", "recovered")
		kai := w.dial("kai", 0)
		w.expectFile(kai, "plant/files", scan)
		if _, err := kai.Publish(t.Context(), client.Message{Room: "vault/a", Content: "secret"}); err == nil {
			t.Error("a room that must stay at the site accepted a message elsewhere")
		}
		closeAll(kai)
		time.Sleep(20 * time.Second)
		w.awaitFindings("fra-1", 0, "critical key_stolen: app demo")
		w.awaitHolders("scan", "bucket", box)

		replacement := w.addSite("plant", 1, "demo")[0]
		w.awaitHolders("scan", "fra-1", box, replacement)
		w.sendThrough(replacement, "vault/a", "again")
		w.cutSite("plant")
		w.sendThrough(replacement, "plant/line", "replaced")
		w.expectContents(replacement, "plant/line", "before", "recovered", "replaced")

		_, err = operateOn(w, "fra-1", admin.PutAppKey, admin.PutAppKeyArgs{ID: "k", App: "demo", Key: "demo-new"})
		ok(t, err)
		if stolen := w.first().Directory().StolenKeys("demo"); !slices.Equal(stolen, []string{"demo-1"}) {
			t.Errorf("after the replacement, the stolen keys are %q", stolen)
		}
	})
}

// The directory lists a copy before the copy has any data. That copy does not count, and does not
// keep the group from restarting on the only ordinary node.
func TestSiteIsLostBeforeItsCopyIsFilled(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.survive, w.uplinkRTT = geo.SurviveNode, 600*time.Millisecond
		w.start("fra-1")
		w.awaitDirectory("feature level 3", func(s *directory.State) bool { return s.Level() >= directory.LevelLifecycle })
		added, err := operateOn(w, "fra-1", admin.AddSite, w.siteArgs("plant", 1, "demo"))
		ok(t, err)
		box := w.enrollSiteNode("plant", added.Tokens[0].Token)
		w.start(box)
		w.awaitDirectory("a copy", func(s *directory.State) bool {
			groups := s.SiteGroups("plant")
			return len(groups) > 0 && len(groups[0].Replicas().Learners) > 0
		})
		w.kill(box, 100)
		if s := w.showPlant("fra-1"); len(s.Uncopied) != 1 {
			t.Errorf("the cluster counts an empty copy: %+v", s)
		}
		_, err = operateOn(w, "fra-1", admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant", Stolen: true})
		ok(t, err)
		groups, err := operateOn(w, "fra-1", admin.RecoverSite, admin.RecoverSiteArgs{Site: "plant"})
		if err != nil || len(groups) != 1 || !groups[0].Empty {
			t.Fatalf("recovered %+v, %v", groups, err)
		}
		w.sendThrough("fra-1", "plant/line", "recovered")
		w.stop("fra-1")
		w.start("fra-1")
		w.sendThrough("fra-1", "plant/line", "restarted")
		w.expectContents("fra-1", "plant/line", "recovered", "restarted")
	})
}

// A site of three nodes survives the loss of one while it is offline, and its removal over a
// satellite link loses nothing.
func TestSiteOfThreeIsRemovedWithoutLoss(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.uplinkRTT = 600 * time.Millisecond
		boxes := w.startPlant(3)
		w.sendThrough(boxes[2], "plant/line", "before")
		w.cutSite("plant")
		w.stop(boxes[0])
		w.sendThrough(boxes[1], "plant/line", "during")
		w.start(boxes[0])
		w.net.Heal()
		w.awaitFindings("fra-1", time.Minute)
		for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(time.Second) {
			removed, err := operateOn(w, "fra-1", admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant"})
			if err != nil || time.Now().After(deadline) || len(removed.Site.Unrecovered) > 0 {
				t.Fatalf("got %+v, %v; the groups are %+v", removed, err, w.first().Directory().Groups())
			}
			if removed.Site.State == admin.SiteRemoved {
				break
			}
		}
		for _, box := range boxes {
			if err := w.died(box, 20*time.Second); err != nil || w.nodes[box] != nil {
				t.Errorf("%s did not stop cleanly: %v", box, err)
			}
		}
		w.sendThrough("fra-1", "plant/line", "after")
		w.expectContents("fra-1", "plant/line", "before", "during", "after")
		w.awaitFindings("fra-1", 0)
	})
}

func TestAddSiteRefusals(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.maxFeatureLevel = int(directory.LevelConsumers)
		w.start("fra-1")
		time.Sleep(5 * time.Second)
		expectRefusal(w, admin.AddSite, w.siteArgs("plant", 1, "demo"), "needs feature level 3")
		w.stop("fra-1")
		w.maxFeatureLevel = 0
		w.start("fra-1")
		w.awaitDirectory("feature level 3", func(s *directory.State) bool { return s.Level() >= directory.LevelLifecycle })
		misnamed := w.siteArgs("mill", 1, "demo")
		misnamed.Site = "plant"
		for text, args := range map[string]admin.AddSiteArgs{
			"ordinary region": w.siteArgs("fra", 1, "demo"), "reserved": w.siteArgs("inbox", 1, "demo"), "1 node or 3": w.siteArgs("plant", 2, "demo"),
			"at least one app": w.siteArgs("plant", 1), "not found": w.siteArgs("plant", 1, "nope"), "not issued for": misnamed,
			"needs a new signer": {Site: "plant", Apps: []string{"demo"}},
		} {
			expectRefusal(w, admin.AddSite, args, text)
		}
		if sites := w.first().Directory().Sites(); len(sites) > 0 {
			t.Errorf("a refused request left %+v", sites)
		}
	})
}
