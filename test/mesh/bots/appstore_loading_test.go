package bots_test

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers"
	queries "github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/bot/catalog"
	"github.com/starling-im/starling/internal/feature/function"
	"github.com/starling-im/starling/internal/feature/function/deploy"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A node downloads new bots and functions, and then loads them. Services that are built after the
// download stay between those steps, where a message must already be kept for them.
func TestMessagesCountWhileBotsAndFunctionsLoad(t *testing.T) {
	withFunctions(t, func(t *testing.T, w *simcluster.FunctionWorld, _ *client.Client) {
		w.PutBot(admin.Bot{Name: "clerk"})
		w.Deploy("f", `export function onMessage() {}`)
		synctest.Wait()
		store, view, registry, replicas := w.Store("fra-1"), cluster.New(cluster.Config{}), queries.New(queries.Config{}), new(replica.Replicas)
		if !store.Current("demo") {
			t.Fatal("the download is incomplete")
		}
		if catalog.New(catalog.Config{Cluster: view, Registry: registry, Store: store}).Current("demo") {
			t.Error("a catalog without the bot claims to be current")
		}
		functions := function.New(function.Config{
			Cluster: view, Registry: registry, Replicas: replicas, Store: store,
			Consumers: consumers.New(consumers.Config{Cluster: view, Replicas: replicas, Router: new(router.Router)}),
			Deployed:  deploy.New(deploy.Config{Cluster: view, Registry: registry, Store: store}),
		})
		app, _ := w.First().Directory().App("demo")
		if !functions.Runs(app, room.Command{ID: room.ID{App: "demo", Room: "lobby"}, User: "alice", Kind: room.Message}) {
			t.Error("a message is not kept for the function")
		}
	})
}

// Sends wait for a node's first download of beforeSend, but not forever if the node is cut off.
func TestNewNodeWaitsForBeforeSend(t *testing.T) {
	simcluster.InProduction(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		w.Deploy("check", `export const beforeSend = (m) => ({ action: m.content === 'spam' ? 'reject' : 'allow' })`)
		node, other, local := "fra-1", "iad-1", "~fra/lobby"
		if group, _ := w.First().Directory().Locate("demo", room.StoreRoom); group == 1 {
			node, other, local = other, node, "~iad/lobby"
		}
		w.Post(w.User("alice", 0), client.Message{Room: local, Content: "hello"})
		for _, want := range []string{wire.CodeRejected, ""} {
			w.Stop(other)
			w.Stop(node)
			for _, file := range copyFiles(w.BotWorld.World, node) {
				ok(t, os.Remove(file))
			}
			w.Start(node)
			result := make(chan error, 1)
			w.User("bob", w.PeerIndex(node)).Send(t.Context(), client.Message{Room: local, Content: "spam"}, func(_ client.Ack, err error) { result <- err })
			if time.Sleep(2 * time.Second); want != "" {
				w.Start(other)
			}
			select {
			case err := <-result:
				if wire.Code(err) != want {
					t.Errorf("the send returned %v, want %q", err, want)
				}
			case <-time.After(time.Minute):
				t.Fatal("the send still waits")
			}
		}
	})
}
