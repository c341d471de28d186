package mesh_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/chatai"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/profile"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/retention/erase"
)

const (
	reneID = "ffc1e52a-90b4-4f0e-8d3c-5b6a7e8f9a01"
	mingID = "ada41c07-52aa-4f0e-8d3c-5b6a7e8f9a02"
	anonID = "0b7d19e4-52aa-4f0e-8d3c-5b6a7e8f9a03"
)

func (w *pushWorld) rename(user, name string) {
	w.t.Helper()
	_, err := pushCall(w, pushBackend, admin.SetProfile, admin.SetProfileArgs{User: user, Update: admin.ProfileUpdate{Name: &name}})
	ok(w.t, err)
}

// withMention returns a message in which "@" stands for a mention of a user.
func withMention(room, text, user string) client.Message {
	return client.Message{Room: room, Content: strings.ReplaceAll(text, "@", "@"+user), Detail: &client.Detail{Mentions: []string{user}}}
}

func TestNamesInPushTexts(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		w.rename(reneID, "René Falk")
		w.rename(mingID, "王小明")
		devices := []push.Device{w.device(reneID, push.APNs), w.device(reneID, push.FCM), w.device(reneID, push.WebPush)}
		expect := func(from, text, mentioned, want string) {
			t.Helper()
			w.as(from, withMention(client.DirectRoom(from, reneID), text, mentioned))
			for _, d := range devices {
				w.expect(text, pushSettles, d, want)
			}
		}
		expect(mingID, "@, please sign", reneID, "王小明: @René Falk, please sign (1)")
		w.rename(reneID, "René Berg")
		expect(mingID, "请@看", reneID, "王小明: 请@René Berg看 (2)")
		expect(anonID, "I am @", anonID, "#9a03: I am @#9a03 (3)")
	})
}

func TestNamesInSearches(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		w.rename(reneID, "René Falk")
		w.rename(mingID, "王小明")
		w.rename("bob", "Robert")
		w.rename(anonID, "bob")
		asks, answers := withMention("yard", "@ please sign", reneID), withMention("shed", "done @", mingID)
		w.as("bob", asks)
		w.as(reneID, answers)
		w.as(anonID, client.Message{Room: "yard", Content: "an impostor"})
		reader := w.connect("reader")
		for query, want := range map[string]string{
			"falk": asks.Content, "@Rene sign": asks.Content, `"René Falk"`: asks.Content, "fal*": asks.Content, "小明": answers.Content,
			"fal": "", "sign -falk": "", "falk done": "", "from:Falk": "", "done -from:@rene": "", "from:@*": "",
			"from:@rene": answers.Content, `from:@"Rene Falk"`: answers.Content, "mentions:@Falk": asks.Content, "from:@bob": asks.Content,
		} {
			expectSearch(t, reader, query, want)
		}
		w.rename(reneID, "René Berg")
		expectSearch(t, reader, "falk", "")
		expectSearch(t, reader, "berg", asks.Content)

		w.stop("iad-1")
		w.start("iad-1")
		time.Sleep(time.Minute)
		expectSearch(t, reader, "berg", asks.Content)
		_, err := erase.User(t.Context(), operating{w.world}, "demo", reneID)
		ok(t, err)
		expectSearch(t, reader, "berg", "")
	})
}

// A member is found by name, even if the app has too many namesakes and hides its users.
func TestNamesOfMembers(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		w.setProfileSetting("user_search=backend")
		for i := range profile.MaxNamesakes {
			w.rename(fmt.Sprint("a", i), "René")
		}
		w.rename(reneID, "René Falk")
		w.as(mingID, client.Message{Room: "team", Kind: client.KindCreate, Access: client.AccessGroup})
		w.as(mingID, client.Message{Room: "team", Kind: client.KindInvite, Detail: &client.Detail{Subject: reneID}})
		w.as(reneID, client.Message{Room: "team", Kind: client.KindJoin})
		w.as(reneID, client.Message{Room: "team", Content: "hello"})
		member := w.connect(mingID)
		expect := func(name string, want int) {
			t.Helper()
			shown, err := admin.ShowRoom.Call(t.Context(), member, admin.ShowRoomArgs{Room: "team", Name: name})
			if err != nil || len(shown.People) != want || want > 0 && shown.People[0].User != reneID {
				t.Errorf("%q finds %+v, %v", name, shown.People, err)
			}
		}
		for name, want := range map[string]int{"rene": 1, "FA re": 1, "ffc1": 1, "ada": 0, "alk": 0} {
			expect(name, want)
		}
		expectSearch(t, member, "from:@rene in:team", "hello")
		page, err := admin.SearchMessages.Call(t.Context(), member, admin.SearchMessagesArgs{Query: "from:@rene"})
		if err != nil || len(page.Warnings) != 1 || !strings.Contains(page.Warnings[0].Message, "full name") {
			t.Errorf("a common name has the warnings %+v, %v", page.Warnings, err)
		}
		for text, want := range map[string]int{"rene": 1, "falk": 0} {
			if page, err := admin.SearchMessages.Call(t.Context(), member, admin.SearchMessagesArgs{Query: text}); err != nil || len(page.Warnings) != want {
				t.Errorf("the word %q has the warnings %+v, %v; want %d", text, page.Warnings, err, want)
			}
		}
		_, err = admin.ShowRoom.Call(t.Context(), w.connect("stranger"), admin.ShowRoomArgs{Room: "team", Name: "rene"})
		w.expectCode("a stranger", err, "not_found")
		w.as(reneID, client.Message{Room: "team", Kind: client.KindLeave})
		expect("rene", 0)
	})
}

func TestNamesInPrompts(t *testing.T) {
	withBot(t, admin.Bot{}, func(t *testing.T, w *botWorld, _ *client.Client, _ string) {
		rene, namesake := w.user(reneID, 0), w.user(anonID, 0)
		setDisplayName(t, rene, "René Falk")
		setDisplayName(t, namesake, "René Falk")
		w.post(rene, withMention("yard", "@ has the key", anonID))
		question := withMention("yard", "where is @?", reneID)
		question.Content = "@helper " + question.Content
		w.awaitReply(namesake, "yard", w.post(namesake, question), hasEnded)
		w.expectPrompt("user: René Falk: @René Falk (2) has the key\n\nRené Falk (2): where is @René Falk?")
	})
}

func TestNamesInPromptsOfChatAI(t *testing.T) {
	atOneNode(t, func(t *testing.T, w *world, alice, _ *client.Client) {
		w.awaitProfiles()
		setDisplayName(t, alice, "Alice Müller")
		defer w.runChatAI("bot", func(_ context.Context, t *chatai.Trigger) error {
			_, err := t.WriteString(t.Messages[0].Content)
			return err
		}, "lobby")()
		say(t, alice, client.Message{Room: "lobby", Content: "I am @alice", Detail: &client.Detail{Mentions: []string{"bot", "alice"}}})
		wantAnswers(t, alice, "lobby", 5*time.Second, "bot done: Alice Müller: I am @Alice Müller")
	})
}

// offlineBodies receives the requests of the offline webhook.
type offlineBodies chan string

func (c offlineBodies) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(r.Body)
	if r.URL.Path == "/push" {
		c <- string(body)
	}
	return httptest.NewRecorder().Result(), err
}

func TestNamesInPreviews(t *testing.T) {
	var bodies offlineBodies
	inPushWorld(t, onePushNode, func(w *pushWorld) {
		bodies = make(offlineBodies, 8)
		w.before = func(n *nodeSetup) { n.Env.Transport = bodies }
	}, func(t *testing.T, w *pushWorld) {
		w.alert()
		w.rename(reneID, "René Falk")
		w.as(mingID, withMention(client.DirectRoom(mingID, reneID), "hi @", reneID))
		time.Sleep(2 * pushSettles)
		if len(bodies) != 1 || !strings.Contains(<-bodies, `"preview":"hi @René Falk"`) {
			t.Error("the offline webhook got no preview with the name")
		}
		list, err := w.backend(w.key, server, 0).ListConversations(t.Context(), &apiv1.ListConversationsRequest{User: reneID})
		if err != nil || len(list.Conversations) != 1 || list.Conversations[0].Preview != "hi @René Falk" {
			t.Errorf("the list is %v, %v", list, err)
		}
	})
}
