package mesh_test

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
		w := newFunctionWorld(t, "fra", "iad", "lhr")
		defer w.close()
		w.web.HandleFunc("/ran", func(http.ResponseWriter, *http.Request) { time.Sleep(40 * time.Millisecond) })
		w.deploySpec("demo", "counter", admin.FunctionSpec{Filename: "counter.js", Source: []byte(counterFunction), Rooms: []string{"lobby"}})
		w.deploySpec("demo", "numbers", admin.FunctionSpec{Filename: "n.js", Source: []byte(numberingFunction), Rooms: []string{"lobby"}, Hosts: []string{"web.test"}})
		alice, bob := w.user("alice", 0, 1, 2), w.user("bob", 1, 2, 0)
		var numbers, calls []string
		send := func(n int) {
			for range n {
				text := fmt.Sprint("m", len(numbers)+1)
				w.post(alice, client.Message{Room: "lobby", Content: text})
				numbers = append(numbers, fmt.Sprint(len(numbers)+1, " ", text))
			}
		}
		call := func(n int) {
			for range n {
				id := fmt.Sprint(len(calls) + 1)
				if got := w.callFunction(bob, "lobby", "numbers", id, nil); got != id {
					t.Errorf("call %s returns %s", id, got)
				}
				calls = append(calls, "call "+id)
			}
		}
		send(1)
		for i, name := range []string{"kill", "move", "cut", "kill", "move", "kill"} {
			leader := w.leaderOf("lobby")
			var load sync.WaitGroup
			load.Go(func() { send(12) })
			load.Go(func() { call(4) })
			for seen, start := len(w.webRequests()), time.Now(); len(w.webRequests()) < seen+2+i && time.Since(start) < time.Minute; {
				time.Sleep(10 * time.Millisecond)
			}
			repair := botFaults[name](w.botWorld, "lobby", leader)
			time.Sleep(20 * time.Second)
			repair()
			load.Wait()
		}
		w.expectFunctionMessages(alice, "numbers", numbers...)
		w.expectFunctionMessages(alice, "calls", calls...)
		w.post(alice, client.Message{Room: "lobby", Content: "/count"})
		w.expectFunctionMessages(alice, "lobby", fmt.Sprint("count ", len(numbers)+1))

		requests, keys := w.webRequests(), map[string]bool{}
		for _, r := range requests {
			keys[r.Header.Get("Idempotency-Key")] = true
		}
		if want := len(numbers) + 1; len(requests) <= want || len(keys) != want {
			t.Errorf("%d messages caused %d requests with %d keys: want repeated requests with one key per message", want, len(requests), len(keys))
		}
		if state, parent := w.groupsOf(room.Companion("lobby")), w.groupsOf("lobby"); !slices.Equal(state, parent) {
			t.Errorf("the state is in the groups %v, and its room in %v", state, parent)
		}
	})
}

// groupsOf returns the groups that hold a room of the demo app.
func (w *functionWorld) groupsOf(name string) (groups []uint32) {
	for _, r := range w.nodes {
		for group := range r.node.Holds("demo", name) {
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
		w := newFunctionWorld(t, "fra", "iad", "lhr")
		defer w.close()
		w.web.HandleFunc("/ran", func(http.ResponseWriter, *http.Request) { time.Sleep(time.Second) })
		w.deploy("clock", `
			export const schedule = ['news', 'other'].map(room => ({ cron: '* * * * *', timezone: 'Asia/Kolkata', room }))
			export async function onSchedule(tick, ctx) {
				if (tick.room === 'news') await ctx.fetch('https://web.test/ran')
				await ctx.send(tick.time.slice(11))
			}`, "web.test")
		start := time.Now().Truncate(time.Minute) // 05:30 there
		until := func(d time.Duration) { time.Sleep(time.Until(start.Add(d))) }
		until(70 * time.Second)
		for i, offset := range []time.Duration{500 * time.Millisecond, 5 * time.Second} { // in the run, and after it
			leader := w.leaderOf("news")
			until(time.Duration(2+i)*time.Minute + offset)
			w.kill(leader, 50)
			time.Sleep(20 * time.Second)
			w.start(leader)
		}
		w.stopAll()
		until(6*time.Minute + 10*time.Second)
		w.startAll()
		w.expectFunctionMessages(w.user("alice", 0), "news", "05:31:00+05:30", "05:32:00+05:30", "05:33:00+05:30", "05:36:00+05:30")
		if n := len(w.webRequests()); n != 5 {
			t.Errorf("the function ran %d times, want 5: only the interrupted run is repeated", n)
		}
	})
}

// A site that is cut off runs its functions, also in rooms that had no state before.
func TestFunctionsRunOnCutOffSite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := prepareFunctionWorld(t, "fra", "iad", "gru")
		w.survive = geo.SurviveNode
		w.startAll()
		defer w.close()
		alice := w.user("alice", 2)
		ok(t, w.ask("iad-1", "apps.rules.put", new(any), "rule", "demo", "shop/*", "gru")) // until placement is settled, a new room needs the other regions
		moved := "r"
		for home, _ := w.first().GroupOf("demo", moved); w.first().VotersOf(home)[0] == "gru-1"; home, _ = w.first().GroupOf("demo", moved) {
			moved += "r"
		}
		time.Sleep(5 * time.Second)
		rooms := []string{"~gru/old", moved, "shop/1", "shop/2", "shop/3"}
		for _, name := range rooms {
			w.post(alice, client.Message{Room: name, Content: "before the function"})
		}
		_, err := (&story{world: w.world}).moveTo(moved, "gru")
		ok(t, err)
		time.Sleep(5 * time.Second)
		w.deploy("counter", counterFunction)
		time.Sleep(time.Minute)

		(&site{world: w.world}).cut()
		time.Sleep(30 * time.Second)
		for _, name := range append(rooms, "~gru/new") {
			w.post(alice, client.Message{Room: name, Content: "teh"})
			w.post(alice, client.Message{Room: name, Content: "/count"})
			w.expectFunctionMessages(alice, name, "count 2")
		}
		if texts, _ := w.history(alice, "~gru/new"); texts[0] != "the" {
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
		w := prepareFunctionWorld(t, "fra")
		transport := w.before
		w.before = func(n *nodeSetup) { transport(n); fastScans(n) }
		w.startAll()
		defer w.close()
		w.deploy("store", storingFunction)
		alice := w.user("alice", 0)
		expect := func(name, want string) {
			t.Helper()
			time.Sleep(2 * time.Second)
			if got := w.callFunction(w.serverOf("demo"), name, "store", "read", nil); got != want {
				t.Fatalf("the state in %s is %s, want %s", name, got, want)
			}
		}
		store := func(name, id string, times int) {
			w.callFunction(alice, name, "store", id, map[string]any{"text": "é" + storedSecret, "times": times})
		}
		restore := func(m *backup.Manifest, o backup.RestoreOptions) {
			w.replace()
			time.Sleep(15 * time.Second)
			if done, err := archive.Restore(t.Context(), operated{w.first()}, m, o); err != nil || done.Failures > 0 {
				t.Fatalf("restore: %+v, %v", done, err)
			}
		}
		size := 1 + len(storedSecret)
		for _, name := range []string{"a", "b", "doomed"} {
			w.say(alice, name, "hello", 2)
			store(name, "small", 1)
		}
		time.Sleep(2 * time.Second)
		earlier := time.Now()
		time.Sleep(time.Second)
		w.say(alice, "a", "later", 3)
		for i := range 3 { // several events each, and then a snapshot
			store("b", fmt.Sprint(i), 70_000/size+i)
		}
		large := fmt.Sprintf("[2,%d]", (70_000/size+2)*size)
		expect("a", fmt.Sprintf("[5,%d]", size))
		w.expectNoPlaintext()
		if rooms, err := w.serverOf("demo").Query(t.Context(), "rooms"); err != nil || strings.Contains(string(rooms), room.FunctionUser) {
			t.Errorf("rooms: %s, %v", rooms, err)
		}

		m, err := archive.Create(t.Context(), operated{w.first()}, backup.CreateOptions{})
		ok(t, err)
		restore(m, backup.RestoreOptions{})
		expect("a", fmt.Sprintf("[5,%d]", size))
		expect("b", large)
		restore(m, backup.RestoreOptions{Until: earlier})
		expect("a", fmt.Sprintf("[2,%d]", size))
		if got := w.callFunction(w.serverOf("demo"), "b", "store", "read", nil); len(got) != len(large) { // the records of that time had expired
			t.Errorf("the state in b is %s, want that of the next snapshot", got)
		}
		w.say(alice, "a", "these seqs were used before", 2)
		expect("a", fmt.Sprintf("[4,%d]", size))

		server := w.asServer()
		w.post(server, client.Message{Room: "doomed", Kind: client.KindDelete})
		ok(t, server.Close())
		w.expectStateDeleted(alice, expect)
	})
}

func (w *functionWorld) expectStateDeleted(alice *client.Client, expect func(room, want string)) {
	t := w.t
	w.say(alice, "a", "for the old function", 1)
	time.Sleep(2 * time.Second)
	_, err := admin.DeleteFunction.Call(t.Context(), w.operator(), admin.FunctionArgs{App: "demo", Name: "store"})
	ok(t, err)
	w.deploy("store", storingFunction)
	w.kill("fra-1", 100) // the consumer starts again before that message
	w.startAll()
	w.say(alice, "a", "for the new one", 1)
	expect("a", "[1,0]")
	time.Sleep(3 * time.Minute)
	if groups := w.groupsOf(room.Companion("doomed")); len(groups) > 0 {
		t.Errorf("the state of a deleted room is in the groups %v", groups)
	}
	for _, name := range []string{"a", "b"} {
		page, err := w.first().parts.Router.Read(t.Context(), room.ID{App: "demo", Room: room.Companion(name)}, &wire.History{}, 1<<20)
		if ok(t, err); strings.Contains(page.String(), storedSecret) || page.HasMore {
			t.Errorf("the state of a deleted function remains in %s", name)
		}
	}

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	ok(t, erase.AppOrdered(ctx, operating{w.world}, "demo"))
	time.Sleep(30 * time.Second)
	ok(t, w.first().Change(t.Context(), "again", directory.Change{PutApp: directory.App{Name: "demo", Homes: []string{"fra"}}}))
	w.deploy("store", storingFunction)
	expect("a", "[0,0]")
}
