package messaging_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// withRichMessages runs a test with two users on one node at feature level 2.
func withRichMessages(t *testing.T, transport http.RoundTripper, test func(t *testing.T, w *simcluster.World, alice, bob *client.Client)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "iad")
		w.Survive, w.Sync = geo.SurviveNone, true
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = transport }
		w.StartAll()
		defer w.StopAll()
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		defer simcluster.CloseAll(alice, bob)
		test(t, w, alice, bob)
	})
}

func editing(room string, seq uint64, text string) client.Message {
	return client.Message{Room: room, Kind: client.KindEdit, Content: text, Detail: &client.Detail{Target: seq}}
}

func TestForwardCopiesTheCurrentMessage(t *testing.T) {
	withRichMessages(t, nil, func(t *testing.T, _ *simcluster.World, alice, bob *client.Client) {
		original := simcluster.SentAs(t, alice, client.Message{Room: "lobby", Type: "markdown", Content: "helo", Detail: &client.Detail{
			Mentions: []string{"carol"}, Metadata: json.RawMessage(`{"own":1}`),
		}})
		simcluster.Say(t, alice, editing("lobby", original.Seq, "hello"))
		m := client.Forwarding("lobby", original.Seq, "team")
		m.ID = "once"
		first := simcluster.SentAs(t, bob, m)
		want := &client.Detail{Forward: &client.Forward{Room: "lobby", Seq: original.Seq, User: "alice", Time: original.Time}}
		if first.User != "bob" || first.Type != "markdown" || first.Content != "hello" || !reflect.DeepEqual(first.Detail, want) {
			t.Errorf("the copy is %+v with %+v", first, first.Detail)
		}
		if second := simcluster.SentAs(t, alice, client.Forwarding("team", first.Seq, "other")); !reflect.DeepEqual(second.Detail, want) {
			t.Errorf("a forwarded forward comes from %+v", second.Detail.Forward)
		}
		simcluster.ExpectCode(t, bob, "editing a copy", editing("team", first.Seq, "goodbye"), wire.CodeForbidden)
		for _, change := range []client.Message{editing("lobby", original.Seq, "changed"), simcluster.Recalling("lobby", original.Seq)} {
			simcluster.Say(t, alice, change)
			if ack, err := bob.Publish(t.Context(), m); err != nil || !ack.Duplicate || ack.Seq != first.Seq {
				t.Errorf("a retry after the source's %v: %+v, %v", change.Kind, ack, err)
			}
		}

		dm := client.DirectRoom("alice", "bob")
		root := simcluster.Say(t, alice, client.Message{Room: dm, Content: "root"})
		reply := simcluster.Say(t, alice, client.Message{Room: dm, Content: "reply", Detail: &client.Detail{Thread: root, TTL: time.Minute}})
		time.Sleep(20*time.Second + 500*time.Millisecond)
		e := simcluster.SentAs(t, bob, client.Forwarding(dm, reply, "team"))
		if d := e.Detail; e.Content != "reply" || d.Thread != 0 || d.Forward.Room != "" || d.Forward.Seq != 0 || d.Forward.User != "alice" || d.TTL != 39*time.Second {
			t.Errorf("the copy of a private reply with a TTL has %q, %+v, %+v", e.Content, d, d.Forward)
		}
		time.Sleep(time.Minute)
		simcluster.ExpectCode(t, bob, "an expired source", client.Forwarding(dm, reply, "team"), wire.CodeNotFound)
	})
}

func TestForwardNeedsAReadableMessage(t *testing.T) {
	withRichMessages(t, nil, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
		_, err := alice.Create(t.Context(), "staff", client.AccessGroup)
		ok(t, err)
		dm := client.DirectRoom("alice", "carol")
		secret, private := simcluster.Say(t, alice, client.Message{Room: "staff", Content: "secret"}), simcluster.Say(t, alice, client.Message{Room: dm, Content: "private"})
		public, deleted := simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "public"}), simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "deleted"})
		recall := simcluster.Say(t, alice, simcluster.Recalling("lobby", deleted))
		hidden := simcluster.SentAs(t, alice, client.Message{Room: "lobby", Content: "hidden"})
		simcluster.Say(t, bob, client.Hiding("bob", hidden.Seq, hidden))
		open := simcluster.Say(t, alice, client.Message{Room: "lobby", Detail: &client.Detail{Stream: &client.StreamInfo{State: client.StreamOpen}}})
		for what, from := range map[string]client.Forward{
			"a group of others": {Room: "staff", Seq: secret}, "a direct room of others": {Room: dm, Seq: private},
			"a missing room": {Room: "nowhere", Seq: 1}, "a missing message": {Room: "lobby", Seq: 99},
			"a deleted message": {Room: "lobby", Seq: deleted}, "another kind of event": {Room: "lobby", Seq: recall},
			"a hidden message": {Room: "lobby", Seq: hidden.Seq}, "an open stream": {Room: "lobby", Seq: open},
		} {
			_, err := bob.Publish(t.Context(), client.Forwarding(from.Room, from.Seq, "team"))
			if want := fmt.Sprintf("cannot forward message %d of room %q: it does not exist", from.Seq, from.Room); wire.Code(err) != wire.CodeNotFound || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v", what, err)
			}
		}
		m := client.Forwarding("lobby", public, "team")
		m.Content = "alice never wrote this"
		simcluster.ExpectCode(t, bob, "own content", m, wire.CodeBadRequest)
		m.Detail.Forward.User = "alice"
		simcluster.ExpectCode(t, bob, "own attribution", m, wire.CodeForbidden)
		simcluster.ExpectCode(t, bob, "a scheduled forward", client.Later("bob", client.Forwarding("lobby", public, "team"), time.Now().Add(time.Hour)), wire.CodeBadRequest)
		if events := w.Events(bob, "team"); len(events) > 0 {
			t.Errorf("refused forwards left %+v", events)
		}

		w.ActAs = "*"
		backend := w.Dial("backend", 0)
		defer backend.Close()
		answer := simcluster.Say(t, backend, client.Message{Room: "lobby", Content: "an answer", Detail: &client.Detail{Subject: "alice"}})
		simcluster.ExpectCode(t, bob, "a message about another user", client.Forwarding("lobby", answer, "team"), wire.CodeForbidden)
		simcluster.ExpectCode(t, alice, "a message about the sender", client.Forwarding("lobby", answer, "team"), "")

		limited := edge.Claims{User: "bob", Rooms: map[string][]string{"team": {"read", "send"}, "news": {"read"}}}
		news := simcluster.Say(t, alice, client.Message{Room: "news", Content: "news"})
		for _, c := range []struct {
			claims      edge.Claims
			actAs, from string
			seq         uint64
			allowed     bool
		}{
			{limited, "", "lobby", public, false}, {limited, "", "news", news, true},
			{simcluster.Server, "bob", "staff", secret, false}, {simcluster.Server, "alice", "staff", secret, true}, {simcluster.Server, "", "staff", secret, true},
		} {
			b := w.Backend(w.Key, c.claims, 0)
			ack, err := b.SendMessage(t.Context(), &apiv1.SendMessageRequest{Room: "team", ActAs: c.actAs, Forward: &apiv1.Forward{Room: c.from, Seq: c.seq}})
			if err == nil != c.allowed || err != nil && !strings.Contains(err.Error(), "not_found") {
				t.Errorf("%+v: %v", c, err)
			} else if c.allowed {
				got, err := b.GetMessage(t.Context(), &apiv1.GetMessageRequest{Room: "team", Seq: ack.Seq})
				if f := got.GetForward(); err != nil || f.GetUser() != "alice" || f.Room != "" || f.Time == nil {
					t.Errorf("%+v: the copy is %v, %v", c, got, err)
				}
			}
			b.HTTP.CloseIdleConnections()
		}
	})
}

// Messages stay behind a forward whose source is far away. Residency keeps text in its regions.
func TestForwardAcrossRegions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "iad", "fra")
		w.Survive = geo.SurviveNone
		w.StartAll()
		defer w.StopAll()
		alice, bob := w.Dial("alice", 1), w.Dial("bob", 0)
		defer simcluster.CloseAll(alice, bob)
		seq := simcluster.Say(t, alice, client.Message{Room: "~fra/far", Content: "copy"})
		var sends sync.WaitGroup
		for i := range 6 {
			m := client.Message{Room: "~iad/near", Content: fmt.Sprint(i)}
			if i%3 == 1 {
				m = client.Forwarding("~fra/far", seq, m.Room)
			}
			sends.Add(1)
			bob.Send(t.Context(), m, func(client.Ack, error) { sends.Done() })
		}
		sends.Wait()
		order := ""
		for _, e := range w.Events(bob, "~iad/near") {
			order += e.Content + " "
		}
		if order != "0 copy 2 3 copy 5 " {
			t.Errorf("the order is %s", order)
		}

		w.Add("fra", "survive=none", "forbid=iad")
		ok(t, w.Put("eu/*", "fra", "survive=none", "forbid=iad"))
		time.Sleep(5 * time.Second)
		_, err := alice.Create(t.Context(), "eu/a", client.AccessMembers)
		ok(t, err)
		restricted := simcluster.Say(t, alice, client.Message{Room: "eu/a", Type: "card", Content: `{"text":"stays in fra"}`})
		simcluster.ExpectCode(t, alice, "out of a restricted room", client.Forwarding("eu/a", restricted, "~fra/far"), wire.CodeForbidden)
		simcluster.ExpectCode(t, alice, "between restricted rooms", client.Forwarding("eu/a", restricted, "eu/b"), "")
		simcluster.ExpectCode(t, alice, "into a restricted room", client.Forwarding("~fra/far", seq, "eu/b"), "")
		time.Sleep(5 * time.Second)
		if last := simcluster.LastOf(t, alice, "alice", "eu/a"); last.Seq != restricted || last.Text+last.Preview != "" {
			t.Errorf("an inbox, which can be anywhere, shows %+v", last)
		}

		// The node does not store a forward for later: it could not check the sender's rights then.
		w.Net.Cut([]string{w.Host("iad-1")}, []string{w.Host("fra-1")})
		m, acks := client.Forwarding("~fra/far", seq, "~iad/near"), make(chan client.Ack, 1)
		m.Level = client.LevelAccepted
		bob.Send(t.Context(), m, func(ack client.Ack, _ error) { acks <- ack })
		time.Sleep(10 * time.Second)
		if len(acks) > 0 {
			t.Errorf("a forward with an unreachable source ended with %+v", <-acks)
		}
	})
}

// hookRecorder records the data of hook calls by path. It rewrites the text "rewrite me".
type hookRecorder struct {
	mu    sync.Mutex
	calls []string
}

func (h *hookRecorder) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.calls = append(h.calls, r.URL.Path+" "+string(body))
	response := httptest.NewRecorder()
	if r.URL.Path == "/check" && strings.Contains(string(body), `"content":"rewrite me"`) {
		_, _ = response.WriteString(`{"action":"rewrite","content":"rewritten"}`)
	}
	return response.Result(), err
}

// count returns the number of calls that contain all parts.
func (h *hookRecorder) count(parts ...string) (n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, call := range h.calls {
		matches := true
		for _, part := range parts {
			matches = matches && strings.Contains(call, part)
		}
		if matches {
			n++
		}
	}
	return n
}

func TestFiltersAndHooksSeeRichMessages(t *testing.T) {
	hooks := new(hookRecorder)
	withRichMessages(t, hooks, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
		_, err := alice.Create(t.Context(), "team", client.AccessMembers)
		ok(t, err)
		rude, mild := simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "darn"}), simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "heck"})
		rewrite := simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "rewrite me"})
		w.PutHook("1", directory.Hook{Name: "rude", Kind: directory.Filter, Words: []string{"darn"}})
		w.PutHook("2", directory.Hook{Name: "mild", Kind: directory.Filter, Words: []string{"heck"}, Mask: true})
		w.PutHook("3", directory.Hook{Name: "check", Kind: directory.BeforeSend, URL: "https://example.com/check", WithinMs: 500, Secrets: [][]byte{[]byte(strings.Repeat("s", 32))}})
		w.Alert()
		time.Sleep(20 * time.Second)

		const marker = "cmVqZWN0ZWQgdGV4dA"
		file := func(name string) []client.File {
			return []client.File{{ID: strings.Repeat("a", 64), Name: name, Size: 1, Type: "text/plain"}}
		}
		metadata := json.RawMessage(`{"note":["d\u0061rn ` + marker + `"]}`)
		stream := simcluster.Say(t, alice, client.Message{Room: "team", Detail: &client.Detail{Stream: &client.StreamInfo{State: client.StreamOpen}}})
		for what, m := range map[string]client.Message{
			"a forward":           client.Forwarding("lobby", rude, "team"),
			"a file name":         {Room: "team", Content: "fine", Detail: &client.Detail{Attachments: file("darn " + marker + ".txt")}},
			"metadata":            {Room: "team", Content: "fine", Detail: &client.Detail{Metadata: metadata}},
			"an edit's metadata":  {Room: "lobby", Kind: client.KindEdit, Content: "fine", Detail: &client.Detail{Target: mild, Metadata: metadata}},
			"the end of a stream": {Room: "team", Kind: client.KindEdit, Detail: &client.Detail{Target: stream, Metadata: metadata, Stream: &client.StreamInfo{State: client.StreamCancelled}}},
			"member metadata":     client.Describing("team", "alice", metadata),
		} {
			simcluster.ExpectCode(t, alice, what, m, wire.CodeRejected)
		}
		simcluster.ExpectCode(t, alice, "a missing source", client.Forwarding("lobby", 99, "team"), wire.CodeNotFound)
		if where, n := w.Found(marker), hooks.count("/check"); len(where) > 0 || n != 1 {
			t.Errorf("rejected text is in %q, and the hook was called %d times, not only for the stream", where, n)
		}

		e := simcluster.SentAs(t, alice, client.Message{Room: "team", Detail: &client.Detail{Attachments: file("heck.txt"), Metadata: json.RawMessage(`{"heck":"heck"}`)}})
		if !reflect.DeepEqual(e.Detail.Attachments, file("****.txt")) || string(e.Detail.Metadata) != `{"heck":"****"}` {
			t.Errorf("masking left %+v and %s", e.Detail.Attachments, e.Detail.Metadata)
		}
		for seq, want := range map[uint64]string{mild: "****", rewrite: "rewritten"} {
			if e := simcluster.SentAs(t, bob, client.Forwarding("lobby", seq, "other")); e.Content != want {
				t.Errorf("the copy has %q, want %q", e.Content, want)
			}
		}
		simcluster.Say(t, alice, client.Describing("team", "alice", json.RawMessage(`{"nickname":"Al"}`)))
		simcluster.Say(t, alice, file("plan.txt")[0].Message(client.DirectRoom("alice", "carol")))
		time.Sleep(10 * time.Second)
		for _, parts := range [][]string{
			{"/check", `"metadata":{"heck":"****"}`, `"attachments":[{"file_id":"aaaa`},
			{"/all", `"metadata":{"heck":"****"}`, `"name":"****.txt"`},
			{"/all", `"content":"rewritten"`, fmt.Sprintf(`"forward":{"room":"lobby","seq":%d,"user":"alice","ts_ms":`, rewrite)},
			{"/check", "im.starling.before_send.describe", `nickname`},
			{"/all", "im.starling.describe", `"subject":"alice"`},
			{"/push", `"content":"{\"file_id\":`, `"preview":"📎 plan.txt"`},
		} {
			if n := hooks.count(parts...); n != 1 {
				t.Errorf("%d calls have %q, want 1", n, parts)
			}
		}
	})
}
