package sites_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/room"
)

func showPlant(w *simcluster.World, at string) admin.SiteInfo {
	w.T.Helper()
	sites, err := simcluster.OperateOn(w, at, admin.Sites, admin.SitesArgs{Site: "plant"})
	ok(w.T, err)
	return sites[0]
}

// expectRefusal checks that fra-1 refuses an operation with an error that contains text.
func expectRefusal[A, R any](w *simcluster.World, op admin.Op[A, R], args A, text string) {
	w.T.Helper()
	if _, err := simcluster.OperateOn(w, "fra-1", op, args); err == nil || !strings.Contains(err.Error(), text) {
		w.T.Errorf("%s: got %v, want an error with %q", op.Name, err, text)
	}
}

func expectContents(w *simcluster.World, node, name string, want ...string) {
	w.T.Helper()
	if got := w.Nodes[node].Node.ContentsOf(w.T, room.ID{App: "demo", Room: name}); !slices.Equal(got, want) {
		w.T.Errorf("%s has %q in %s, want %q", node, got, name, want)
	}
}

// An offline site is reported as such on both sides, keeps its copy however long the cut lasts, and
// cannot be discarded by accident.
func TestOfflineSiteIsNotAFailure(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.ReplaceAfter = 10 * time.Second
		box := w.StartPlant(1)[0]
		w.SendThrough(box, "plant/line", "before")
		w.AwaitFindings("fra-1", 0)
		w.AwaitFindings(box, 0)
		if s := showPlant(w, "fra-1"); s.State != admin.SiteOnline || s.Link != mesh.PathUDP || s.QueuedAtSite == nil || len(s.Uncopied) > 0 {
			t.Errorf("online: %+v", s)
		}
		if states := w.Nodes[box].Node.States(); len(states) != 1 || states[0].Group != 2 {
			t.Errorf("the site has the replicas %+v", states)
		}

		cut := time.Now()
		w.CutSite("plant")
		w.AwaitFindings("fra-1", 0, "info site_offline: site plant")
		time.Sleep(35 * time.Second)
		w.Stop("fra-1")
		w.Start("fra-1")
		time.Sleep(3 * time.Second)
		for at, severity := range map[string]string{"fra-1": "info", box: "warning"} {
			w.ExpectText(w.AwaitFindings(at, 0, severity+" site_offline: site plant")[0], "last contact was", "can stay offline until")
			if s := showPlant(w, at); s.State != admin.SiteOffline || time.UnixMilli(s.LastContact).Sub(cut).Abs() > 25*time.Second {
				t.Errorf("%s, after a cut at %d: %+v", at, cut.UnixMilli(), s)
			}
			plan, err := simcluster.OperateOn(w, at, admin.ExplainGroup, admin.GroupPlanArgs{Group: 2})
			if err != nil || strings.Contains(plan.Why, "recover") || !slices.Equal(plan.Learners, []string{"fra-1"}) {
				t.Errorf("%s explains %+v, %v", at, plan, err)
			}
		}
		if m := w.Member(box, "fra-1"); m.State != "offline" {
			t.Errorf("the site sees %+v", m)
		}
		page := simcluster.Scrape(w.Nodes["fra-1"].Node)
		if simcluster.Value(t, page, `starling_site_offline_seconds{site="plant"}`) < 10 || simcluster.Value(t, page, "starling_groups") != 2 {
			t.Error("the metrics do not show an offline site and two groups that need a leader here")
		}
		expectRefusal(w, admin.RecoverGroup, admin.RecoverGroupArgs{Group: 2}, "offline site")
		expectRefusal(w, admin.RecoverSite, admin.RecoverSiteArgs{Site: "plant"}, "was not removed")
		expectRefusal(w, admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant"}, "is offline")
		setClock := func(ahead time.Duration) {
			w.Clocks[box].Mu.Lock()
			defer w.Clocks[box].Mu.Unlock()
			w.Clocks[box].Ahead = ahead
		}
		setClock(-5 * time.Minute)
		w.SendThrough(box, "plant/line", "during")
		setClock(0)
		w.Net.Heal()
		w.AwaitFindings("fra-1", time.Minute)
		expectContents(w, "fra-1", "plant/line", "before", "during")
	})
}

// A stolen site's rooms and files continue from their copy, and return to a new machine. Rooms that
// must stay at the site never reach another disk.
func TestStolenSiteIsRecoveredAndReplaced(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.UseBucket("")
		w.Survive = geo.SurviveNode
		w.Start("fra-1")
		w.Before = nil
		box := w.AddSite("plant", 1, "demo")[0]
		_, err := simcluster.OperateOn(w, "fra-1", admin.AddGroups, admin.AddGroupsArgs{ID: "g", Region: "plant", Count: 1, Allow: []string{"plant"}})
		ok(t, err)
		_, err = simcluster.OperateOn(w, "fra-1", admin.PutRule, admin.PutRuleArgs{ID: "r", App: "demo", Pattern: "vault/*", Homes: "plant", Allow: []string{"plant"}, Transit: true})
		ok(t, err)
		time.Sleep(3 * time.Second)
		pia := w.Dial("pia", w.PeerIndex(box))
		scan, _ := w.SendLabeled(pia, "plant/files", "scan")
		w.SendLabeled(pia, "vault/a", "recipe")
		simcluster.CloseAll(pia)
		w.SendThrough(box, "plant/line", "before")
		w.AwaitHolders("scan", "fra-1", box)
		w.AwaitHolders("recipe", box)
		expectRefusal(w, admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant"}, "must not leave")
		time.Sleep(time.Second)
		w.Kill(box, 100)

		removed, err := simcluster.OperateOn(w, "fra-1", admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant", Stolen: true})
		if err != nil || removed.Site.State != admin.SiteStolen || !strings.Contains(removed.Exposed[0].Action, "keys delete demo demo-1 --leaked") {
			t.Fatalf("got %+v, %v", removed, err)
		}
		w.AwaitFindings("fra-1", 0, "critical site_unrecovered: site plant", "critical key_stolen: app demo")
		expectRefusal(w, admin.AddSite, w.SiteArgs("plant", 1, "demo"), "sites recover")
		groups, err := simcluster.OperateOn(w, "fra-1", admin.RecoverSite, admin.RecoverSiteArgs{Site: "plant"})
		if err != nil || len(groups) != 2 || groups[0].Rooms < 2 || groups[0].Empty || !groups[1].Empty {
			t.Fatalf("recovered %+v, %v", groups, err)
		}
		w.SendThrough("fra-1", "plant/line", "recovered")
		kai := w.Dial("kai", 0)
		w.ExpectFile(kai, "plant/files", scan)
		if _, err := kai.Publish(t.Context(), client.Message{Room: "vault/a", Content: "secret"}); err == nil {
			t.Error("a room that must stay at the site accepted a message elsewhere")
		}
		simcluster.CloseAll(kai)
		time.Sleep(20 * time.Second)
		w.AwaitFindings("fra-1", 0, "critical key_stolen: app demo")
		w.AwaitHolders("scan", "bucket", box)

		replacement := w.AddSite("plant", 1, "demo")[0]
		w.AwaitHolders("scan", "fra-1", box, replacement)
		w.SendThrough(replacement, "vault/a", "again")
		w.CutSite("plant")
		w.SendThrough(replacement, "plant/line", "replaced")
		expectContents(w, replacement, "plant/line", "before", "recovered", "replaced")

		_, err = simcluster.OperateOn(w, "fra-1", admin.PutAppKey, admin.PutAppKeyArgs{ID: "k", App: "demo", Key: "demo-new"})
		ok(t, err)
		if stolen := w.First().Directory().StolenKeys("demo"); !slices.Equal(stolen, []string{"demo-1"}) {
			t.Errorf("after the replacement, the stolen keys are %q", stolen)
		}
	})
}

// The directory lists a copy before the copy has any data. That copy does not count, and does not
// keep the group from restarting on the only ordinary node.
func TestSiteIsLostBeforeItsCopyIsFilled(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.Survive, w.UplinkRTT = geo.SurviveNode, 600*time.Millisecond
		w.Start("fra-1")
		w.AwaitDirectory("feature level 3", func(s *directory.State) bool { return s.Level() >= directory.LevelLifecycle })
		added, err := simcluster.OperateOn(w, "fra-1", admin.AddSite, w.SiteArgs("plant", 1, "demo"))
		ok(t, err)
		box := w.EnrollSiteNode("plant", added.Tokens[0].Token)
		w.Start(box)
		w.AwaitDirectory("a copy", func(s *directory.State) bool {
			groups := s.SiteGroups("plant")
			return len(groups) > 0 && len(groups[0].Replicas().Learners) > 0
		})
		w.Kill(box, 100)
		if s := showPlant(w, "fra-1"); len(s.Uncopied) != 1 {
			t.Errorf("the cluster counts an empty copy: %+v", s)
		}
		_, err = simcluster.OperateOn(w, "fra-1", admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant", Stolen: true})
		ok(t, err)
		groups, err := simcluster.OperateOn(w, "fra-1", admin.RecoverSite, admin.RecoverSiteArgs{Site: "plant"})
		if err != nil || len(groups) != 1 || !groups[0].Empty {
			t.Fatalf("recovered %+v, %v", groups, err)
		}
		w.SendThrough("fra-1", "plant/line", "recovered")
		w.Stop("fra-1")
		w.Start("fra-1")
		w.SendThrough("fra-1", "plant/line", "restarted")
		expectContents(w, "fra-1", "plant/line", "recovered", "restarted")
	})
}

// A site of three nodes survives the loss of one while it is offline, and its removal over a
// satellite link loses nothing.
func TestSiteOfThreeIsRemovedWithoutLoss(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.UplinkRTT = 600 * time.Millisecond
		boxes := w.StartPlant(3)
		w.SendThrough(boxes[2], "plant/line", "before")
		w.CutSite("plant")
		w.Stop(boxes[0])
		w.SendThrough(boxes[1], "plant/line", "during")
		w.Start(boxes[0])
		w.Net.Heal()
		w.AwaitFindings("fra-1", time.Minute)
		for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(time.Second) {
			removed, err := simcluster.OperateOn(w, "fra-1", admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant"})
			if err != nil || time.Now().After(deadline) || len(removed.Site.Unrecovered) > 0 {
				t.Fatalf("got %+v, %v; the groups are %+v", removed, err, w.First().Directory().Groups())
			}
			if removed.Site.State == admin.SiteRemoved {
				break
			}
		}
		for _, box := range boxes {
			if err := w.Died(box, 20*time.Second); err != nil || w.Nodes[box] != nil {
				t.Errorf("%s did not stop cleanly: %v", box, err)
			}
		}
		w.SendThrough("fra-1", "plant/line", "after")
		expectContents(w, "fra-1", "plant/line", "before", "during", "after")
		w.AwaitFindings("fra-1", 0)
	})
}

func TestAddSiteRefusals(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.MaxFeatureLevel = int(directory.LevelConsumers)
		w.Start("fra-1")
		time.Sleep(5 * time.Second)
		expectRefusal(w, admin.AddSite, w.SiteArgs("plant", 1, "demo"), "needs feature level 3")
		w.Stop("fra-1")
		w.MaxFeatureLevel = 0
		w.Start("fra-1")
		w.AwaitDirectory("feature level 3", func(s *directory.State) bool { return s.Level() >= directory.LevelLifecycle })
		misnamed := w.SiteArgs("mill", 1, "demo")
		misnamed.Site = "plant"
		for text, args := range map[string]admin.AddSiteArgs{
			"ordinary region": w.SiteArgs("fra", 1, "demo"), "reserved": w.SiteArgs("inbox", 1, "demo"), "1 node or 3": w.SiteArgs("plant", 2, "demo"),
			"at least one app": w.SiteArgs("plant", 1), "not found": w.SiteArgs("plant", 1, "nope"), "not issued for": misnamed,
			"needs a new signer": {Site: "plant", Apps: []string{"demo"}},
		} {
			expectRefusal(w, admin.AddSite, args, text)
		}
		if sites := w.First().Directory().Sites(); len(sites) > 0 {
			t.Errorf("a refused request left %+v", sites)
		}
	})
}
