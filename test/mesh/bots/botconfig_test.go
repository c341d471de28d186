package bots_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// A bot is on every node when put returns, and survives a restart and a restore. Its key and header
// are in no log or data folder. Deleting the app deletes the bot.
func TestBotConfigLifecycle(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	archive := backup.Open(blob.Folder(folder), nil)
	logs, err := os.Create(filepath.Join(folder, "log"))
	ok(t, err)
	defer logs.Close()
	synctest.Test(t, func(t *testing.T) {
		w, model := simcluster.NewWorld(t, "fra", "iad", "sin"), &llmtest.Server{Key: simcluster.StoredSecret}
		w.Before = func(n *simcluster.NodeSetup) {
			n.Env.Transport, n.Env.Log = model, slog.New(slog.NewTextHandler(logs, &slog.HandlerOptions{Level: slog.LevelDebug}))
		}
		w.StartAll()
		fra, sin := simcluster.OperatorAt{W: w, Node: "fra-1"}, simcluster.OperatorAt{W: w, Node: "sin-1"}
		_, err := admin.PutBot.Call(t.Context(), fra, admin.PutBotArgs{App: "demo", Bot: admin.Bot{
			Name: "helper", URL: llmtest.URL, Model: llmtest.Model, Key: simcluster.StoredSecret, Request: &admin.BotRequest{Headers: map[string]string{"Api-Key": simcluster.StoredSecret}},
		}})
		ok(t, err)
		if _, err := w.Store("sin-1").Stat("demo", "bots"); err != nil {
			t.Errorf("put returned before sin-1 had the bot: %v", err)
		}
		ok(t, sin.PutBot("helper", "")) // keeps the key
		fra.ExpectTest("helper", "You said: hi")
		w.Stop("sin-1")
		w.Start("sin-1")
		sin.ExpectTest("helper", "You said: hi")
		time.Sleep(10 * time.Second)
		m, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		expectNoPlaintext(w)

		w.Replace()
		time.Sleep(15 * time.Second)
		if done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, backup.RestoreOptions{}); err != nil || done.Failures > 0 {
			t.Fatalf("restore: %+v, %v", done, err)
		}
		time.Sleep(5 * time.Second)
		sin.ExpectTest("helper", "You said: hi")
		expectNoPlaintext(w)
		for _, r := range model.Requests() {
			if r.Header.Get("Api-Key") != simcluster.StoredSecret {
				t.Errorf("request %d lacks the header", r.N)
			}
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		ok(t, erase.AppOrdered(ctx, simcluster.Operating{World: w}, "demo"))
		time.Sleep(30 * time.Second)
		ok(t, w.First().Change(t.Context(), "again", directory.Change{PutApp: directory.App{Name: "demo", Homes: []string{"fra"}}}))
		time.Sleep(time.Second)
		for id := range w.Nodes {
			simcluster.OperatorAt{W: w, Node: id}.ExpectTest("helper", wire.CodeNotFound)
		}
		w.StopAll()
	})
	text, err := os.ReadFile(logs.Name())
	ok(t, err)
	if !bytes.Contains(text, []byte(`on="demo helper models.test"`)) {
		t.Error("the log has no audit record of the put")
	}
	if bytes.Contains(text, []byte(simcluster.StoredSecret)) || bytes.Contains(text, []byte(base64.StdEncoding.EncodeToString([]byte(simcluster.StoredSecret))[:24])) {
		t.Error("the key is in the log")
	}
}

// Concurrent puts lose no bot. Tokens are summed over the nodes, also over one that has died, and
// the quota refuses calls until the next UTC day.
func TestBotTokenQuota(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(23*time.Hour + 56*time.Minute) // virtual time starts at midnight
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		model := &llmtest.Server{Script: func(llmtest.Request) llmtest.Reply {
			return llmtest.Reply{Text: "fine", InputTokens: 30, OutputTokens: 20}
		}}
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = model }
		w.StartAll()
		var puts sync.WaitGroup
		for id := range w.Nodes {
			puts.Go(func() {
				if err := (simcluster.OperatorAt{W: w, Node: id}).PutBot(id, ""); err != nil {
					t.Errorf("%s: %v", id, err)
				}
			})
		}
		puts.Wait()
		fra, iad, sin := simcluster.OperatorAt{W: w, Node: "fra-1"}, simcluster.OperatorAt{W: w, Node: "iad-1"}, simcluster.OperatorAt{W: w, Node: "sin-1"}
		_, err := w.Hook("apps.set", "1", "demo", "tokens=100")
		ok(t, err)
		fra.ExpectTest("sin-1", "fine")
		sin.ExpectTest("iad-1", "fine")
		time.Sleep(3 * time.Second)
		iad.ExpectTest("fra-1", "quota of 100 model tokens per day")
		time.Sleep(time.Minute)
		usage, err := admin.Usage.Call(t.Context(), iad, admin.UsageArgs{Since: "2000-01-01", App: "demo"})
		if err != nil || len(usage) != 1 || usage[0].InputTokens != 60 || usage[0].OutputTokens != 40 || len(model.Requests()) != 2 {
			t.Errorf("usage after %d requests: %+v, %v", len(model.Requests()), usage, err)
		}
		w.Kill("fra-1", 0)
		time.Sleep(time.Minute)
		iad.ExpectTest("fra-1", "quota of 100")
		time.Sleep(2 * time.Minute)
		iad.ExpectTest("fra-1", "fine")
		w.StopAll()
	})
}

// Bots and their settings wait for feature level 2.
func TestBotConfigNeedsTheFeatureLevel(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.MaxFeatureLevel = 1
		w.StartAll()
		_, quota := w.Hook("apps.set", "1", "demo", "tokens=100")
		_, unchecked := w.Hook("apps.set", "2", "demo", "stream_unchecked=yes")
		for _, err := range []error{simcluster.OperatorAt{W: w, Node: "fra-1"}.PutBot("helper", ""), quota, unchecked} {
			if err == nil || !strings.Contains(err.Error(), "feature level 2") {
				t.Errorf("got %v, want an error about the feature level", err)
			}
		}
		w.StopAll()
	})
}

// The API never returns a key, pages through large bots, waits for a slow model, and keeps apps apart.
func TestAPIManagesBots(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, model, ctx := simcluster.NewWorld(t, "fra"), &llmtest.Server{Key: simcluster.StoredSecret}, t.Context()
		w.Other = edge.Key{ID: "other-1", App: "other", Secret: []byte(strings.Repeat("other", 8))}
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = model }
		w.StartAll()
		var clients []apiv1.BotServiceClient
		for _, b := range []*simcluster.Backend{w.Backend(w.Key, simcluster.Server, 0), w.Backend(w.Other, simcluster.Server, 0), w.Backend(w.Key, edge.Claims{User: "bob"}, 0)} {
			defer b.HTTP.CloseIdleConnections()
			clients = append(clients, apiv1.NewBotServiceClient(b.HTTP, b.URL))
		}
		demo, other, bob := clients[0], clients[1], clients[2]
		for i := range 3 {
			set, err := demo.SetBot(ctx, &apiv1.SetBotRequest{Bot: &apiv1.Bot{
				Name: fmt.Sprint("bot", i), Url: llmtest.URL, Model: "m", Key: simcluster.StoredSecret, System: strings.Repeat("x", 25_000),
				Fallback: &apiv1.BotFallback{Url: "https://spare.test/v1"}, Tools: []*apiv1.BotTool{{Name: "t", Url: "https://tool.test", Secret: simcluster.StoredSecret}},
			}})
			if err != nil || !set.HasKey || set.Fallback.HasKey || !set.Tools[0].HasSecret || set.MaxHops != 3 || strings.Contains(simcluster.Compact(set), simcluster.StoredSecret) {
				t.Fatalf("SetBot: %.300v, %v", set, err)
			}
		}
		first, err := demo.ListBots(ctx, &apiv1.ListBotsRequest{})
		ok(t, err)
		last, err := demo.ListBots(ctx, &apiv1.ListBotsRequest{PageToken: first.NextPageToken})
		if err != nil || len(first.Bots) != 2 || len(last.Bots) != 1 || last.NextPageToken != "" || strings.Contains(simcluster.Compact(first), simcluster.StoredSecret) {
			t.Errorf("pages of %d and %d bots, %v", len(first.Bots), len(last.GetBots()), err)
		}
		expectBotTests(t, demo, model)
		expectBotCallsRefused(t, other, "demo", "not_found/not_found")
		expectBotCallsRefused(t, bob, "", "permission_denied/forbidden")
		if theirs, err := other.ListBots(ctx, &apiv1.ListBotsRequest{}); err != nil || len(theirs.Bots) > 0 {
			t.Errorf("the other app has %.300v, %v", theirs, err)
		}
		for _, lacks := range []grant.Scope{grant.Read, grant.Send, grant.Manage} {
			_, err := w.AskAs(relay.Peer{App: "demo", User: "shop", ActAs: true, Lacks: lacks}, "bots.put", "demo", `{"name":"b","url":"https://a.test","model":"m"}`)
			if wire.Code(err) != wire.CodeForbidden {
				t.Errorf("a put without the scope %v: %v", lacks, err)
			}
		}
		cleared, err := demo.SetBot(ctx, &apiv1.SetBotRequest{Bot: &apiv1.Bot{Name: "bot0", Url: llmtest.URL, Model: "m"}, ClearKeys: true})
		if err != nil || cleared.HasKey {
			t.Errorf("after clearing the keys: %v, %v", cleared, err)
		}
		_, err = demo.DeleteBot(ctx, &apiv1.DeleteBotRequest{Name: "bot0"})
		ok(t, err)
		_, err = demo.GetBot(ctx, &apiv1.GetBotRequest{Name: "bot0"})
		simcluster.Refuses(t, "a deleted bot", err, "not_found/not_found")
		w.StopAll()
	})
}

func expectBotTests(t *testing.T, c apiv1.BotServiceClient, model *llmtest.Server) {
	t.Helper()
	model.Enqueue(llmtest.Reply{Text: "echo " + simcluster.StoredSecret, Delay: 7 * time.Second, InputTokens: 5, OutputTokens: 2})
	model.Enqueue(llmtest.Reply{Text: "after the tool's result", InputTokens: 6})
	running, err := c.TestBot(t.Context(), &apiv1.TestBotRequest{Name: "bot0"})
	ok(t, err)
	done, err := c.TestBot(t.Context(), &apiv1.TestBotRequest{Name: "bot0", TestId: running.TestId})
	if err != nil || running.TestId == "" || done.TestId != "" || done.Answer != "echo [key]" || done.FirstTokenMs != 7000 || done.InputTokens != 11 || len(model.Requests()) != 2 {
		t.Errorf("a slow test: %v, then %v, %v", running, done, err)
	}
	failed, err := c.TestBot(t.Context(), &apiv1.TestBotRequest{Name: "bot0", Fallback: true})
	if err != nil || !strings.Contains(failed.Failure, "HTTP 401") {
		t.Errorf("the fallback on another server must not get the bot's key: %v, %v", failed, err)
	}
}

func expectBotCallsRefused(t *testing.T, c apiv1.BotServiceClient, app, codes string) {
	t.Helper()
	s := &simcluster.Transcript{Ctx: t.Context(), Room: "no room"}
	simcluster.Does(s, c.ListBots, &apiv1.ListBotsRequest{App: app})
	simcluster.Does(s, c.GetBot, &apiv1.GetBotRequest{App: app, Name: "bot0"})
	simcluster.Does(s, c.SetBot, &apiv1.SetBotRequest{App: app, Bot: &apiv1.Bot{Name: "bot0", Url: llmtest.URL, Model: "m"}})
	simcluster.Does(s, c.TestBot, &apiv1.TestBotRequest{App: app, Name: "bot0"})
	simcluster.Does(s, c.DeleteBot, &apiv1.DeleteBotRequest{App: app, Name: "bot0"})
	for i := 1; i < len(s.Lines); i += 2 {
		if s.Lines[i] != "! "+codes {
			t.Errorf("%s: %.200s, want %s", s.Lines[i-1], s.Lines[i], codes)
		}
	}
}

// A private address outside hook_networks is refused for each endpoint of a bot.
func TestBotConfigFollowsTheAddressRules(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Before = func(n *simcluster.NodeSetup) { n.Config.HookNetworks = []string{"127.0.0.2/32"} }
		w.StartAll()
		const allowed, forbidden = "http://127.0.0.2:8080/v1", "http://127.0.0.1:8080/v1"
		for _, b := range []admin.Bot{
			{URL: forbidden},
			{URL: allowed, Fallback: &admin.BotFallback{URL: forbidden}},
			{URL: allowed, Tools: []admin.BotTool{{Name: "t", URL: forbidden}}},
		} {
			b.Name, b.Model = "helper", "m"
			_, err := admin.PutBot.Call(t.Context(), simcluster.Operating{World: w}, admin.PutBotArgs{App: "demo", Bot: b})
			if wire.Code(err) != wire.CodeBadRequest || !strings.Contains(err.Error(), "127.0.0.1 is not allowed") || !strings.Contains(err.Error(), "hook_networks") {
				t.Errorf("%+v: %v", b, err)
			}
		}
		w.StopAll()
	})
}
