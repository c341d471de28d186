package bots_test

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestBotAnswersInADirectRoom(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{System: "Be brief.", Presets: map[string]admin.BotPreset{"poet": {Model: "big", System: "Rhyme."}}}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, dm string) {
		w.Model.Enqueue(llmtest.Reply{Reasoning: "let me think", Text: "It is four.", InputTokens: 11, OutputTokens: 7})
		first := w.AskBot(alice, dm, "2+2?")
		w.ExpectAnswer(first, client.StreamDone, "It is four.")
		if s := first.StreamInfo(); s.Reasoning != "let me think" || s.InputTokens != 11 || s.OutputTokens != 7 || first.User != "helper" {
			t.Errorf("the answer is by %s with %+v", first.User, s)
		}
		time.Sleep(30 * time.Second)
		if page, err := alice.History(t.Context(), dm, 0, 0); err != nil || page.Head != 3 {
			t.Errorf("a question and a plain answer store %d events, want 3 (%v)", page.Head, err)
		}

		w.Model.Enqueue(llmtest.Reply{Text: "Six."}, llmtest.Reply{Text: "Six, I said."}, llmtest.Reply{Text: "Six sticks."})
		w.AskBot(alice, dm, "3+3?")
		w.ExpectAnswer(w.AskBot(alice, dm, "/regenerate"), client.StreamDone, "Six, I said.")
		w.ExpectPrompt("system: Be brief.", "user: 2+2?", "assistant: It is four.", "user: 3+3?")
		w.AskBot(alice, dm, "/poet")
		w.ExpectPrompt("system: Rhyme.", "user: 2+2?", "assistant: It is four.", "user: 3+3?")
		if model := w.Model.Requests()[3].Model; model != "big" {
			t.Errorf("the preset asked the model %q", model)
		}

		w.Post(alice, client.Message{Room: dm, Kind: client.KindRecall, Detail: &client.Detail{Target: 1}})
		if help := w.AskBot(alice, dm, "/help"); !strings.Contains(help.Content, "/poet QUESTION") {
			t.Errorf("the help is %q", help.Content)
		}
		w.AskBot(alice, dm, "thanks")
		w.ExpectPrompt("system: Be brief.", "user: 3+3?", "assistant: Six sticks.", "user: thanks")

		metrics := httptest.NewRecorder()
		w.First().Metrics().ServeHTTP(metrics, httptest.NewRequest("GET", "/metrics", nil))
		for _, want := range []string{`starling_bot_answers_total{outcome="done"} 6`, "starling_bot_first_delta_seconds_count 5", "starling_bot_answers_running 0"} {
			if !strings.Contains(metrics.Body.String(), want) {
				t.Errorf("the metrics lack %s", want)
			}
		}

		_, err := erase.User(t.Context(), simcluster.Operating{World: w.World}, "demo", "alice")
		ok(t, err)
		time.Sleep(time.Minute)
		if where := w.Found("Six sticks."); len(where) > 0 {
			t.Errorf("after the asker's erasure, the answer is still in %q", where)
		}
	})
}

func TestBotTriggers(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, dm string) {
		w.ActAs = "*"
		server := w.User("server", 0)
		w.ExpectIgnored(alice, client.Message{Room: "lobby", Content: "write to me@helper.example"})
		w.AskBot(alice, "lobby", "@helper hello")
		w.ExpectPrompt("user: alice: write to me@helper.example\n\nalice: hello")
		w.ExpectIgnored(server, client.Message{Room: "lobby", ActAs: "helper", Content: "@helper myself"})
		w.ExpectIgnored(server, client.Message{Room: "lobby", ActAs: "bob", Content: "@helper imported", Detail: &client.Detail{Sent: time.Now()}})
		w.ExpectIgnored(alice, client.Message{Room: client.DirectRoom("alice", "bob"), Content: "@helper private"})

		// The backlog of the first bot still covers this message when the second one is added.
		early := w.Post(alice, client.Message{Room: "lobby", Content: "@late are you there?"})
		time.Sleep(3 * time.Second)
		w.PutBot(admin.Bot{Name: "late"})
		w.AskBot(alice, "lobby", "@late now?")
		if replies := w.Replies(alice, "lobby", early); len(replies) > 0 {
			t.Error("a bot answered a message from before it existed")
		}

		inThread := w.Post(alice, client.Message{Room: "lobby", Content: "in a thread", Detail: &client.Detail{Thread: 1, TTL: time.Hour, Mentions: []string{"helper"}}})
		if d := w.AwaitReply(alice, "lobby", inThread, simcluster.HasEnded).Detail; d.Thread != 1 || d.TTL != time.Hour || d.Subject != "alice" {
			t.Errorf("the answer in a thread has the detail %+v", d)
		}
		w.ExpectPrompt("user: alice: write to me@helper.example\n\nalice: in a thread")

		stream, err := alice.OpenStream(t.Context(), client.Message{Room: dm})
		ok(t, err)
		_, _ = stream.WriteString("dictated")
		time.Sleep(time.Second)
		if len(w.Replies(alice, dm, stream.Seq())) > 0 {
			t.Error("an open stream was answered")
		}
		ok(t, stream.Close())
		w.ExpectAnswer(w.AwaitReply(alice, dm, stream.Seq(), simcluster.HasEnded), client.StreamDone, "You said: dictated")

		_, err = alice.Create(t.Context(), "team", client.AccessGroup)
		ok(t, err)
		moderate := func(room string, kind client.Kind, until time.Time) {
			w.Post(alice, client.Message{Room: room, Kind: kind, Detail: &client.Detail{Subject: "helper", Until: until}})
		}
		w.ExpectIgnored(alice, client.Message{Room: "team", Content: "@helper not a member"})
		moderate("team", client.KindInvite, time.Time{})
		w.AskBot(alice, "team", "@helper invited")
		moderate("team", client.KindMute, time.Now().Add(time.Hour))
		w.ExpectIgnored(alice, client.Message{Room: "team", Content: "@helper muted"})
		moderate(dm, client.KindBan, time.Time{})
		w.ExpectIgnored(alice, client.Message{Room: dm, Content: "banned"})
	})
}

func TestBotCitesItsKnowledge(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{Knowledge: []string{"manual"}}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, dm string) {
		w.ExpectAnswer(w.AskBot(alice, dm, "hello"), client.StreamFailed, `I could not answer: my knowledge base "manual" does not exist.`)
		_, err := admin.AddKnowledge.Call(t.Context(), w.Operator(), admin.AddKnowledgeArgs{App: "demo", Base: "manual", Batch: admin.KnowledgeBatch{
			Documents: []admin.KnowledgeDocument{
				{Source: "refunds.md", Text: "A refund takes five days."},
				{Source: "shipping.md", Text: "Shipping takes two weeks."},
				{Source: "cats.md", Text: "Cats sleep."},
			},
		}})
		ok(t, err)
		w.Model.Enqueue(llmtest.Reply{Text: "Five days [1]."})
		answer := w.AskBot(alice, dm, "How long does a refund take?")
		w.ExpectAnswer(answer, client.StreamDone, "Five days [1].\n\nSources:\n- [1] refunds.md")
		sources, system := answer.StreamInfo().BotData().Sources, w.LastPrompt()[0]
		if len(sources) != 1 || sources[0].Source != "refunds.md" || !strings.Contains(system, "[1] refunds.md\nA refund takes five days.") || strings.Contains(system, "Cats") {
			t.Errorf("the sources are %+v, and the prompt starts with %q", sources, system)
		}
		w.ExpectAnswer(w.AskBot(alice, dm, "👍"), client.StreamDone, "You said: 👍")
	})
}

func TestBotsStopAnsweringEachOther(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, _ string) {
		w.PutBot(admin.Bot{Name: "other"})
		w.Model.Script = func(llmtest.Request) llmtest.Reply { return llmtest.Reply{Text: "@helper @other go on"} }
		w.AskBot(alice, "lobby", "@helper start")
		time.Sleep(10 * time.Second)
		page, err := alice.Messages(t.Context(), "lobby", client.Range{After: 1})
		ok(t, err)
		var chain []string
		for _, e := range page.Events {
			chain = append(chain, e.User+" for "+e.Detail.Subject)
		}
		if got := strings.Join(chain, ", "); got != "helper for alice, other for alice, helper for alice" {
			t.Errorf("the answers are: %s", got)
		}
	})
}

func TestBotIsStopped(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, _ string) {
		bob := w.User("bob", 0)
		w.Model.Script = func(llmtest.Request) llmtest.Reply { return llmtest.Reply{Text: "so far", End: llmtest.Stall} }
		running := w.Post(alice, client.Message{Room: "lobby", Content: "@helper one"})
		queued := w.Post(alice, client.Message{Room: "lobby", Content: "@helper two"})
		w.ExpectIgnored(bob, client.Message{Room: "lobby", Content: "/stop"})
		if w.Model.Active() != 1 {
			t.Errorf("after another user's /stop, %d requests are active", w.Model.Active())
		}
		w.ExpectIgnored(alice, client.Message{Room: "lobby", Content: "/stop"})
		w.ExpectAnswer(w.Replies(alice, "lobby", running)[0], client.StreamCancelled, "so far")
		w.ExpectAnswer(w.Replies(alice, "lobby", queued)[0], client.StreamCancelled, "")

		third := w.Post(bob, client.Message{Room: "lobby", Content: "@helper three"})
		time.Sleep(time.Second)
		_, err := bob.CancelStream(t.Context(), "lobby", w.Replies(bob, "lobby", third)[0].Seq)
		ok(t, err)
		time.Sleep(time.Second)
		if n := len(w.Model.Requests()); n != 2 || w.Model.Cancelled() != 2 {
			t.Errorf("%d of %d requests were closed, want 2 of 2", w.Model.Cancelled(), n)
		}
		w.Model.Enqueue(llmtest.Reply{Text: "again"})
		w.ExpectAnswer(w.AskBot(bob, "lobby", "/regenerate"), client.StreamDone, "again")
	})
}

func TestBotReportsProviderFailures(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{FirstTokenTimeout: admin.Duration(5 * time.Second)}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, dm string) {
		fine := llmtest.Reply{Text: "fine"}
		check := func(state client.StreamState, text string, replies ...llmtest.Reply) {
			t.Helper()
			before := len(w.Model.Requests())
			w.Model.Enqueue(replies...)
			w.ExpectAnswer(w.AskBot(alice, dm, strings.Repeat("word ", 40)), state, text)
			if n := len(w.Model.Requests()) - before; n != len(replies) {
				t.Fatalf("%q took %d requests, want %d", text, n, len(replies))
			}
		}
		check(client.StreamDone, "fine", llmtest.RateLimited, fine)
		check(client.StreamFailed, "I could not answer: the model server failed (HTTP 503).", llmtest.Overloaded, llmtest.Overloaded, llmtest.Overloaded)
		check(client.StreamFailed, "I could not answer: the model provider's quota or balance is used up (HTTP 429).", llmtest.OutOfQuota)
		check(client.StreamFailed, "I could not answer: the model server did not answer in time.", llmtest.Reply{End: llmtest.Stall})
		check(client.StreamFailed, "half\n\nI could not finish this answer: the model server failed.", llmtest.Reply{Text: "half", End: llmtest.Drop})
		check(client.StreamFailed, "I could not answer: the model returned no text.", llmtest.Reply{Reasoning: "hm"})
		check(client.StreamTooLong, "cut", llmtest.Reply{Text: "cut", FinishReason: "length"})
		if prompt := fmt.Sprint(w.LastPrompt()); strings.Contains(prompt, "could not") {
			t.Errorf("a failed answer is in the prompt %s", prompt)
		}
		check(client.StreamDone, "fine", llmtest.ContextOverflow, fine)
		if r := w.Model.Requests(); r[len(r)-1].EstimateTokens() > r[len(r)-2].EstimateTokens()/2 {
			t.Error("the prompt was not halved after an overflow")
		}

		w.PutBot(admin.Bot{Name: "helper", Fallback: &admin.BotFallback{URL: "https://spare.test/v1", Model: "spare"}})
		check(client.StreamDone, "fine", llmtest.Overloaded, fine)
		if r := w.Model.Requests(); r[len(r)-1].Host != "spare.test" || r[len(r)-1].Model != "spare" {
			t.Errorf("the second request went to %s", r[len(r)-1].Host)
		}
		check(client.StreamFailed, "half\n\nI could not finish this answer: the model server failed.", llmtest.Reply{Text: "half", End: llmtest.Drop})

		w.PutHook("1", directory.Hook{Name: "rude", Kind: directory.Filter, Words: []string{"darn"}, Mask: true})
		check(client.StreamDone, "oh ****", llmtest.Reply{Text: "oh darn"})
		_, err := w.Hook("apps.set", "2", "demo", "tokens=10")
		ok(t, err)
		check(client.StreamFailed, "I could not answer: the app has used up its quota of model tokens.")
	})
}

// Hundreds of answers wait for a provider. Chat, and a bot with another provider, are not delayed.
func TestStalledProviderDelaysNothingElse(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, _ string) {
		w.PutBot(admin.Bot{Name: "quick", System: "quick"})
		w.Model.Script = func(r llmtest.Request) llmtest.Reply {
			if r.Messages[0].Content == "quick" {
				return llmtest.Reply{Text: "here"}
			}
			return llmtest.Reply{End: llmtest.Stall}
		}
		timed := func(f func()) time.Duration { start := time.Now(); f(); return time.Since(start) }
		chat := func() { w.Post(alice, client.Message{Room: "room-0", Content: "chat"}) }
		usual := timed(chat)
		const rooms = 520
		for i := range rooms {
			w.Post(alice, client.Message{Room: fmt.Sprint("room-", i), Content: "@helper hello"})
		}
		time.Sleep(time.Minute)
		if n := w.Model.Active(); n != rooms {
			t.Errorf("%d answers run at once, want %d", n, rooms)
		}
		if took := timed(chat); took > usual+5*time.Millisecond {
			t.Errorf("a send took %v, and %v before", took, usual)
		}
		if took := timed(func() { w.ExpectAnswer(w.AskBot(alice, "room-0", "@quick hello"), client.StreamDone, "here") }); took > 100*time.Millisecond {
			t.Errorf("the other bot took %v", took)
		}
	})
}

func TestBotKeepsToItsRegions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewBotWorld(t, "fra", "iad")
		defer w.Close()
		alice := w.User("alice", 0)
		w.Post(alice, client.Message{Room: "lobby", Content: "hello"})
		here, other := "fra", "iad"
		if leaderOf(w, "lobby") == "iad-1" {
			here, other = other, here
		}
		w.PutBot(admin.Bot{Name: "helper", Regions: []string{other}})
		w.ExpectAnswer(w.AskBot(alice, "lobby", "@helper hello"), client.StreamFailed,
			"I could not answer: this room is served from the region "+here+", where my model may not be used.")
		if n := len(w.Model.Requests()); n != 0 {
			t.Errorf("the model got %d requests", n)
		}
	})
}

// After an outage, a trigger that has waited too long gets a failure instead of a late answer.
func TestBotDoesNotAnswerStaleTriggers(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, dm string) {
		w.Model.Enqueue(llmtest.Reply{End: llmtest.Stall})
		begun := w.Post(alice, client.Message{Room: dm, Content: "one"})
		waiting := w.Post(alice, client.Message{Room: dm, Content: "two"})
		time.Sleep(time.Second)
		_ = alice.Close()
		w.StopAll()
		time.Sleep(20 * time.Minute)
		w.StartAll()
		alice = w.User("alice", 0)
		w.ExpectAnswer(w.AwaitReply(alice, dm, begun, simcluster.HasEnded), client.StreamDone, "You said: one")
		w.ExpectAnswer(w.AwaitReply(alice, dm, waiting, simcluster.HasEnded), client.StreamFailed,
			"I could not answer: the message has waited for more than 15 minutes; please ask again.")
	})
}

func TestBotGivesUpAfterThreeAttempts(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, dm string) {
		w.Model.Script = func(llmtest.Request) llmtest.Reply { return llmtest.Reply{End: llmtest.Stall} }
		seq := w.Post(alice, client.Message{Room: dm, Content: "hello"})
		time.Sleep(time.Second)
		for range 3 {
			w.Kill("fra-1", 100)
			w.StartAll()
		}
		w.ExpectAnswer(w.AwaitReply(alice, dm, seq, simcluster.HasEnded), client.StreamFailed, "I could not answer: the answer was interrupted 3 times; please ask again.")
		if n := len(w.Model.Requests()); n != 3 {
			t.Errorf("the model got %d requests, want 3", n)
		}
	})
}
