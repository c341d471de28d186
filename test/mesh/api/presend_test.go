package api_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// An app's filters apply to all user messages, including those a server sends on a user's behalf,
// but not to the app's own messages.
func TestFiltersHearAll(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Start("fra-1")
		alice := w.Dial("alice", 0)
		w.ActAs = "*"
		server := w.Dial("server", 0)
		direct := client.DirectRoom("alice", "bob")
		first := simcluster.Say(t, alice, client.Message{Room: direct, Content: "hello"})
		w.PutHook("1", directory.Hook{Name: "links", Kind: directory.Filter, Domains: []string{"*"}, Mask: true})
		w.PutHook("2", directory.Hook{Name: "rude", Kind: directory.Filter, Words: []string{"darn"}})
		time.Sleep(time.Second)
		edit, title := &client.Detail{Target: first}, &client.Detail{Key: "title"}
		for what, x := range map[string]struct {
			by *client.Client
			m  client.Message
		}{
			"a message":                {alice, client.Message{}},
			"an action":                {alice, client.Message{Kind: client.KindAction}},
			"an edit":                  {alice, client.Message{Kind: client.KindEdit, Detail: edit}},
			"a title":                  {alice, client.Message{Kind: client.KindSet, Detail: title}},
			"a join":                   {alice, client.Message{Room: "lobby", Kind: client.KindJoin}},
			"a message by a server":    {server, client.Message{ActAs: "alice"}},
			"an edit by a server":      {server, client.Message{ActAs: "alice", Kind: client.KindEdit, Detail: edit}},
			"what the app says itself": {server, client.Message{Room: "lobby"}},
		} {
			if x.m.Content = "darn"; x.m.Room == "" {
				x.m.Room = direct
			}
			want := wire.CodeRejected
			if what == "what the app says itself" {
				want = ""
			}
			if _, err := x.by.Publish(t.Context(), x.m); wire.Code(err) != want {
				t.Errorf("%s: %v", what, err)
			}
		}
		heard := make(chan client.Live, 10)
		_, err := server.Follow(t.Context(), direct, 0, client.WithLive(func(is client.Live) { heard <- is }))
		ok(t, err)
		time.Sleep(time.Second)
		for _, text := range []string{"darn", "see https://spam.example"} {
			ok(t, alice.SayLive(direct, text))
		}
		if is := <-heard; len(is.Lines) != 1 || is.Lines[0].Content != "see https://************" {
			t.Errorf("what is said live is heard as %+v", is)
		}
		_, _ = alice.Close(), server.Close()
		w.StopAll()
	})
}

// A message queued behind one that awaits a pre-send hook stays behind it, even after the hook is
// no longer called.
func TestOrderOutlivesHook(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, b := simcluster.NewWorld(t, "fra"), simcluster.NewOwnBackend(0, 0)
		b.Asked = time.Second
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = b }
		w.Start("fra-1")
		alice := w.Dial("alice", 0)
		w.PutHook("1", directory.Hook{Name: "judge", Kind: directory.BeforeSend, URL: "https://example.com/ask", Secrets: [][]byte{b.Secret}, WithinMs: 2000})
		time.Sleep(time.Minute)
		seqs := make(chan uint64, 2)
		send := func(text string) {
			alice.Send(t.Context(), client.Message{Room: "lobby", Content: text}, func(a client.Ack, err error) {
				ok(t, err)
				seqs <- a.Seq
			})
		}
		send("first")
		time.Sleep(100 * time.Millisecond)
		_, err := w.Hook("hooks.delete", "2", "demo", "judge")
		ok(t, err)
		time.Sleep(100 * time.Millisecond)
		send("second")
		<-seqs
		<-seqs
		if events := w.Events(alice, "lobby"); len(events) != 2 || events[0].Content != "first" {
			t.Errorf("the room has %+v", events)
		}
		ok(t, alice.Close())
		w.StopAll()
	})
}

// A replay redelivers all of an app's rooms to a webhook from the position the operator gives,
// however many inboxes there are. Deliveries are counted and include deletions.
func TestReplay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, heard := simcluster.NewWorld(t, "fra"), &simcluster.Pushes{}
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = heard }
		w.Start("fra-1")
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		w.PutHook("1", directory.Hook{Name: "crm", Kind: directory.Webhook, URL: "https://example.com/crm", Secrets: [][]byte{[]byte("0123456789abcdef0123456789abcdef")}, Since: 1})
		const users = 600 // each has an inbox
		for i := range users {
			simcluster.Say(t, alice, client.Message{Room: client.DirectRoom("alice", fmt.Sprint("user", i)), Content: "hello"})
		}
		var last time.Time
		simcluster.Say(t, bob, client.Message{Room: "apple", Content: "apple 1"})
		for _, m := range []string{"lobby 1", "lobby 2", "lobby 3"} {
			last = time.Now()
			simcluster.Say(t, alice, client.Message{Room: "lobby", Content: m})
			time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)
		replay := func(from string, where ...string) {
			t.Helper()
			heard.Took()
			for {
				answer, err := w.Hook("hooks.replay", append([]string{"demo", "crm", from}, where...)...)
				ok(t, err)
				var is starling.ReplayInfo
				ok(t, json.Unmarshal([]byte(answer), &is))
				if is.Last == "" {
					break
				}
				where = []string{is.Last, "after"}
			}
			time.Sleep(time.Minute)
		}
		hears := func(what string, want ...string) {
			t.Helper()
			got := slices.DeleteFunc(heard.Took(), func(s string) bool { return strings.Contains(s, ": hello,") })
			for i, s := range got {
				got[i] = strings.TrimPrefix(strings.TrimSuffix(s, ", to , 0"), "/crm im.starling.")
			}
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Errorf("%s it hears %q, not %q", what, got, want)
			}
		}
		replay("seq=1")
		hears("of all rooms", "message in apple: apple 1", "message in lobby: lobby 1", "message in lobby: lobby 2", "message in lobby: lobby 3")
		replay("seq=2", "lobby")
		hears("from a seq on", "message in lobby: lobby 2", "message in lobby: lobby 3")
		replay(fmt.Sprint("ms=", last.UnixMilli()))
		hears("from a time on", "message in lobby: lobby 3")
		if u := w.UsageOf("fra-1", "demo"); u.HookCalls != 2*(users+4)+2+1 {
			t.Errorf("%d calls are counted", u.HookCalls)
		}
		_, err := erase.User(t.Context(), simcluster.Operating{World: w}, "demo", "bob")
		ok(t, err)
		time.Sleep(time.Second)
		if got := heard.Took(); !slices.ContainsFunc(got, func(s string) bool { return strings.Contains(s, "recall in apple") }) {
			t.Errorf("once bob is erased it hears %q", got)
		}
		_, _ = alice.Close(), bob.Close()
		w.StopAll()
	})
}

// Hook secrets are never disclosed. A secret rotates without a gap, and updating a hook does not
// require its secrets. Deleting a filter does not delete other kinds of hook.
func TestSecretsOfHooks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = &simcluster.Pushes{} } // so that the hook's host is not looked up
		w.Start("fra-1")
		ok(t, w.Dial("alice", 0).Close()) // the app exists after this
		first, second := strings.Repeat("1", 32), strings.Repeat("2", 32)
		hook := directory.Hook{Name: "crm", Kind: directory.Webhook, URL: "https://example.com/", Secrets: [][]byte{[]byte(first)}}
		was, bare := "", `{"name":"crm","kind":"webhook","url":"https://example.com/"}`
		text, err := json.Marshal(hook)
		ok(t, err)
		code := func(secret string) string { return base64.StdEncoding.EncodeToString([]byte(secret)) }
		for i, x := range []struct {
			args    []string
			secrets string
		}{
			{[]string{"hooks.put", "demo", string(text)}, first}, {[]string{"hooks.secret", "demo", "crm", code(second)}, second + first},
			{[]string{"hooks.put", "demo", bare}, second + first}, {[]string{"hooks.secret", "demo", "crm"}, second},
		} {
			answer, err := w.Hook(x.args[0], append([]string{fmt.Sprint(i)}, x.args[1:]...)...)
			ok(t, err)
			if was == "" {
				was = answer
			}
			if answer != was || strings.Contains(answer, code(first)) || strings.Contains(answer, code(second)) {
				t.Errorf("%s answers %s, and before %s", x.args[0], answer, was)
			}
			app, err := w.Hook("apps.copy")
			ok(t, err)
			var apps []directory.App
			ok(t, json.Unmarshal([]byte(app), &apps))
			got := ""
			for _, a := range apps {
				for _, h := range a.Hooks {
					for _, s := range h.Secrets {
						got += string(s)
					}
				}
			}
			if got != x.secrets {
				t.Errorf("after %s the secrets are %s, not %s", x.args[0], got, x.secrets)
			}
			time.Sleep(time.Second)
		}
		if _, err := w.Hook("hooks.delete", "a", "demo", "crm", "filter"); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("a webhook is deleted as a filter: %v", err)
		}
		if answer, err := w.Hook("hooks.delete", "b", "demo", "crm"); err != nil || answer != "[]" {
			t.Errorf("it is deleted: %s, %v", answer, err)
		}
		w.StopAll()
	})
}

// tooLargeEndpoint refuses every request with status 413.
type tooLargeEndpoint struct{ calls atomic.Int32 }

func (e *tooLargeEndpoint) RoundTrip(*http.Request) (*http.Response, error) {
	e.calls.Add(1)
	response := httptest.NewRecorder()
	response.WriteHeader(http.StatusRequestEntityTooLarge)
	return response.Result(), nil
}

func TestReplaySkipsTheLastEvent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, endpoint := simcluster.NewWorld(t, "fra"), &tooLargeEndpoint{}
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = endpoint }
		w.Start("fra-1")
		defer w.StopAll()
		alice := w.Dial("alice", 0)
		defer alice.Close()
		w.PutHook("1", directory.Hook{Name: "crm", Kind: directory.Webhook, URL: "https://example.com/crm", Secrets: [][]byte{[]byte("0123456789abcdef0123456789abcdef")}, Since: 1})
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "large"})
		time.Sleep(2 * time.Second)
		for i, from := range []string{fmt.Sprint("ms=", time.Now().UnixMilli()), "seq=2"} {
			_, err := w.Hook("hooks.replay", "demo", "crm", from, "lobby")
			ok(t, err)
			endpoint.calls.Store(0)
			time.Sleep(time.Minute << (3 * i))
			if calls := endpoint.calls.Load(); (calls == 0) != (from == "seq=2") {
				t.Errorf("%d more calls after a replay from %s", calls, from)
			}
		}
	})
}
