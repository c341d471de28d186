package bots_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers"
	"github.com/starling-im/starling/internal/core/keyring"
	queries "github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/bot/catalog"
	"github.com/starling-im/starling/internal/feature/function"
	"github.com/starling-im/starling/internal/feature/function/deploy"
	"github.com/starling-im/starling/internal/feature/usage"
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
			Usage:     usage.New(usage.Config{Cluster: view, Registry: registry, Keyring: keyring.New(nil, "", view.State)}),
			Consumers: consumers.New(consumers.Config{Cluster: view, Replicas: replicas, Router: new(router.Router)}),
			Deployed:  deploy.New(deploy.Config{Cluster: view, Registry: registry, Store: store}),
		})
		app, _ := w.First().Directory().App("demo")
		if !functions.Runs(app, room.Command{ID: room.ID{App: "demo", Room: "lobby"}, User: "alice", Kind: room.Message}) {
			t.Error("a message is not kept for the function")
		}
	})
}

const spamCheck = `export const beforeSend = (m) => ({ action: m.content === 'spam' ? 'reject' : 'allow' })`

// A node restarts with an old copy of the app store, or none, and cannot download the current one.
func TestNewNodeWaitsForBeforeSend(t *testing.T) {
	t.Parallel()
	const noCheck = `export function onCall() {}`
	for name, c := range map[string]struct {
		copied, current string
		waits           bool
		want            string
	}{
		"no copy":              {"", spamCheck, true, wire.CodeRejected},
		"copy without a check": {noCheck, spamCheck, true, wire.CodeRejected},
		"older check":          {spamCheck + ";" + noCheck, spamCheck, false, wire.CodeRejected},
		"app without a check":  {"", noCheck, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			simcluster.InProduction(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.FunctionWorld) {
				node, other, local := awayFromStore(w)
				folder, saved := filepath.Join(w.Path(node), appstore.Folder), t.TempDir()
				if c.copied != "" {
					w.Deploy("check", c.copied)
					ok(t, os.CopyFS(saved, os.DirFS(folder)))
				}
				w.Deploy("check", c.current)
				w.Post(w.User("alice", 0), client.Message{Room: local, Content: "hello"})
				time.Sleep(time.Second)
				w.Stop(other)
				w.Stop(node)
				ok(t, os.RemoveAll(folder))
				ok(t, os.CopyFS(folder, os.DirFS(saved)))
				expectSpamOutcome(w, c.waits, c.want, node, other, local)
			})
		})
	}
}

func TestSendsWaitForTheLostCodeOfBeforeSend(t *testing.T) {
	simcluster.InProduction(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		node, other, local := awayFromStore(w)
		w.Deploy("check", spamCheck)
		w.Post(w.User("alice", 0), client.Message{Room: local, Content: "hello"})
		w.Stop(other)
		for _, file := range copyFiles(w.BotWorld.World, node) { // their names are random
			content, err := os.ReadFile(file)
			ok(t, err)
			ok(t, os.Remove(file))
			if _, _, err := w.Store(node).Get("demo", "functions"); err != nil || filepath.Base(file) == "index" {
				ok(t, os.WriteFile(file, content, 0o600))
			}
		}
		w.Stop(node)
		expectSpamOutcome(w, true, wire.CodeRejected, node, other, local)
	})
}

// awayFromStore returns the node without a replica of the app store, the other one, and a room of the first.
func awayFromStore(w *simcluster.FunctionWorld) (node, other, local string) {
	if group, _ := w.First().Directory().Locate("demo", room.StoreRoom); group == 1 {
		return "iad-1", "fra-1", "~iad/lobby"
	}
	return "fra-1", "iad-1", "~fra/lobby"
}

// expectSpamOutcome starts node, sends spam there, and starts the other node a minute later.
func expectSpamOutcome(w *simcluster.FunctionWorld, waits bool, want, node, other, local string) {
	w.T.Helper()
	w.Start(node)
	result := make(chan error, 1)
	w.User("bob", w.PeerIndex(node)).Send(w.T.Context(), client.Message{Room: local, Content: "spam"}, func(_ client.Ack, err error) { result <- err })
	time.Sleep(time.Minute)
	if waiting := len(result) == 0; waiting != waits {
		w.T.Errorf("the send waits: %v, want %v", waiting, waits)
	}
	w.Start(other)
	select {
	case err := <-result:
		if wire.Code(err) != want {
			w.T.Errorf("the send returned %v, want %q", err, want)
		}
	case <-time.After(time.Minute):
		w.T.Fatal("the send still waits")
	}
}

// An upgrade leaves no names in the directory, and a restore can leave wrong ones.
func TestDirectoryNamesBeforeSendFunctions(t *testing.T) {
	simcluster.InProduction(t, []string{"fra"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		expect := func(want string) {
			t.Helper()
			if app, _ := w.First().Directory().App("demo"); app.BeforeSendFunctions != want {
				t.Errorf("the directory names %q, want %q", app.BeforeSendFunctions, want)
			}
		}
		w.Deploy("check", spamCheck)
		expect("check")
		for _, wrong := range []string{"", "check,gone"} {
			update := directory.AppSettings{App: "demo"}
			update.BeforeSendFunctions, update.Was.BeforeSendFunctions = wrong, "check"
			ok(t, w.First().Change(t.Context(), "set-"+wrong, directory.Change{SetApp: update}))
			time.Sleep(15 * time.Second)
			expect("check")
		}
		w.Deploy("check", `export function onCall() {}`)
		expect("")
	})
}
