package access_test

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func TestDailyUserLimits(t *testing.T) {
	simcluster.InProduction(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		for _, setting := range []string{"user_invitations=1", "user_searches=1", "files=400000", "tokens=4000", "function_calls=4"} {
			w.SetProfileSetting(setting)
		}
		w.PutBot(admin.Bot{Name: "clerk"})
		w.DeploySpec("demo", "count", admin.FunctionSpec{Filename: "count.js", Rooms: []string{"game"}, Source: []byte("export function onMessage() {}\nexport function onCall() {}")})
		ctx, alice, aliceElsewhere, bob, backend := t.Context(), w.User("alice", 0), w.User("alice", 1), w.User("bob", 1), w.BackendClient()
		_, err := alice.Create(ctx, "team", client.AccessMembers)
		ok(t, err)
		w.Post(bob, client.Message{Room: "team", Kind: client.KindJoin})
		if _, err := alice.Publish(ctx, simcluster.Invitation("team", "bob")); err == nil { // a failure does not count
			t.Error("a member was invited")
		}
		invitee := "x"
		uses := map[string]func(*client.Client) (any, error){
			"user_invitations": func(c *client.Client) (any, error) {
				invitee += "x"
				return c.Publish(ctx, simcluster.Invitation("team", invitee))
			},
			"user_searches": func(c *client.Client) (any, error) { return c.SearchPage(ctx, client.Search{Query: "word"}) },
			"user_upload_bytes": func(c *client.Client) (any, error) {
				return c.Upload(ctx, "team", "f", "", strings.NewReader(strings.Repeat(rand.Text(), 2500)), nil)
			},
			"user_function_seconds": func(c *client.Client) (any, error) {
				return c.Publish(ctx, client.Message{Room: "game", Content: "move"})
			},
		}
		for quota, use := range uses {
			for i, c := range []*client.Client{alice, aliceElsewhere, bob, backend, backend} {
				if _, err := use(c); c == aliceElsewhere && (wire.Code(err) != wire.CodeTooMany || !strings.Contains(err.Error(), "a user is limited")) || c != aliceElsewhere && err != nil {
					t.Errorf("%s, use %d: %v", quota, i, err)
				}
				time.Sleep(2 * time.Second)
			}
		}
		if ack, err := alice.Publish(ctx, simcluster.Invitation("team", "xx")); err != nil || !ack.Duplicate {
			t.Errorf("a retry over the limit: %+v, %v", ack, err)
		}
		if _, err := admin.CallFunction.Call(ctx, alice, admin.CallFunctionArgs{Room: "game", Name: "count", ID: "1"}); wire.Code(err) != wire.CodeTooMany {
			t.Errorf("a call over the limit: %v", err)
		}

		for _, c := range []*client.Client{alice, aliceElsewhere, bob, backend, backend} {
			room, state, text := "~fra/help", client.StreamDone, "Yes."
			if c == aliceElsewhere {
				room, state, text = "~iad/help", client.StreamFailed, "I could not answer: a user is limited to 1000 model tokens per day, which resets at 00:00 UTC."
			}
			w.Model.Enqueue(llmtest.Reply{Text: "Yes.", InputTokens: 1000})
			seq := w.Post(c, client.Message{Room: room, Content: "Open?", Detail: &client.Detail{Mentions: []string{"clerk"}}})
			w.ExpectAnswer(w.AwaitReply(c, room, seq, simcluster.HasEnded), state, text)
			time.Sleep(time.Second)
		}
	})
}

func TestGuestsShareTheStreamsOfTheirAddress(t *testing.T) {
	simcluster.InProduction(t, []string{"fra"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		w.SetProfileSetting("guests=yes")
		w.SetProfileSetting("user_streams=1")
		alice := w.User("alice", 0)
		w.Post(alice, client.Message{Room: "hall", Content: "welcome"})
		open := func(a *simcluster.Asker, as, wantCode string) uint64 {
			t.Helper()
			seq := a.Ask(&wire.Frame{Body: &wire.Frame_Publish{Publish: &wire.Publish{
				Room: "hall", ActAs: as, Kind: wire.Kind_KIND_MESSAGE, ClientMsgId: rand.Text(), Detail: &wire.Detail{Stream: &wire.StreamInfo{State: wire.StreamState_STREAM_STATE_OPEN}},
			}}}).GetAck().GetSeq()
			if f := a.Ask(&wire.Frame{Body: &wire.Frame_Append{Append: &wire.Append{Room: "hall", ActAs: as, Seq: seq, Text: "."}}}); f.GetError().GetCode() != wantCode {
				t.Errorf("%s appends to message %d: %v, want %q", a.Welcome.User, seq, f, wantCode)
			}
			return seq
		}
		first := w.Asker(&wire.Hello{App: "demo"})
		w.Next += 79 // RawTo then uses the same address with another port
		second, backend := w.Asker(&wire.Hello{App: "demo"}), w.Asker(&wire.Hello{Token: w.NamedToken(simcluster.Server)})
		open(first, "", "")
		open(second, "", wire.CodeOverloaded)
		excess := open(second, "", wire.CodeOverloaded)
		open(w.Asker(&wire.Hello{App: "demo"}), "", "")
		open(w.RawAs("bob"), "", "")
		open(backend, "assistant", "")
		open(backend, "assistant", "")
		time.Sleep(wire.StreamIdleTimeout + 15*time.Second)
		if e, err := alice.Message(t.Context(), "hall", excess); err != nil || e.Streaming() {
			t.Errorf("a message beyond the limit stays open: %v", err)
		}
	})
}
