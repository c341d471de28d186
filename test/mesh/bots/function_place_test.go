package bots_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// State, calls and logs obey the residency rules of their room.
func TestFunctionsObeyResidency(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFunctionWorld(t, "fra", "iad", "lhr")
		defer w.Close()
		w.Add("fra", "forbid=iad", "survive=none")
		ok(t, w.Put("eu/*", "fra", "forbid=iad", "survive=none"))
		time.Sleep(10 * time.Second)
		dir := w.First().Directory()
		for i := range 30 {
			name := fmt.Sprint([]string{"eu/", "~lhr/", ""}[i%3], i)
			own, _ := dir.Places("demo", name)
			if state, err := dir.Places("demo", room.Companion(name)); err != nil || !slices.Equal(state, own) {
				t.Errorf("%s may be in the groups %v, and its state in %v: %v", name, own, state, err)
			}
		}
		w.Deploy("f", `export async function onMessage(m, ctx) { console.log(m.content); await ctx.send('done') }; export function onCall() {}`)
		alice := w.User("alice", 0)
		w.Post(alice, client.Message{Room: "eu/1", Content: "confined"})
		w.ExpectFunctionMessages(alice, "eu/1", "done")
		if held := w.Nodes["iad-1"].Node.Holds("demo", room.Companion("eu/1")); len(held) > 0 || !strings.Contains(w.FunctionLog("f"), "confined") {
			t.Errorf("a forbidden region holds %v, and the log is %q", held, w.FunctionLog("f"))
		}
		outside := w.Nodes["iad-1"].Node.Parts.Registry.As(relay.Peer{App: "demo", User: "server", ActAs: true})
		page, err := admin.FunctionLogs.Call(t.Context(), outside, admin.FunctionLogsArgs{App: "demo"})
		if err != nil || len(page.Entries) != 1 || !strings.Contains(page.Entries[0].Text, "withheld") {
			t.Errorf("a forbidden region gets the log %+v, %v", page, err)
		}
		if page, err = admin.FunctionLogs.Call(t.Context(), outside, admin.FunctionLogsArgs{App: "demo", After: page.Cursor}); err != nil || len(page.Entries) != 0 {
			t.Errorf("the next page is %+v, %v", page, err)
		}
		_, err = admin.CallFunction.Call(t.Context(), outside, admin.CallFunctionArgs{Room: "eu/1", Name: "f", ID: "1"})
		expectFunctionError(t, err, wire.CodeRegion, "must not pass")
	})
}

// A function that only handles HTTP requests also gets its state next to a moved room in advance.
func TestFetchStateFollowsItsRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFunctionWorld(t, "fra", "iad", "lhr")
		defer w.Close()
		deployReceiver(w, `export default { fetch() { return new Response('ok') } }`, "lobby")
		w.Post(w.User("alice", 0), client.Message{Room: "lobby", Content: "hello"})
		region := "iad"
		if leaderOf(w.BotWorld, "lobby") == "iad-1" {
			region = "fra"
		}
		w.MoveDemoRoom("lobby", region)
		time.Sleep(time.Minute)
		if state, parent := groupsOf(w, room.Companion("lobby")), groupsOf(w, "lobby"); !slices.Equal(state, parent) {
			t.Errorf("the state is in the groups %v, and its room in %v", state, parent)
		}
	})
}

// The state of a room that has left a forbidden region neither starts there nor returns with a restore.
func TestFunctionStateOfRegionalRoomObeysResidency(t *testing.T) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		const secret = "c3RhdGUgb2YgcGF5cm9sbA"
		w := simcluster.NewFunctionWorld(t, "fra", "iad")
		defer w.Close()
		restrict := func() {
			w.Add("fra", "allow=fra", "survive=none")
			w.PutOldRule("~iad/*", "fra", directory.Class{Allow: []string{"fra"}, Survive: "none"})
			time.Sleep(10 * time.Second)
		}
		wantConfined := func(when string) {
			if found := w.Holds("iad-1", secret); len(found) > 0 {
				t.Errorf("%s, iad has the state in %v", when, found)
			}
			if state, parent := groupsOf(w, room.Companion("~iad/moved")), groupsOf(w, "~iad/moved"); !slices.Equal(state, parent) {
				t.Errorf("%s, the state is in the groups %v, and its room in %v", when, state, parent)
			}
		}
		w.SendThrough("iad-1", "~iad/moved", "before the rule")
		w.SendThrough("iad-1", "~iad/kept", "before the rule")
		restrict()
		w.MoveDemoRoom("~iad/moved", "fra")
		_, err := w.First().Operate(t.Context(), admin.Reconcile.Name, "p1", "pause") // or maintenance may move the state first
		ok(t, err)
		w.Deploy("f", `export async function onMessage(m, ctx) { await ctx.send(m.content) }`)
		alice := w.User("alice", 0)
		for _, m := range []client.Message{{Room: "~iad/moved", Content: secret}, {Room: "~iad/kept", Content: "works"}} {
			w.Post(alice, m)
			time.Sleep(10 * time.Second)
			w.ExpectFunctionMessages(alice, m.Room, m.Content)
		}
		alice.Close()
		wantConfined("after the first write")
		for range 2 {
			m := w.MustBackUp(archive)
			w.Replace()
			time.Sleep(15 * time.Second)
			restrict()
			w.MustRestore(archive, m, backup.RestoreOptions{MergeSettings: true})
			wantConfined("after a restore")
		}
	})
}
