package mesh_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
)

// pushes records the notifications that a push sender received, and from which webhook.
type pushes struct {
	mu  sync.Mutex
	all []string
}

func (p *pushes) RoundTrip(r *http.Request) (*http.Response, error) {
	var e struct {
		Type string
		Data struct {
			Room, User, Content, To string
			Badge                   int
		}
	}
	body, err := io.ReadAll(r.Body)
	if err == nil {
		err = json.Unmarshal(body, &e)
	}
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all = append(p.all, fmt.Sprintf("%s %s in %s: %s, to %s, %d", r.URL.Path, e.Type, e.Data.Room, e.Data.Content, e.Data.To, e.Data.Badge))
	return httptest.NewRecorder().Result(), nil
}

// took returns the notifications since the last call.
func (p *pushes) took() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.all
	p.all = nil
	return all
}

// alert subscribes the demo app to all events and to offline notifications.
func (w *world) alert() {
	for _, h := range []directory.Hook{{Name: "push", Events: []string{"offline"}}, {Name: "all"}} {
		h.Kind, h.URL, h.Secrets, h.Since = directory.Webhook, "https://example.com/"+h.Name, [][]byte{[]byte("0123456789abcdef0123456789abcdef")}, time.Now().UnixMilli()
		w.putHook(h.Name, h)
	}
}

// Users without a session get rate-limited notifications covering everything unread. Online users
// and quiet messages cause none, and imported messages are never announced.
func TestOffline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, heard := newWorld(t, "fra", "fra", "fra", "sin"), &pushes{}
		w.before = func(n *nodeSetup) { n.Env.Transport = heard }
		for _, p := range w.peers {
			w.start(p.ID)
		}
		time.Sleep(5 * time.Second)
		w.alert()
		time.Sleep(time.Second)
		alice, carol := w.dial("alice", 0), w.dial("carol", 3)
		toBob, toCarol := client.DirectRoom("alice", "bob"), client.DirectRoom("alice", "carol")
		hears := func(what string, want ...string) {
			t.Helper()
			time.Sleep(10 * time.Second)
			got := slices.DeleteFunc(heard.took(), func(s string) bool { return s[:5] != "/push" })
			if !slices.Equal(got, want) {
				t.Errorf("%s: it hears %q, not %q", what, got, want)
			}
		}
		push := func(room, text string, badge int) string {
			return fmt.Sprintf("/push im.starling.offline in %s: %s, to bob, %d", room, text, badge)
		}
		say(t, alice, client.Message{Room: toBob, Content: "hello"})
		say(t, alice, client.Message{Room: toCarol, Content: "hello"})
		hears("a message", push(toBob, "hello", 1))
		for i := range 5 {
			say(t, alice, client.Message{Room: toBob, Content: fmt.Sprint(i)})
			time.Sleep(100 * time.Millisecond)
		}
		hears("several", push(toBob, "0", 2), push(toBob, "4", 6))
		say(t, alice, client.Message{Room: toBob, Content: "psst", Detail: &client.Detail{Silent: true}})
		hears("a silent one")

		server := w.backend(w.key, server, 0)
		at := timestamppb.New(time.Now().Add(-time.Minute))
		_, err := server.CreateRoom(t.Context(), &apiv1.CreateRoomRequest{Room: "~fra/old", Access: apiv1.Access_ACCESS_GROUP, ActAs: "alice", Time: at})
		ok(t, err)
		_, err = server.ImportMessages(t.Context(), &apiv1.ImportMessagesRequest{Room: "~fra/old", Messages: []*apiv1.Message{
			{User: "bob", Kind: apiv1.Kind_KIND_JOIN, Time: at, ClientMsgId: "1"},
			{User: "alice", Content: "@bob", Mentions: &apiv1.Mentions{Users: []string{"bob"}}, Time: at, ClientMsgId: "2"},
		}})
		ok(t, err)
		time.Sleep(10 * time.Second)
		if all := heard.took(); len(all) > 0 {
			t.Errorf("of what is imported it hears %q", all)
		}
		say(t, alice, client.Message{Room: "~fra/old", Content: "now"})
		hears("a message after it", push("~fra/old", "now", 8))

		bob := w.dial("bob", 3)
		say(t, alice, client.Message{Room: toBob, Content: "are you there?"})
		hears("while bob is there")
		say(t, bob, client.Marking("bob", client.MarkMuted, client.Conversation{Room: toBob, MutedUntil: time.Now().Add(time.Hour)}))
		ok(t, bob.Close())
		time.Sleep(time.Second)
		say(t, alice, client.Message{Room: toBob, Content: "hello?"})
		hears("of a muted conversation")
		say(t, alice, client.Message{Room: "~fra/old", Content: "or here?"})
		hears("of another one", push("~fra/old", "or here?", 2))
		server.http.CloseIdleConnections()
		for _, c := range []*client.Client{alice, carol} {
			_ = c.Close()
		}
		w.stopAll()
	})
}
