package bots_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	examples "github.com/starling-im/starling/examples/functions"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// TestFunctionExamples deploys each file of examples/functions as it is.
func TestFunctionExamples(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		// The clock starts at midnight UTC, in winter. The reminder is due at 8:00 UTC.
		time.Sleep(7*time.Hour + 58*time.Minute)
		w := simcluster.NewFunctionWorld(t, "fra")
		defer w.Close()
		alice := w.User("alice", 0)
		for name, spec := range map[string]admin.FunctionSpec{
			"counter":    {Rooms: []string{"counted"}},
			"moderation": {Rooms: []string{"moderated"}},
			"poll":       {Rooms: []string{"lunch"}},
			"reminder":   {},
			"tool":       {Hosts: []string{"shop.example.com"}, Secrets: map[string]string{"SHOP_KEY": "shop-key"}},
		} {
			var err error
			spec.Filename = name + ".ts"
			spec.Source, err = examples.Files.ReadFile(spec.Filename)
			ok(t, err)
			w.DeploySpec("demo", name, spec)
		}
		w.Post(alice, client.Message{Room: "general", Content: "good morning"})

		w.Post(alice, client.Message{Room: "counted", Content: "one"})
		w.Post(alice, client.Message{Room: "counted", Content: "/count"})
		w.ExpectFunctionMessages(alice, "counted", "count 2")
		checkModerationExample(w, alice)
		checkPollExample(w, alice)
		checkToolExample(w, alice)

		if early := w.FunctionMessages(alice, "general"); len(early) > 0 {
			t.Errorf("at %v, the reminder has sent %q", time.Now().UTC(), early)
		}
		w.ExpectFunctionMessages(alice, "general", "Day 1: the stand-up starts in 15 minutes.")
		if log := w.FunctionLog(""); log != "" {
			t.Errorf("the examples logged:\n%s", log)
		}
	})
}

func checkModerationExample(w *simcluster.FunctionWorld, alice *client.Client) {
	// The longest messages must fit the budget of beforeSend, or they would be refused.
	long := strings.Repeat("heck ", 800)
	for _, c := range [][2]string{
		{"Darn, see https://docs.example.com/a.", "****, see https://docs.example.com/a."},
		{"checked", "checked"},
		{long, strings.ReplaceAll(long, "heck", "****")},
		{"https://example.com@other.test/", ""},
		{"HTTP://notexample.com", ""},
		{"http://" + strings.Repeat(".", 3990) + "a", ""},
		{strings.Repeat("http://example.com ", 209) + "http://other.test", ""},
		{strings.Repeat("\x01", wire.Content), ""},
	} {
		text, want := c[0], c[1]
		ack, err := alice.Publish(w.T.Context(), client.Message{Room: "moderated", Content: text})
		if want == "" {
			if wire.Code(err) != wire.CodeRejected {
				w.T.Errorf("%.40q: got %v, want a rejection", text, err)
			}
			continue
		}
		ok(w.T, err)
		page, err := alice.History(w.T.Context(), "moderated", ack.Seq-1, 1)
		if err != nil || len(page.Events) != 1 || page.Events[0].Content != want {
			w.T.Errorf("%.40q became %.200v, %v", text, fmt.Sprint(page.Events), err)
		}
	}
}

func checkPollExample(w *simcluster.FunctionWorld, alice *client.Client) {
	users := map[string]*client.Client{"alice": alice, "bob": w.User("bob", 0)}
	for _, line := range []string{
		"bob /vote 1", "alice /poll Lunch? | Pizza | Salad", "alice /vote 1", "bob /vote 1", "bob /vote 2", "bob /vote 3", "bob hello", "alice /results",
		"alice /poll Tea? | Yes | No", "bob /vote 1",
	} {
		user, text, _ := strings.Cut(line, " ")
		w.Post(users[user], client.Message{Room: "lunch", Content: text})
	}
	w.ExpectFunctionMessages(alice, "lunch", "There is no poll. Start one with /poll.", "Lunch?\n/vote 1 for Pizza\n/vote 2 for Salad",
		"Usage: /vote 1 to /vote 2", "Lunch?\nPizza: 1\nSalad: 1", "Tea?\n/vote 1 for Yes\n/vote 2 for No")
	const want = `{"question":"Tea?","options":[{"text":"Yes","votes":1},{"text":"No","votes":0}]}`
	if got := w.CallFunction(alice, "lunch", "poll", "1", nil); got != want {
		w.T.Errorf("the poll is %s, want %s", got, want)
	}
}

func checkToolExample(w *simcluster.FunctionWorld, alice *client.Client) {
	w.Web.HandleFunc("shop.example.com/orders", func(rw http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer shop-key" || r.URL.RawQuery != "order=A%2617&user=alice" {
			http.NotFound(rw, r)
			return
		}
		fmt.Fprint(rw, `{"status":"shipped"}`)
	})
	w.PutBot(admin.Bot{Name: "helper", Tools: []admin.BotTool{{Name: "tool", Type: admin.BotToolFunction}}})
	for order, want := range map[string]string{"A&17": `{"status":"shipped"}`, "B": "The user has no such order."} {
		w.Model.Enqueue(llmtest.Reply{ToolCalls: []llm.ToolCall{{ID: "c1", Name: "tool", Arguments: fmt.Sprintf(`{"order":%q}`, order)}}})
		answer := w.AskBot(alice, client.DirectRoom("alice", "helper"), "Where is my order?")
		if calls := answer.StreamInfo().BotData().Tools; len(calls) != 1 || calls[0].Result != want {
			w.T.Errorf("order %s: the calls are %+v, want the result %s", order, calls, want)
		}
	}
}
