package sites_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// Revocations reach a site, at once or after a cut, and the site's own reach the cloud. Each side
// accepts only its own operator key.
func TestSiteFollowsRevocations(t *testing.T) {
	simcluster.WithPlantBox(t, func(t *testing.T, w *simcluster.StateWorld) {
		sessions := map[string]*client.Client{"ola": w.SessionAtBox(w.Key, "ola"), "pia": w.SessionAtBox(w.Key, "pia")}
		for _, id := range []string{"online", "offline"} {
			sessions[id] = w.SessionAtBox(w.AddKey("demo", id), "kai")
		}
		for who, c := range sessions {
			w.ExpectSendAtBox(who, c, true)
		}
		w.Call("DeleteKey", `{"app":"demo","keyId":"online"}`)
		time.Sleep(time.Second)
		w.ExpectSendAtBox("a deleted key", sessions["online"], false)

		w.CutSite("plant")
		time.Sleep(20 * time.Second)
		w.Call("DeleteKey", `{"app":"demo","keyId":"offline"}`)
		w.Call("DisconnectUser", `{"user":"ola"}`)
		start, revoke := time.Now(), directory.Change{Expel: directory.Expel("demo", "troll", time.Now().UnixMilli(), time.Now().Add(time.Hour).UnixMilli())}
		if err := w.Nodes[simcluster.PlantBox].Node.Change(t.Context(), "1", revoke); err == nil || !strings.Contains(err.Error(), "offline") || time.Since(start) > 2*time.Second {
			t.Errorf("a change at the offline site returned %v after %v", err, time.Since(start))
		}
		local, _ := w.Nodes[simcluster.PlantBox].Node.Directory().App(directory.SystemApp)
		for owner, key := range []edge.Key{w.Other, {ID: local.Keys[0].ID, App: local.Name, Secret: local.Keys[0].Secret}} {
			for node := range 2 {
				_, err := w.Backend(key, edge.Claims{User: "op", Role: edge.Operator}, node).ListApps(t.Context(), &apiv1.ListAppsRequest{})
				if (err == nil) != (node == owner) {
					t.Errorf("the operator key of %s at %s: %v", w.Peers[owner].ID, w.Peers[node].ID, err)
				}
			}
		}

		w.Net.Heal()
		time.Sleep(20 * time.Second)
		for who, c := range sessions {
			w.ExpectSendAtBox(who, c, who == "pia")
		}
		ok(t, w.Nodes[simcluster.PlantBox].Node.Change(t.Context(), "1", revoke))
		for id, r := range w.Nodes {
			if !r.Node.Directory().Knows(revoke.Expel) {
				t.Errorf("%s lacks the site's revocation", id)
			}
		}
	})
}

// An offline site does not delay the reuse of another app's name. It removes its own deleted app when
// it reconnects, and gets a successor only when an operator adds that.
func TestSiteFollowsDeletions(t *testing.T) {
	simcluster.WithPlantBox(t, func(t *testing.T, w *simcluster.StateWorld) {
		simcluster.KnowledgeAt{World: w.World, Node: "fra-1"}.AddTexts("a", simcluster.OldTenantText)
		w.PutValue("fra-1", "value", simcluster.OldTenantText)
		old := w.SessionAtBox(w.Key, "pia")
		w.ExpectSendAtBox("the old app", old, true)
		w.SendLabeled(w.User("ola", 1), "plant/line", simcluster.OldTenantText)
		time.Sleep(12 * time.Second)
		w.CutSite("plant")
		w.Post(old, client.Message{Room: "office", Content: simcluster.OldTenantText, Level: client.LevelAccepted})
		if places := decodeFolder(w.FunctionWorld.BotWorld.World, simcluster.PlantBox).find(simcluster.OldTenantText); !slices.Contains(places, "knowledge") || !slices.Contains(places, "store settings") {
			t.Errorf("the site has the app's text only in %q", places)
		}
		time.Sleep(20 * time.Second)
		_, err := erase.App(t.Context(), simcluster.Operating{World: w.World}, createOpenApp(w.FunctionWorld.BotWorld.World, "other", "other-1").App)
		ok(t, err)
		createOpenApp(w.FunctionWorld.BotWorld.World, "other", "other-2")
		_, err = admin.DeleteApp.Call(t.Context(), simcluster.Operating{World: w.World}, admin.DeleteAppArgs{ID: "1", App: "demo", EvenHeld: true})
		ok(t, err)
		time.Sleep(5 * time.Second)
		if err := w.CreateSuccessor(); wire.Code(err) != wire.CodeConflict {
			t.Errorf("reusing the name while the site has its rooms: got %v, want conflict", err)
		}

		w.Net.Heal()
		w.ExpectDemoPurged()
		ok(t, w.CreateSuccessor())
		time.Sleep(2 * time.Second)
		folder := decodeFolder(w.FunctionWorld.BotWorld.World, simcluster.PlantBox)
		for _, value := range []string{simcluster.OldTenantText, string(w.Key.Secret), string(simcluster.SuccessorKey.Secret)} {
			if places := folder.find(value); len(places) > 0 {
				t.Errorf("the site has %q in %q", value, places)
			}
		}
		ok(t, w.First().Change(t.Context(), "2", directory.Change{PutSite: directory.Site{Name: "plant", Apps: []string{"demo"}}}))
		w.PutValue("fra-1", "value", simcluster.NewTenantText)
		time.Sleep(5 * time.Second)
		w.ExpectValue("value", simcluster.NewTenantText)
		w.ExpectSendAtBox("the old app", old, false)
		for _, room := range []string{"plant/line", "office"} {
			w.Post(w.SessionAtBox(simcluster.SuccessorKey, "mira"), client.Message{Room: room, Content: simcluster.NewTenantText})
			w.ExpectOnlyNewText(1, room)
		}
	})
}

const tallyAtSite = `export async function onMessage(m, ctx) {
  if (m.content !== 'tally') return
  const n = ((await ctx.state.get('n')) ?? 0) + 1
  await ctx.state.set('n', n)
  await ctx.send('tally ' + n)
}`

// A site loses its uplink in the middle of a download, and then its power. Its bot, which has never
// searched before, its function and its files still work.
func TestSiteKeepsFeaturesThroughRestart(t *testing.T) {
	simcluster.WithPlantBox(t, func(t *testing.T, w *simcluster.StateWorld) {
		const line = "plant/line"
		cloud, box := simcluster.KnowledgeAt{World: w.World, Node: "fra-1"}, simcluster.KnowledgeAt{World: w.World, Node: simcluster.PlantBox}
		cloud.AddTexts("press", "The torque is obsolete.", "long", strings.Repeat("filler text. ", 9000)+"finale")
		w.PutBot(admin.Bot{Name: "fitter", Knowledge: []string{"help"}})
		w.Deploy("tally", tallyAtSite)
		pia, kai := w.User("pia", 1), w.User("kai", 0)
		w.Post(pia, client.Message{Room: line, Content: "tally"})
		inBucket, _ := w.SendLabeled(kai, "office", "in the bucket")
		w.ExpectFile(pia, "office", inBucket)
		fromCloud, _ := w.SendLabeled(kai, line, "from the cloud")
		time.Sleep(12 * time.Second)
		cloud.AddTexts("press", "The torque is 47 Nm.")
		time.Sleep(12 * time.Second)
		w.PutValue("fra-1", "large", strings.Repeat("x", 300<<10))
		for w.Store(simcluster.PlantBox).Current("demo") {
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(5 * simcluster.DefaultUplinkRTT)
		w.CutSite("plant")
		w.Kill(simcluster.PlantBox, 0)
		w.Start(simcluster.PlantBox)
		time.Sleep(15 * time.Second)
		if _, err := w.Store(simcluster.PlantBox).Stat("demo", "large"); err == nil {
			t.Error("the download was not interrupted")
		}

		pia = w.User("pia", 1)
		w.Model.Enqueue(llmtest.Reply{Text: "47 Nm [1]."})
		w.ExpectAnswer(w.AskBot(pia, line, "@fitter which torque?"), client.StreamDone, "47 Nm [1].\n\nSources:\n- [1] press")
		box.ExpectHits("obsolete finale", "long", "searched this node's copy")
		if places := decodeFolder(w.FunctionWorld.BotWorld.World, simcluster.PlantBox).find("is obsolete"); len(places) > 0 {
			t.Errorf("the replaced document is in %q", places)
		}
		w.Post(pia, client.Message{Room: line, Content: "tally"})
		w.ExpectFunctionMessages(pia, line, "tally 1", "tally 2")
		local, _ := w.SendLabeled(pia, line, "during the cut")
		w.ExpectFile(pia, line, local)
		w.ExpectFile(pia, line, fromCloud)
		start := time.Now()
		_, err := admin.RemoveKnowledge.Call(retry.ForClient(t.Context()), box, admin.RemoveKnowledgeArgs{App: "demo", Base: "help", Sources: []string{"long"}})
		if err == nil || !strings.Contains(err.Error(), "offline") || time.Since(start) > 2*time.Second {
			t.Errorf("a write at the offline site returned %v after %v", err, time.Since(start))
		}

		cloud.AddTexts("new", "novelty")
		w.Net.Heal()
		time.Sleep(25 * time.Second)
		box.ExpectHits("novelty", "new", "")
		w.ExpectValue("large", strings.Repeat("x", 300<<10))
		w.ExpectFile(kai, line, local)
	})
}
