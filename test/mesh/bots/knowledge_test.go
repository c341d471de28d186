package bots_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

var knowledgeRoom = room.ID{App: "demo", Room: room.KnowledgeRoom}

// Concurrent writers lose nothing, every node sees a write at once, and obsolete text leaves the room.
func TestKnowledgeOnEveryNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.StartAll()
		fra, iad, sin := simcluster.KnowledgeAt{World: w, Node: "fra-1"}, simcluster.KnowledgeAt{World: w, Node: "iad-1"}, simcluster.KnowledgeAt{World: w, Node: "sin-1"}
		var writers sync.WaitGroup
		for _, k := range []simcluster.KnowledgeAt{fra, iad, sin} {
			writers.Go(func() {
				for round := range 3 {
					k.AddTexts(k.Node, fmt.Sprint(k.Node[:3], round), "shared", fmt.Sprint("contested ", round, k.Node[:3]))
				}
			})
		}
		writers.Wait()
		for _, k := range []simcluster.KnowledgeAt{fra, iad, sin} {
			k.ExpectHits("fra0 fra1 iad1 sin2", "sin-1", "")
			k.ExpectHits("contested", "shared", "")
		}
		long := strings.Repeat("许多字。", 9000) + "\n\nfinale " + simcluster.StoredSecret
		if added := iad.AddTexts("long", long, "iad-1", "iad2", "fra-1", "new"); added != (admin.KnowledgeAdded{Added: 1, Replaced: 1, Unchanged: 1}) {
			t.Errorf("added %+v", added)
		}
		sin.ExpectHits("finale fra2", "long", "")
		expectNoPlaintext(w)

		_, err := admin.RemoveKnowledge.Call(t.Context(), fra, admin.RemoveKnowledgeArgs{App: "demo", Base: "help", Sources: []string{"long", "shared"}})
		ok(t, err)
		w.Stop("iad-1")
		w.Start("iad-1")
		time.Sleep(15 * time.Second)
		for _, k := range []simcluster.KnowledgeAt{sin, iad} {
			k.ExpectHits("finale contested new", "fra-1", "")
		}
		left := strings.Join(w.First().ContentsOf(t, knowledgeRoom), "")
		if n := strings.Count(left, `"kind":"text"`); n != 3 {
			t.Errorf("the room has %d texts, want 3", n)
		}

		w.Kill("fra-1", 0)
		w.Kill("iad-1", 0)
		sin.ExpectHits("new", "fra-1", "searched this node's copy")
		w.Stop("sin-1")
		w.Start("sin-1")
		time.Sleep(5 * time.Second)
		sin.ExpectHits("new finale", "fra-1", "searched this node's copy") // from its replica
		w.StopAll()
	})
}

// Embeddings find other words, survive failures of their server, and follow a change of the model.
func TestKnowledgeWithEmbeddings(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		models := &llmtest.Server{Key: simcluster.StoredSecret, Embed: func(text string) []float32 {
			return []float32{float32(strings.Count(text, "money") + strings.Count(text, "refund")), float32(strings.Count(text, "parcel")), 0.01}
		}}
		var down atomic.Bool
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.Before = func(n *simcluster.NodeSetup) {
			n.Env.Transport = llmtest.Transport(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
				switch {
				case down.Load():
					rw.WriteHeader(http.StatusServiceUnavailable)
				case r.ContentLength > 800:
					http.Error(rw, llmtest.ContextOverflow.Body, llmtest.ContextOverflow.Status)
				default:
					models.ServeHTTP(rw, r)
				}
			}))
		}
		w.StartAll()
		fra, sin := simcluster.KnowledgeAt{World: w, Node: "fra-1"}, simcluster.KnowledgeAt{World: w, Node: "sin-1"}
		set := func(m admin.EmbeddingModel) error {
			_, err := admin.SetEmbeddingModel.Call(t.Context(), fra, admin.SetEmbeddingModelArgs{App: "demo", Model: m})
			time.Sleep(5 * time.Second)
			return err
		}
		fra.AddTexts("a", "You get your money back.", "b", "The parcel "+strings.Repeat("is very slow, ", 100))
		if err := set(admin.EmbeddingModel{URL: llmtest.URL, Model: "m", Key: "wrong"}); err == nil || !strings.Contains(err.Error(), "API key") {
			t.Errorf("with a wrong key: %v", err)
		}
		sin.ExpectHits("refund", "", "")
		ok(t, set(admin.EmbeddingModel{URL: llmtest.URL, Model: "m", Key: simcluster.StoredSecret}))
		sin.ExpectHits("refund", "a", "")

		down.Store(true)
		fra.AddTexts("a", "All your money returns.")
		sin.ExpectHits("refund parcel", "b", "searched by words only")
		if status, err := admin.EmbedKnowledge.Call(t.Context(), fra, admin.AppArgs{App: "demo"}); err != nil || status.Pending != 1 || status.Failure == "" {
			t.Errorf("while the server is down: %+v, %v", status, err)
		}
		down.Store(false)
		for _, wait := range []time.Duration{2 * time.Minute, 5 * time.Second} { // the second search starts embedding again
			sin.ExpectHits("returns parcel", "a b", "some passages are not embedded")
			time.Sleep(wait)
		}
		fra.ExpectHits("refund", "a", "")

		before := len(models.Embedded())
		ok(t, set(admin.EmbeddingModel{URL: llmtest.URL, Model: "other", Key: simcluster.StoredSecret}))
		shown, err := sin.Query(t.Context(), admin.Embeddings.Name, "demo")
		if n := len(models.Embedded()) - before; n != 3 || err != nil || !strings.Contains(string(shown), `"embedded":2,"pending":0`) || strings.Contains(string(shown), simcluster.StoredSecret) {
			t.Errorf("another model embedded %d texts, and shows as %s, %v", n, shown, err)
		}
		if w.UsageOf("fra-1", "demo").InputTokens == 0 {
			t.Error("no tokens were counted")
		}
		expectNoPlaintext(w)
		ok(t, set(admin.EmbeddingModel{}))
		if left := strings.Join(w.First().ContentsOf(t, knowledgeRoom), ""); strings.Contains(left, simcluster.StoredSecret) || strings.Contains(left, "vectors") {
			t.Errorf("without a model, the room has %s", left)
		}
		w.StopAll()
	})
}

func TestEmbeddingServerErrorsShortenNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, models := simcluster.NewWorld(t, "fra"), new(llmtest.Server)
		var failures atomic.Int32
		w.Before = func(n *simcluster.NodeSetup) {
			n.Env.Transport = llmtest.Transport(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
				if failures.Add(-1) >= 0 {
					http.Error(rw, "cannot allocate the context size", http.StatusServiceUnavailable)
					return
				}
				models.ServeHTTP(rw, r)
			}))
		}
		w.StartAll()
		defer w.StopAll()
		fra := simcluster.KnowledgeAt{World: w, Node: "fra-1"}
		_, err := admin.SetEmbeddingModel.Call(t.Context(), fra, admin.SetEmbeddingModelArgs{App: "demo", Model: admin.EmbeddingModel{URL: llmtest.URL + "?api-version=1", Model: "m"}})
		ok(t, err)
		failures.Store(3)
		fra.AddTexts("a", strings.Repeat("word ", 150)+"END")
		time.Sleep(10 * time.Second)
		if got := models.Embedded(); !strings.HasSuffix(got[len(got)-1], "END") {
			t.Errorf("embedded %q", got)
		}
	})
}

// The room is hidden and never expires, a backup restores it, and it ends with its app.
func TestKnowledgeIsHiddenRestoredAndDeleted(t *testing.T) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Before = simcluster.FastScans
		w.StartAll()
		k := simcluster.KnowledgeAt{World: w, Node: "fra-1"}
		_, err := w.Hook("apps.set", "1", "demo", "keep=1")
		ok(t, err)
		k.AddTexts("a", "first")
		k.AddTexts("a", "second "+simcluster.StoredSecret)
		time.Sleep(3 * time.Minute)
		w.ActAs = "*"
		server := w.Dial("server", 0)
		if page, err := server.History(t.Context(), room.KnowledgeRoom, 0, 0); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("the app's server reads %+v, %v", page, err)
		}
		if _, err := server.Publish(t.Context(), client.Message{Room: room.KnowledgeRoom, Content: "x"}); err == nil {
			t.Error("the app's server writes to the room")
		}
		if rooms, err := w.AskAs(relay.Peer{App: "demo", User: "server", ActAs: true}, "rooms"); err != nil || strings.Contains(rooms, room.KnowledgeUser) {
			t.Errorf("rooms: %s, %v", rooms, err)
		}
		ok(t, server.Close())

		m, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		w.Replace()
		time.Sleep(15 * time.Second)
		if done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, backup.RestoreOptions{}); err != nil || done.Failures > 0 {
			t.Fatalf("restore: %+v, %v", done, err)
		}
		k.ExpectHits("first", "", "")
		k.ExpectHits("second", "a", "")
		expectNoPlaintext(w)

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		ok(t, erase.AppOrdered(ctx, simcluster.Operating{World: w}, "demo"))
		time.Sleep(30 * time.Second)
		ok(t, w.First().Change(t.Context(), "again", directory.Change{PutApp: directory.App{Name: "demo", Homes: []string{"fra"}}}))
		if result, err := k.Search("second"); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("a new app of the same name finds %+v, %v", result, err)
		}
		w.StopAll()
	})
}

func TestKnowledgeObeysResidency(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFourRegions(t)
		time.Sleep(15 * time.Second)
		w.Add("fra", "forbid=iad")
		ok(t, w.Put("*", "fra", "forbid=iad", "survive=region"))
		time.Sleep(5 * time.Second)
		simcluster.KnowledgeAt{World: w, Node: "fra-1"}.AddTexts("a", "confined")
		simcluster.KnowledgeAt{World: w, Node: "sin-1"}.ExpectHits("confined", "a", "")
		if result, err := (simcluster.KnowledgeAt{World: w, Node: "iad-1"}).Search("confined"); wire.Code(err) != wire.CodeRegion {
			t.Errorf("a forbidden region finds %+v, %v", result, err)
		}
		w.StopAll()
	})
}
