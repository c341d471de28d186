package bots_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const counterFunction = `
export function beforeSend(message) {
  return { action: 'rewrite', content: message.content.replaceAll('teh', 'the') }
}

export async function onMessage(message, ctx) {
  const count = ((await ctx.state.get('count')) ?? 0) + 1 // state is per function and room
  await ctx.state.set('count', count)
  if (message.content === '/count') await ctx.send(` + "`count ${count}`" + `)
}`

// numberingFunction answers each message with its number, and reports each run to a server, which
// is an effect outside of the cluster.
const numberingFunction = `
export async function onMessage(message, ctx) {
  if (message.user.startsWith('starling/')) return
  const n = ((await ctx.state.get('n')) ?? 0) + 1
  await ctx.state.set('n', n)
  await ctx.fetch('https://web.test/ran')
  await ctx.send(n + ' ' + message.content, { room: 'numbers' })
}
export async function onCall(input, ctx) {
  const calls = ((await ctx.state.get('calls')) ?? 0) + 1
  await ctx.state.set('calls', calls)
  await ctx.send('call ' + calls, { room: 'calls' })
  return calls
}`

// Each message and call has its effects once, although leaders are killed and cut off in the middle
// of runs and the room moves. The requests of the same runs are repeated: counting those would fail.
func TestFunctionEffectsHappenOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFunctionWorld(t, "fra", "iad", "lhr")
		defer w.Close()
		w.Web.HandleFunc("/ran", func(http.ResponseWriter, *http.Request) { time.Sleep(40 * time.Millisecond) })
		w.DeploySpec("demo", "counter", admin.FunctionSpec{Filename: "counter.js", Source: []byte(counterFunction), Rooms: []string{"lobby"}})
		w.DeploySpec("demo", "numbers", admin.FunctionSpec{Filename: "n.js", Source: []byte(numberingFunction), Rooms: []string{"lobby"}, Hosts: []string{"web.test"}})
		alice, bob := w.User("alice", 0, 1, 2), w.User("bob", 1, 2, 0)
		var numbers, calls []string
		send := func(n int) {
			for range n {
				text := fmt.Sprint("m", len(numbers)+1)
				w.Post(alice, client.Message{Room: "lobby", Content: text})
				numbers = append(numbers, fmt.Sprint(len(numbers)+1, " ", text))
			}
		}
		call := func(n int) {
			for range n {
				id := fmt.Sprint(len(calls) + 1)
				if got := w.CallFunction(bob, "lobby", "numbers", id, nil); got != id {
					t.Errorf("call %s returns %s", id, got)
				}
				calls = append(calls, "call "+id)
			}
		}
		send(1)
		for i, name := range []string{"kill", "move", "cut", "kill", "move", "kill"} {
			leader := leaderOf(w.BotWorld, "lobby")
			var load sync.WaitGroup
			load.Go(func() { send(12) })
			load.Go(func() { call(4) })
			for seen, start := len(w.WebRequests()), time.Now(); len(w.WebRequests()) < seen+2+i && time.Since(start) < time.Minute; {
				time.Sleep(10 * time.Millisecond)
			}
			repair := botFaults[name](w.BotWorld, "lobby", leader)
			time.Sleep(20 * time.Second)
			repair()
			load.Wait()
		}
		w.ExpectFunctionMessages(alice, "numbers", numbers...)
		w.ExpectFunctionMessages(alice, "calls", calls...)
		w.Post(alice, client.Message{Room: "lobby", Content: "/count"})
		w.ExpectFunctionMessages(alice, "lobby", fmt.Sprint("count ", len(numbers)+1))

		requests, keys := w.WebRequests(), map[string]bool{}
		for _, r := range requests {
			keys[r.Header.Get("Idempotency-Key")] = true
		}
		if want := len(numbers) + 1; len(requests) <= want || len(keys) != want {
			t.Errorf("%d messages caused %d requests with %d keys: want repeated requests with one key per message", want, len(requests), len(keys))
		}
		if state, parent := groupsOf(w, room.Companion("lobby")), groupsOf(w, "lobby"); !slices.Equal(state, parent) {
			t.Errorf("the state is in the groups %v, and its room in %v", state, parent)
		}
	})
}

// groupsOf returns the groups that hold a room of the demo app.
func groupsOf(w *simcluster.FunctionWorld, name string) (groups []uint32) {
	for _, r := range w.Nodes {
		for group := range r.Node.Holds("demo", name) {
			groups = append(groups, group)
		}
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}

// A schedule has one effect per due time across leader changes. After an outage only the last missed tick runs.
func TestFunctionSchedule(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFunctionWorld(t, "fra", "iad", "lhr")
		defer w.Close()
		w.Web.HandleFunc("/ran", func(http.ResponseWriter, *http.Request) { time.Sleep(time.Second) })
		w.Deploy("clock", `
			export const schedule = ['news', 'other'].map(room => ({ cron: '* * * * *', timezone: 'Asia/Kolkata', room }))
			export async function onSchedule(tick, ctx) {
				if (tick.room === 'news') await ctx.fetch('https://web.test/ran')
				await ctx.send(tick.time.slice(11))
			}`, "web.test")
		start := time.Now().Truncate(time.Minute) // 05:30 there
		until := func(d time.Duration) { time.Sleep(time.Until(start.Add(d))) }
		until(70 * time.Second)
		for i, offset := range []time.Duration{500 * time.Millisecond, 5 * time.Second} { // in the run, and after it
			leader := leaderOf(w.BotWorld, "news")
			until(time.Duration(2+i)*time.Minute + offset)
			w.Kill(leader, 50)
			time.Sleep(20 * time.Second)
			w.Start(leader)
		}
		w.StopAll()
		until(6*time.Minute + 10*time.Second)
		w.StartAll()
		w.ExpectFunctionMessages(w.User("alice", 0), "news", "05:31:00+05:30", "05:32:00+05:30", "05:33:00+05:30", "05:36:00+05:30")
		if n := len(w.WebRequests()); n != 5 {
			t.Errorf("the function ran %d times, want 5: only the interrupted run is repeated", n)
		}
	})
}

// A site that is cut off runs its functions, also in rooms that had no state before.
func TestFunctionsRunOnCutOffSite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.PrepareFunctionWorld(t, "fra", "iad", "gru")
		w.Survive = geo.SurviveNode
		w.StartAll()
		defer w.Close()
		alice := w.User("alice", 2)
		ok(t, w.Ask("iad-1", "apps.rules.put", new(any), "rule", "demo", "shop/*", "gru")) // until placement is settled, a new room needs the other regions
		moved := "r"
		for home, _ := w.First().GroupOf("demo", moved); w.First().VotersOf(home)[0] == "gru-1"; home, _ = w.First().GroupOf("demo", moved) {
			moved += "r"
		}
		time.Sleep(5 * time.Second)
		rooms := []string{"~gru/old", moved, "shop/1", "shop/2", "shop/3"}
		for _, name := range rooms {
			w.Post(alice, client.Message{Room: name, Content: "before the function"})
		}
		_, err := (&simcluster.Story{World: w.World}).MoveTo(moved, "gru")
		ok(t, err)
		time.Sleep(5 * time.Second)
		w.Deploy("counter", counterFunction)
		time.Sleep(time.Minute)

		(&simcluster.Site{World: w.World}).Cut()
		time.Sleep(30 * time.Second)
		for _, name := range append(rooms, "~gru/new") {
			w.Post(alice, client.Message{Room: name, Content: "teh"})
			w.Post(alice, client.Message{Room: name, Content: "/count"})
			w.ExpectFunctionMessages(alice, name, "count 2")
		}
		if texts, _ := w.History(alice, "~gru/new"); texts[0] != "the" {
			t.Errorf("the room has %q", texts)
		}
	})
}

const storingFunction = `
export async function onMessage(message, ctx) {
  await ctx.state.set('seen', ((await ctx.state.get('seen')) ?? 0) + 1)
}
export async function onCall(input, ctx) {
  if (input) await ctx.state.set('text', input.text.repeat(input.times))
  return [(await ctx.state.get('seen')) ?? 0, ((await ctx.state.get('text')) ?? '').length]
}`

// State is hidden and encrypted, comes back with a backup, and goes with its room, function or app.
func TestFunctionStateLifeCycle(t *testing.T) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.PrepareFunctionWorld(t, "fra")
		transport := w.Before
		w.Before = func(n *simcluster.NodeSetup) { transport(n); simcluster.FastScans(n) }
		w.StartAll()
		defer w.Close()
		w.Deploy("store", storingFunction)
		alice := w.User("alice", 0)
		expect := func(name, want string) {
			t.Helper()
			time.Sleep(2 * time.Second)
			if got := w.CallFunction(w.ServerOf("demo"), name, "store", "read", nil); got != want {
				t.Fatalf("the state in %s is %s, want %s", name, got, want)
			}
		}
		store := func(name, id string, times int) {
			w.CallFunction(alice, name, "store", id, map[string]any{"text": "é" + simcluster.StoredSecret, "times": times})
		}
		restore := func(m *backup.Manifest, o backup.RestoreOptions) {
			w.Replace()
			time.Sleep(15 * time.Second)
			if done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, o); err != nil || done.Failures > 0 {
				t.Fatalf("restore: %+v, %v", done, err)
			}
		}
		size := 1 + len(simcluster.StoredSecret)
		for _, name := range []string{"a", "b", "doomed"} {
			w.Say(alice, name, "hello", 2)
			store(name, "small", 1)
		}
		time.Sleep(2 * time.Second)
		earlier := time.Now()
		time.Sleep(time.Second)
		w.Say(alice, "a", "later", 3)
		for i := range 3 { // several events each, and then a snapshot
			store("b", fmt.Sprint(i), 70_000/size+i)
		}
		large := fmt.Sprintf("[2,%d]", (70_000/size+2)*size)
		expect("a", fmt.Sprintf("[5,%d]", size))
		expectNoPlaintext(w.BotWorld.World)
		if rooms, err := w.ServerOf("demo").Query(t.Context(), "rooms"); err != nil || strings.Contains(string(rooms), room.FunctionUser) {
			t.Errorf("rooms: %s, %v", rooms, err)
		}

		m, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		restore(m, backup.RestoreOptions{})
		expect("a", fmt.Sprintf("[5,%d]", size))
		expect("b", large)
		restore(m, backup.RestoreOptions{Until: earlier})
		expect("a", fmt.Sprintf("[2,%d]", size))
		if got := w.CallFunction(w.ServerOf("demo"), "b", "store", "read", nil); len(got) != len(large) { // the records of that time had expired
			t.Errorf("the state in b is %s, want that of the next snapshot", got)
		}
		w.Say(alice, "a", "these seqs were used before", 2)
		expect("a", fmt.Sprintf("[4,%d]", size))

		server := w.AsServer()
		w.Post(server, client.Message{Room: "doomed", Kind: client.KindDelete})
		ok(t, server.Close())
		expectStateDeleted(w, alice, expect)
	})
}

func expectStateDeleted(w *simcluster.FunctionWorld, alice *client.Client, expect func(room, want string)) {
	t := w.T
	w.Say(alice, "a", "for the old function", 1)
	time.Sleep(2 * time.Second)
	_, err := admin.DeleteFunction.Call(t.Context(), w.Operator(), admin.FunctionArgs{App: "demo", Name: "store"})
	ok(t, err)
	w.Deploy("store", storingFunction)
	w.Kill("fra-1", 100) // the consumer starts again before that message
	w.StartAll()
	w.Say(alice, "a", "for the new one", 1)
	expect("a", "[1,0]")
	time.Sleep(3 * time.Minute)
	if groups := groupsOf(w, room.Companion("doomed")); len(groups) > 0 {
		t.Errorf("the state of a deleted room is in the groups %v", groups)
	}
	for _, name := range []string{"a", "b"} {
		page, err := w.First().Parts.Router.Read(t.Context(), room.ID{App: "demo", Room: room.Companion(name)}, &wire.History{}, 1<<20)
		if ok(t, err); strings.Contains(page.String(), simcluster.StoredSecret) || page.HasMore {
			t.Errorf("the state of a deleted function remains in %s", name)
		}
	}

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	ok(t, erase.AppOrdered(ctx, simcluster.Operating{World: w.World}, "demo"))
	time.Sleep(30 * time.Second)
	ok(t, w.First().Change(t.Context(), "again", directory.Change{PutApp: directory.App{Name: "demo", Homes: []string{"fra"}}}))
	w.Deploy("store", storingFunction)
	expect("a", "[0,0]")
}
