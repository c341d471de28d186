package bots_test

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// withFunctions runs a test on one node, which has a second app named other.
func withFunctions(t *testing.T, test func(t *testing.T, w *simcluster.FunctionWorld, alice *client.Client)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.PrepareFunctionWorld(t, "fra")
		w.Other = edge.Key{ID: "other-1", App: "other", Secret: w.Key.Secret}
		w.StartAll()
		defer w.Close()
		test(t, w, w.User("alice", 0))
	})
}

func failures(w *simcluster.FunctionWorld, name string) []admin.FunctionFailure {
	page, err := admin.FunctionFailures.Call(w.T.Context(), w.Operator(), admin.FunctionFailuresArgs{App: "demo", Name: name})
	ok(w.T, err)
	return page.Failures
}

func expectReplay(w *simcluster.FunctionWorld, a admin.ReplayFunctionArgs, want admin.FunctionReplay) {
	w.T.Helper()
	a.App = "demo"
	if got, err := admin.ReplayFunction.Call(w.T.Context(), w.Operator(), a); err != nil || got != want {
		w.T.Errorf("the replay gives %+v, %v; want %+v", got, err, want)
	}
}

func expectFunctionError(t *testing.T, err error, code, text string) {
	t.Helper()
	if wire.Code(err) != code || !strings.Contains(fmt.Sprint(err), text) {
		t.Errorf("the error is %v, want %s with %q", err, code, text)
	}
}

func TestFailedEventIsSetAsideAndReplayed(t *testing.T) {
	withFunctions(t, func(t *testing.T, w *simcluster.FunctionWorld, alice *client.Client) {
		const picky = "export async function onMessage(m, ctx) {\n  await ctx.send('got ' + m.content)\n  if (m.content.startsWith('bad')) throw new Error('no good')\n}"
		w.Deploy("picky", picky)
		w.Deploy("quick", `export async function onMessage(m, ctx) { if (m.user === 'alice') await ctx.send(m.content, { room: 'inbox-of-quick' }) }`)
		for _, text := range []string{"bad 1", "fine", "bad 2", "bad 3"} {
			w.Post(alice, client.Message{Room: "lobby", Content: text})
		}
		time.Sleep(300 * time.Millisecond)
		if got := w.FunctionMessages(alice, "inbox-of-quick"); len(got) != 4 {
			t.Errorf("while one function fails, another has sent only %q", got)
		}
		time.Sleep(10 * time.Second)
		w.ExpectFunctionMessages(alice, "lobby", "got fine")
		w.Kill("fra-1", 100)
		w.StartAll()
		var failed []admin.FunctionFailure
		for _, f := range failures(w, "") {
			if f.Room == "lobby" {
				failed = append(failed, f)
			}
		}
		if len(failed) != 3 || failed[0].Seq != 1 || failed[0].Attempts != 3 || failed[0].Function != "picky" || !strings.Contains(failed[0].Error, "no good") {
			t.Fatalf("the failures are %+v", failed)
		}
		expectReplay(w, admin.ReplayFunctionArgs{Name: "picky", Room: "lobby", Seq: 1}, admin.FunctionReplay{Failed: 1})
		if log := w.FunctionLog("picky"); !strings.Contains(log, "picky error: ") || !strings.Contains(log, "picky.js:3") {
			t.Errorf("the log lacks the source line: %s", log)
		}
		expectReplay(w, admin.ReplayFunctionArgs{Name: "picky", Room: "lobby", Seq: failed[2].Seq, Discard: true}, admin.FunctionReplay{Discarded: 1})
		expectReplay(w, admin.ReplayFunctionArgs{Name: "picky", Room: "inbox-of-quick", Discard: true}, admin.FunctionReplay{Discarded: 3})
		w.Deploy("picky", strings.Replace(picky, "'bad'", "'worse'", 1))
		expectReplay(w, admin.ReplayFunctionArgs{Name: "picky"}, admin.FunctionReplay{Replayed: 2})
		expectReplay(w, admin.ReplayFunctionArgs{Name: "picky"}, admin.FunctionReplay{})
		w.ExpectFunctionMessages(alice, "lobby", "got fine", "got bad 2", "got bad 1")
	})
}

func TestWhatTriggersFunctions(t *testing.T) {
	withFunctions(t, func(t *testing.T, w *simcluster.FunctionWorld, alice *client.Client) {
		deploy := func(name, source string, rooms ...string) {
			w.DeploySpec("demo", name, admin.FunctionSpec{Filename: "f.js", Source: []byte(source), Rooms: rooms})
		}
		const echo = `export async function onMessage(m, ctx) { await ctx.send(m.content + ' ' + ctx.function) }`
		deploy("a", echo, "one", "two", "dm/")
		deploy("b", echo, "two")
		deploy("events", `export async function onEvent(e, ctx) {
			const before = await ctx.history({ before: e.seq })
			await ctx.send([e.kind, e.detail?.key, ...before.filter(m => m.user === 'alice').map(m => m.content)].join())
		}`, "events")
		server := w.AsServer()
		defer server.Close()
		w.Post(server, client.Message{Room: "one", Kind: client.KindCreate, Access: client.AccessOpen})
		w.Post(server, client.Message{Room: "one", Content: "imported", Detail: &client.Detail{Sent: time.Now()}})
		w.Post(alice, client.Message{Room: "one", Content: "hi"})
		w.ExpectFunctionMessages(alice, "one", "hi a")
		w.Post(alice, client.Message{Room: "two", Content: "hi"})
		time.Sleep(5 * time.Second)
		if got := w.FunctionMessages(alice, "two"); len(got) != 6 || !strings.Contains(strings.Join(got, "\n"), "hi a b a") {
			t.Errorf("two functions that answer each other sent %q, want two chains of three", got)
		}
		seq := w.Post(alice, client.Message{Room: "events", Content: "hi"})
		w.Post(alice, client.Message{Room: "events", Kind: client.KindReact, Detail: &client.Detail{Target: seq, Key: "+1"}})
		w.ExpectFunctionMessages(alice, "events", "message,", "react,+1,hi")

		_, err := w.Hook("apps.set", "reserve", "demo", "reserved_rooms=orders/*")
		ok(t, err)
		deploy("creator", `export const onCall = (_, ctx) => ctx.send('x', { room: 'orders/1' })`)
		w.CallFunction(alice, "one", "creator", "1", nil)
		if groups := groupsOf(w, "orders/1"); len(groups) > 0 {
			t.Error("a function has created a reserved room")
		}

		// A streamed answer triggers once, at its end, and the bot does not answer the function.
		w.PutBot(admin.Bot{Name: "helper"})
		dm := room.DirectID("alice", "helper")
		w.AskBot(alice, dm, "hi")
		w.ExpectFunctionMessages(alice, dm, "hi a", "You said: hi a")
		if n := len(w.Model.Requests()); n != 1 {
			t.Errorf("the model was asked %d times", n)
		}
	})
}

func TestFunctionLimitsAndIsolation(t *testing.T) {
	withFunctions(t, func(t *testing.T, w *simcluster.FunctionWorld, alice *client.Client) {
		w.Web.HandleFunc("/ok", func(rw http.ResponseWriter, r *http.Request) { _, _ = io.Copy(rw, r.Body) })
		w.Web.HandleFunc("/big", func(rw http.ResponseWriter, _ *http.Request) { _, _ = rw.Write(make([]byte, 1<<20)) })
		w.Web.Handle("/away", http.RedirectHandler("https://unlisted.test/ok", http.StatusFound))
		spec := admin.FunctionSpec{
			Filename: "f.js", Source: []byte(`export const onCall = (code, ctx) => new (async () => {}).constructor('ctx', code)(ctx)`),
			Hosts: []string{"web.test", "*.sub.test"}, Secrets: map[string]string{"KEY": "open sesame", "QUOTED": `say "sesame" twice`},
		}
		w.DeploySpec("demo", "f", spec)
		w.DeploySpec("demo", "g", spec)
		w.DeploySpec("other", "f", spec)
		calls := 0
		call := func(app, name, code string) (string, error) {
			calls++
			args := admin.CallFunctionArgs{Room: "lobby", Name: name, ID: fmt.Sprint(calls), Input: fmt.Sprintf("%q", code)}
			result, err := admin.CallFunction.Call(t.Context(), w.ServerOf(app), args)
			return string(result.Output), err
		}
		for code, want := range map[string]string{
			`for (;;) try { await ctx.send('x') } catch {}`:                                  "limit of 10 messages",
			`for (;;) try { console.log('x') } catch {}`:                                     "limit of 100 lines",
			`for (;;) try { await ctx.history() } catch {}`:                                  "limit of 10 times",
			`for (;;) try { await ctx.fetch('https://unlisted.test/ok') } catch {}`:          "limit of 5 requests",
			`for (let i = 0; ; i++) await ctx.state.set('k' + i, 1)`:                         "1000 keys",
			`await ctx.state.set('k', 'x'.repeat(200000))`:                                   "limit for a function in one room",
			`await ctx.send('x'.repeat(40000))`:                                              "the limit is 32768",
			`await ctx.send(7)`:                                                              "cannot be this number",
			`await ctx.send('x', { room: 'inbox/alice' })`:                                   "cannot send to room",
			`await ctx.send('x', { room: '` + room.Companion("lobby") + `' })`:               "cannot send to room",
			`await ctx.state.set('k', 1); return 'x'.repeat(40000)`:                          "at most 32768 bytes",
			`await ctx.fetch('https://unlisted.test/ok')`:                                    "not among the hosts",
			`await ctx.fetch('https://web.test:8443/ok')`:                                    "not among the hosts",
			`await ctx.fetch('https://notsub.test/ok')`:                                      "not among the hosts",
			`await ctx.fetch('https://web.test/away')`:                                       "is not followed",
			`await ctx.fetch('https://a.sub.test/big')`:                                      "exceeds the limit",
			`await ctx.fetch('https://web.test/ok', { headers: { Host: 'unlisted.test' } })`: "cannot set the header",
			`throw new Error(JSON.stringify(ctx.secret('QUOTED')))`:                          `"[secret]"`,
			`throw new Error(ctx.secret('QUOTED').slice(0, 13) + '…')`:                       "[secret]…",
			`throw new Error(ctx.secret('KEY'))`:                                             "[secret]",
		} {
			_, err := call("demo", "f", code)
			expectFunctionError(t, err, wire.CodeRejected, want)
		}
		for _, r := range w.WebRequests() {
			if r.Host != "web.test" && r.Host != "a.sub.test" {
				t.Errorf("a request reached %s", r.Host)
			}
		}
		if log := w.FunctionLog("f"); strings.Contains(log, "sesame") || !strings.Contains(log, "f error: the function sent more than") {
			t.Errorf("the log is %s", log)
		}
		const keys = `return await ctx.state.keys()`
		for _, c := range [][4]string{
			{"demo", "f", keys, `[]`}, // failed runs have no effects
			{"demo", "f", `await ctx.state.set('k', null); await ctx.state.set('gone', 1)`, `null`},
			{"demo", "f", `await ctx.state.delete('gone'); return [await ctx.state.get('k') === null, await ctx.state.keys()]`, `[true,["k"]]`},
			{"demo", "f", keys, `["k"]`}, {"demo", "g", keys, `[]`}, {"other", "f", keys, `[]`},
			{"demo", "f", `return (await ctx.fetch('https://web.test/ok', { method: 'POST', body: ctx.secret('KEY') })).text()`, `"open sesame"`},
		} {
			if got, err := call(c[0], c[1], c[2]); err != nil || got != c[3] {
				t.Errorf("%s/%s: %s gives %s, %v; want %s", c[0], c[1], c[2], got, err, c[3])
			}
		}
		w.ExpectFunctionMessages(alice, "lobby")
		time.Sleep(2 * time.Second)
		if demo, other := w.UsageOf("fra-1", "demo"), w.UsageOf("fra-1", "other"); demo.FunctionCalls != uint64(calls-1) || other.FunctionCalls != 1 || demo.FunctionSteps == 0 {
			t.Errorf("%d calls were made, and %+v and %+v are metered", calls, demo, other)
		}
	})
}

func TestBeforeSendFunction(t *testing.T) {
	withFunctions(t, func(t *testing.T, w *simcluster.FunctionWorld, alice *client.Client) {
		w.Web.HandleFunc("/slow", func(http.ResponseWriter, *http.Request) { time.Sleep(time.Second) })
		spec := admin.FunctionSpec{Filename: "f.js", Hosts: []string{"web.test"}, FailOpen: true, Source: []byte(`
			export async function beforeSend(m, ctx) {
				if (m.content === 'slow') await ctx.fetch('https://web.test/slow')
				if (m.content === 'state') await ctx.state.set('k', 1)
				if (m.content === 'odd') return { action: 'shrug' }
				if (m.content.includes('spam')) return { action: 'reject', reason: 'no spam' }
				return { action: 'rewrite', content: m.content.replace('time', Date.now()) }
			}`)}
		w.DeploySpec("demo", "check", spec)
		publish := func(m client.Message) (client.Ack, error) { m.Room = "lobby"; return alice.Publish(t.Context(), m) }
		alice.Send(t.Context(), client.Message{Room: "lobby", Content: "slow"}, func(client.Ack, error) {})
		for _, text := range []string{"fast", "state", "odd"} { // it fails open
			w.Post(alice, client.Message{Room: "lobby", Content: text})
		}
		if texts, _ := w.History(alice, "lobby"); strings.Join(texts, " ") != "slow fast state odd" {
			t.Errorf("the room has %q", texts)
		}
		first, err := publish(client.Message{ID: "1", Content: "time"})
		ok(t, err)
		time.Sleep(time.Second)
		if again, err := publish(client.Message{ID: "1", Content: "time"}); err != nil || again.Seq != first.Seq {
			t.Errorf("a retry that is rewritten differently gets %+v, %v", again, err)
		}
		_, err = publish(client.Message{Content: "spam"})
		expectFunctionError(t, err, wire.CodeRejected, "no spam")
		spec.FailOpen = false
		w.DeploySpec("demo", "check", spec)
		for _, text := range []string{"state", "odd"} {
			_, err = publish(client.Message{Content: text})
			expectFunctionError(t, err, wire.CodeRejected, "failed to check")
		}

		// The messages of other functions are checked and filtered too.
		w.PutHook("1", directory.Hook{Name: "words", Kind: directory.Filter, Words: []string{"darn"}, Mask: true})
		w.Deploy("talker", `export async function onCall(_, ctx) { for (const text of ['spam', 'darn it']) await ctx.send(text) }`)
		w.CallFunction(alice, "lobby", "talker", "1", nil)
		w.ExpectFunctionMessages(alice, "lobby", "**** it")
		if log := w.FunctionLog(""); !strings.Contains(log, "refused a message: rejected: no spam") || !strings.Contains(log, "not available in beforeSend") {
			t.Errorf("the log is %s", log)
		}
	})
}

const tallyFunction = `
export const tool = { description: 'Adds to the tally.' }
export async function onCall(input, ctx) {
  const tally = ((await ctx.state.get('tally')) ?? 0) + input.add
  await ctx.state.set('tally', tally)
  return ctx.user + ' ' + tally
}
export const onTool = onCall`

func TestFunctionCalls(t *testing.T) {
	withFunctions(t, func(t *testing.T, w *simcluster.FunctionWorld, alice *client.Client) {
		w.Deploy("tally", tallyFunction)
		bob := w.User("bob", 0)
		for name, access := range map[string]client.Access{"private": client.AccessGroup, "members": client.AccessMembers} {
			_, err := alice.Create(t.Context(), name, access)
			ok(t, err)
		}
		call := func(c admin.Caller, a admin.CallFunctionArgs) (admin.FunctionResult, error) {
			a.Name, a.Room, a.Input = cmp.Or(a.Name, "tally"), cmp.Or(a.Room, "private"), cmp.Or(a.Input, `{"add":1}`)
			return admin.CallFunction.Call(t.Context(), c, a)
		}
		for _, duplicate := range []bool{false, true} {
			if result, err := call(alice, admin.CallFunctionArgs{ID: "first"}); err != nil || string(result.Output) != `"alice 1"` || result.Duplicate != duplicate {
				t.Errorf("the call gives %s, duplicate %v, %v", result.Output, result.Duplicate, err)
			}
		}
		for _, c := range []struct {
			caller     admin.Caller
			args       admin.CallFunctionArgs
			code, text string
		}{
			{alice, admin.CallFunctionArgs{ID: "first", Input: `{"add":2}`}, wire.CodeConflict, "another input"},
			{alice, admin.CallFunctionArgs{ID: "x", Input: `{`}, wire.CodeBadRequest, "not valid JSON"},
			{alice, admin.CallFunctionArgs{ID: "x", Name: "missing"}, wire.CodeNotFound, "no function"},
			{alice, admin.CallFunctionArgs{ID: "x", User: "bob"}, wire.CodeForbidden, "backend"},
			{alice, admin.CallFunctionArgs{ID: "x", Room: room.InboxID("alice")}, wire.CodeForbidden, "does not run"},
			{alice, admin.CallFunctionArgs{ID: "x", Room: "made-up"}, wire.CodeNotFound, "does not exist"},
			{alice, admin.CallFunctionArgs{ID: "x", Input: `null`}, wire.CodeRejected, "its log has the error"},
			{bob, admin.CallFunctionArgs{ID: "x"}, wire.CodeNotFound, "does not exist"},
			{bob, admin.CallFunctionArgs{ID: "x", Room: "members"}, wire.CodeForbidden, "may not send"},
		} {
			_, err := call(c.caller, c.args)
			expectFunctionError(t, err, c.code, c.text)
		}
		for i := range 130 {
			_, err := call(w.ServerOf("demo"), admin.CallFunctionArgs{ID: fmt.Sprint(i), User: "bob"})
			ok(t, err)
		}
		_, err := call(alice, admin.CallFunctionArgs{ID: "first"})
		expectFunctionError(t, err, wire.CodeConflict, "no longer kept")
		if got := w.CallFunction(alice, "private", "tally", "last", map[string]int{"add": 0}); got != `"alice 131"` {
			t.Errorf("the tally is %s", got)
		}
	})
}

func TestFunctionAsBotTool(t *testing.T) {
	withFunctions(t, func(t *testing.T, w *simcluster.FunctionWorld, alice *client.Client) {
		w.Deploy("tally", tallyFunction)
		w.Deploy("peek", strings.Replace(tallyFunction, "description:", "readOnly: true, description:", 1))
		w.PutBot(admin.Bot{Name: "helper", Tools: []admin.BotTool{{Name: "tally", Type: admin.BotToolFunction}, {Name: "peek", Type: admin.BotToolFunction}}})
		dm := room.DirectID("alice", "helper")
		use := func(name string) llmtest.Reply {
			return llmtest.Reply{ToolCalls: []llm.ToolCall{{ID: "c1", Name: name, Arguments: `{"add":5}`}}}
		}
		w.Model.Enqueue(use("tally"))
		seq := w.Post(alice, client.Message{Room: dm, Content: "add five"})
		ok(t, alice.ApproveToolCall(t.Context(), dm, w.AwaitReply(alice, dm, seq, awaitsApproval).Seq, "c1", true))
		if answer := w.AwaitReply(alice, dm, seq, simcluster.HasEnded); !strings.HasSuffix(answer.Content, "You said: alice 5") {
			t.Errorf("the answer is %q", answer.Content)
		}
		w.Model.Enqueue(use("peek"))
		if answer := w.AskBot(alice, dm, "without approval"); !strings.Contains(answer.Content, "not available in a read-only tool") {
			t.Errorf("the answer is %q", answer.Content)
		}
	})
}

// Neither a used-up quota nor a message that cannot be sent yet loses anything, or counts as a failure.
func TestFunctionWaitsForQuotaAndHooks(t *testing.T) {
	withFunctions(t, func(t *testing.T, w *simcluster.FunctionWorld, alice *client.Client) {
		var away atomic.Bool
		w.Web.HandleFunc("/hook", func(rw http.ResponseWriter, _ *http.Request) {
			if away.Load() {
				rw.WriteHeader(http.StatusServiceUnavailable)
			}
		})
		w.Deploy("echo", `export const onMessage = (m, ctx) => ctx.send(m.content); export const onCall = (text, ctx) => ctx.send(text)`)
		setQuota := func(calls int) {
			_, err := w.Hook("apps.set", fmt.Sprint("quota", calls), "demo", fmt.Sprint(admin.QuotaFunctionCalls, "=", calls))
			ok(t, err)
		}
		setQuota(1)
		for _, text := range []string{"a", "b"} {
			w.Post(alice, client.Message{Room: "lobby", Content: text})
			time.Sleep(30 * time.Second)
		}
		w.ExpectFunctionMessages(alice, "lobby", "a")
		setQuota(0)
		w.ExpectFunctionMessages(alice, "lobby", "a", "b")

		w.PutHook("1", directory.Hook{Name: "check", Kind: directory.BeforeSend, URL: "https://web.test/hook", WithinMs: 500, Closed: true, Secrets: [][]byte{w.Key.Secret}})
		away.Store(true)
		w.CallFunction(alice, "lobby", "echo", "1", "c")
		w.Kill("fra-1", 0)
		away.Store(false)
		w.StartAll()
		w.ExpectFunctionMessages(alice, "lobby", "a", "b", "c")
		if failures := failures(w, ""); len(failures) > 0 {
			t.Errorf("the failures are %+v", failures)
		}
	})
}
