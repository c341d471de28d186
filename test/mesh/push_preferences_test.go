package mesh_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// offlinePreviews records the previews of bob's offline events, and passes pushes on to the providers.
type offlinePreviews struct {
	pushes
	providers *pushtest.Providers
}

func (o *offlinePreviews) attach(w *pushWorld) {
	o.providers, w.before = w.providers, func(n *nodeSetup) { n.Env.Transport = o }
}

func (o *offlinePreviews) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host != "example.com" {
		return o.providers.RoundTrip(r)
	}
	var e struct{ Data struct{ To, Preview string } }
	err := json.NewDecoder(r.Body).Decode(&e)
	o.mu.Lock()
	defer o.mu.Unlock()
	if e.Data.To == "bob" {
		o.all = append(o.all, e.Data.Preview)
	}
	return httptest.NewRecorder().Result(), err
}

func (o *offlinePreviews) expect(t *testing.T, want ...string) {
	t.Helper()
	if got := o.took(); !slices.Equal(got, want) {
		t.Errorf("the offline webhook received %q, want %q", got, want)
	}
}

func (w *pushWorld) prefer(user string, change admin.PushPreferences) {
	w.t.Helper()
	_, err := pushCall(w, pushBackend, admin.SetPushPreferences, admin.SetPushPreferencesArgs{User: user, Change: change})
	ok(w.t, err)
}

func (w *pushWorld) setNotify(user, room, level string) {
	w.t.Helper()
	w.as(user, client.Marking(user, client.MarkNotify, client.Conversation{Room: room, Notify: level}))
}

// inviteBob makes a user create a private group and invite bob.
func (w *pushWorld) inviteBob(owner, room string) {
	w.t.Helper()
	_, err := w.connect(owner).Create(w.t.Context(), room, client.AccessGroup)
	ok(w.t, err)
	w.as(owner, client.Message{Room: room, Kind: client.KindSet, Content: "Club", Detail: &client.Detail{Key: "title"}})
	w.as(owner, client.Message{Room: room, Kind: client.KindInvite, Detail: &client.Detail{Subject: "bob"}})
}

// The app is encrypted, because replicas must apply the levels without its keys.
func TestNotificationLevels(t *testing.T) {
	var webhook offlinePreviews
	inPushWorld(t, onePushNode, func(w *pushWorld) {
		webhook.attach(w)
		w.contentKeys = map[string]string{"iad-1": w.path("iad-1.keys")}
		w.give(seal.NewKey("demo", time.Now()))
	}, func(t *testing.T, w *pushWorld) {
		w.configure(admin.PushChange{Privacy: admin.PushPrivacyText})
		w.alert()
		phone := w.device("bob", push.FCM)
		write := func(text string, mentions ...string) {
			w.as("alice", client.Message{Room: "team", Content: text, Detail: &client.Detail{Mentions: mentions}})
		}
		w.prefer("bob", admin.PushPreferences{Level: client.NotifyMentions})
		w.inviteBob("alice", "team")
		w.expect("an invitation", pushSettles, phone, "alice · Club: Invited you to join (0)")
		w.as("bob", client.Message{Room: "team", Kind: client.KindJoin})
		w.expect("it is accepted", pushSettles, phone, "clear (0)")

		write("chatter")
		time.Sleep(time.Second)
		w.tell("carol", "bob", "direct")
		w.expect("mentions by default", pushSettles, phone, "carol: direct (2)")
		write("more")
		time.Sleep(100 * time.Millisecond)
		write("@bob", "bob")
		for range 10 {
			write("more")
		}
		w.expect("a mention among other messages", pushSettles, phone, "alice · Club: @bob (14)")
		write("more")
		w.expect("it is not repeated", pushSettles, phone)
		webhook.expect(t, "Invited you to join", "direct", "")

		w.prefer("bob", admin.PushPreferences{Level: client.NotifyNone})
		w.setNotify("bob", "team", client.NotifyAll)
		w.tell("carol", "bob", "unwanted")
		time.Sleep(time.Second)
		write("wanted")
		w.expect("one exception", pushSettles, phone, "alice · Club: wanted (17)")
		w.setNotify("bob", "team", "")
		write("@bob", "bob")
		w.expect("back to the default", pushSettles, phone)
		w.setNotify("bob", "team", client.NotifyAll)
		w.mute("bob", "team")
		write("@bob", "bob")
		w.expect("a mute overrides the level", pushSettles, phone, "badge (2)")
		webhook.expect(t, "wanted")

		w.prefer("bob", admin.PushPreferences{Level: client.NotifyAll})
		w.connect("bob")
		w.tell("dave", "bob", "waits")
		time.Sleep(pushSettles)
		w.setNotify("bob", client.DirectRoom("bob", "dave"), client.NotifyMentions)
		w.expect("the level changes during the wait", 30*time.Second, phone)
	})
}

func TestNotificationLevelsMoveWithTheInbox(t *testing.T) {
	inPushWorld(t, []string{"iad", "fra", "sin"}, nil, func(t *testing.T, w *pushWorld) {
		phone := w.device("bob", push.APNs)
		w.prefer("bob", admin.PushPreferences{Level: client.NotifyNone})
		w.setNotify("bob", client.DirectRoom("alice", "bob"), client.NotifyAll)
		w.moveInboxAway("bob")
		w.tell("carol", "bob", "unwanted")
		w.expect("the default", pushSettles, phone)
		w.tell("alice", "bob", "wanted")
		w.expect("the exception", pushSettles, phone, "alice: wanted (2)")
	})
}

func TestQuietHours(t *testing.T) {
	var webhook offlinePreviews
	inPushWorld(t, onePushNode, webhook.attach, func(t *testing.T, w *pushWorld) {
		w.alert()
		phone := w.device("bob", push.APNs)
		w.tell("alice", "bob", "before")
		w.expect("before", pushSettles, phone, "alice: before (1)")
		now := time.Now().In(time.FixedZone("", 9*3600))
		end := now.Add(80 * time.Second).Truncate(time.Minute)
		w.prefer("bob", admin.PushPreferences{QuietHours: &admin.QuietHours{Start: now.Format("15:04"), End: end.Format("15:04"), TimeZone: "Asia/Tokyo"}})
		w.tell("carol", "bob", "during")
		w.expect("during", pushSettles, phone)
		w.read("bob", client.DirectRoom("alice", "bob"))
		w.expect("reading still clears, and nothing follows at the end", time.Until(end)+pushSettles, phone, "clear (1)")
		long := strings.Repeat("🇩🇪", 100)
		w.tell("carol", "bob", long)
		w.expect("afterwards", pushSettles, phone, fmt.Sprintf("carol: %s (2)", long))
		webhook.expect(t, "before", strings.Repeat("🇩🇪", 24)+"…")

		_, err := pushCall(w, relay.Peer{App: "demo", User: "alice"}, admin.GetPushPreferences, admin.GetPushPreferencesArgs{User: "bob"})
		w.expectCode("another user's preferences", err, wire.CodeForbidden)
	})
}

func TestNotificationPreferencesNeedLevel3(t *testing.T) {
	inPushWorld(t, onePushNode, func(w *pushWorld) { w.maxFeatureLevel = 2 }, func(t *testing.T, w *pushWorld) {
		phone := w.device("bob", push.FCM)
		change := admin.SetPushPreferencesArgs{User: "bob", Change: admin.PushPreferences{Level: client.NotifyNone}}
		if _, err := w.first().Asked(t.Context(), pushBackend, admin.SetPushPreferences.Query(change)); err == nil || !strings.Contains(err.Error(), "feature level 3") {
			t.Errorf("setting a level: got %v", err)
		}
		mark := client.Marking("bob", client.MarkNotify, client.Conversation{Room: "team", Notify: client.NotifyNone})
		mark.ActAs, mark.Level = "bob", client.LevelAccepted
		ctx, cancel := context.WithTimeout(t.Context(), pushSettles)
		defer cancel()
		if _, err := w.server.Publish(ctx, mark); err == nil || ctx.Err() != nil {
			t.Errorf("a conversation's level was stored or retried: %v", err)
		}
		w.inviteBob("alice", "team")
		w.tell("alice", "bob", "hello")
		w.expect("only the message", pushSettles, phone, "alice: hello (1)")
	})
}

func TestPushAfterAPNsErrors(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		phone, bad := w.device("bob", push.APNs), w.register("bob", "bad", w.providers.NewDevice(push.APNs))
		w.providers.Fail(phone, pushtest.Failure{Status: http.StatusServiceUnavailable, Reason: "Shutdown", Times: 1})
		w.providers.Fail(bad, pushtest.Failure{Status: http.StatusBadRequest, Reason: "BadDeviceToken"})
		w.tell("alice", "bob", "fails")
		w.expect("a server error", pushSettles, phone)
		w.tell("carol", "bob", "next")
		w.expect("another conversation", 20*time.Second, phone, "carol: next (2)")
		w.expect("Apple's wait", 14*time.Minute, phone)
		w.expect("the repeat", time.Minute, phone, "alice: fails (2)")
		if n := w.providers.Requests(bad); n != 1 {
			t.Errorf("the bad token got %d requests, want 1", n)
		}
		w.providers.Fail(bad, pushtest.Failure{})
		bad.Environment = push.Sandbox
		w.register("bob", "bad", bad)
		w.tell("carol", "bob", "again")
		w.expect("a corrected registration", pushSettles, bad, "carol: again (3)")
	})
}

func TestQuietHoursKeepNoDeletedText(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		phone := w.device("bob", push.APNs)
		seq := w.tell("alice", "bob", "secret")
		w.expect("before", pushSettles, phone, "alice: secret (1)")
		now := time.Now().UTC()
		w.prefer("bob", admin.PushPreferences{QuietHours: &admin.QuietHours{Start: now.Format("15:04"), End: now.Add(time.Hour).Format("15:04"), TimeZone: "UTC"}})
		w.tell("alice", "bob", "sorry")
		w.expect("during", pushSettles, phone)
		w.as("alice", recalling(client.DirectRoom("alice", "bob"), seq))
		w.expect("the shown message is deleted", pushSettles, phone, "quiet alice: sorry (1)")
	})
}
