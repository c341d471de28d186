package push_test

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
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// offlinePreviews records the previews of bob's offline events, and passes pushes on to the providers.
type offlinePreviews struct {
	simcluster.Pushes
	providers *pushtest.Providers
}

func (o *offlinePreviews) attach(w *simcluster.PushWorld) {
	o.providers, w.Before = w.Providers, func(n *simcluster.NodeSetup) { n.Env.Transport = o }
}

func (o *offlinePreviews) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host != "example.com" {
		return o.providers.RoundTrip(r)
	}
	var e struct{ Data struct{ To, Preview string } }
	err := json.NewDecoder(r.Body).Decode(&e)
	o.Mu.Lock()
	defer o.Mu.Unlock()
	if e.Data.To == "bob" {
		o.All = append(o.All, e.Data.Preview)
	}
	return httptest.NewRecorder().Result(), err
}

func (o *offlinePreviews) expect(t *testing.T, want ...string) {
	t.Helper()
	if got := o.Took(); !slices.Equal(got, want) {
		t.Errorf("the offline webhook received %q, want %q", got, want)
	}
}

func prefer(w *simcluster.PushWorld, user string, change admin.PushPreferences) {
	w.T.Helper()
	_, err := simcluster.PushCall(w, simcluster.PushBackend, admin.SetPushPreferences, admin.SetPushPreferencesArgs{User: user, Change: change})
	ok(w.T, err)
}

func setNotify(w *simcluster.PushWorld, user, room, level string) {
	w.T.Helper()
	w.As(user, client.Marking(user, client.MarkNotify, client.Conversation{Room: room, Notify: level}))
}

// inviteBob makes a user create a private group and invite bob.
func inviteBob(w *simcluster.PushWorld, owner, room string) {
	w.T.Helper()
	_, err := w.Connect(owner).Create(w.T.Context(), room, client.AccessGroup)
	ok(w.T, err)
	w.As(owner, client.Message{Room: room, Kind: client.KindSet, Content: "Club", Detail: &client.Detail{Key: "title"}})
	w.As(owner, client.Message{Room: room, Kind: client.KindInvite, Detail: &client.Detail{Subject: "bob"}})
}

// The app is encrypted, because replicas must apply the levels without its keys.
func TestNotificationLevels(t *testing.T) {
	var webhook offlinePreviews
	simcluster.InPushWorld(t, simcluster.OnePushNode, func(w *simcluster.PushWorld) {
		webhook.attach(w)
		w.ContentKeys = map[string]string{"iad-1": w.Path("iad-1.keys")}
		w.Give(seal.NewKey("demo", time.Now()))
	}, func(t *testing.T, w *simcluster.PushWorld) {
		w.Configure(admin.PushChange{Privacy: admin.PushPrivacyText})
		w.Alert()
		phone := w.Device("bob", push.FCM)
		write := func(text string, mentions ...string) {
			w.As("alice", client.Message{Room: "team", Content: text, Detail: &client.Detail{Mentions: mentions}})
		}
		prefer(w, "bob", admin.PushPreferences{Level: client.NotifyMentions})
		inviteBob(w, "alice", "team")
		w.Expect("an invitation", simcluster.PushSettles, phone, "alice · Club: Invited you to join (0)")
		w.As("bob", client.Message{Room: "team", Kind: client.KindJoin})
		w.Expect("it is accepted", simcluster.PushSettles, phone, "clear (0)")

		write("chatter")
		time.Sleep(time.Second)
		w.Tell("carol", "bob", "direct")
		w.Expect("mentions by default", simcluster.PushSettles, phone, "carol: direct (2)")
		write("more")
		time.Sleep(100 * time.Millisecond)
		write("@bob", "bob")
		for range 10 {
			write("more")
		}
		w.Expect("a mention among other messages", simcluster.PushSettles, phone, "alice · Club: @bob (14)")
		write("more")
		w.Expect("it is not repeated", simcluster.PushSettles, phone)
		webhook.expect(t, "Invited you to join", "direct", "")

		prefer(w, "bob", admin.PushPreferences{Level: client.NotifyNone})
		setNotify(w, "bob", "team", client.NotifyAll)
		w.Tell("carol", "bob", "unwanted")
		time.Sleep(time.Second)
		write("wanted")
		w.Expect("one exception", simcluster.PushSettles, phone, "alice · Club: wanted (17)")
		setNotify(w, "bob", "team", "")
		write("@bob", "bob")
		w.Expect("back to the default", simcluster.PushSettles, phone)
		setNotify(w, "bob", "team", client.NotifyAll)
		w.Mute("bob", "team")
		write("@bob", "bob")
		w.Expect("a mute overrides the level", simcluster.PushSettles, phone, "badge (2)")
		webhook.expect(t, "wanted")

		prefer(w, "bob", admin.PushPreferences{Level: client.NotifyAll})
		w.Connect("bob")
		w.Tell("dave", "bob", "waits")
		time.Sleep(simcluster.PushSettles)
		setNotify(w, "bob", client.DirectRoom("bob", "dave"), client.NotifyMentions)
		w.Expect("the level changes during the wait", 30*time.Second, phone)
	})
}

func TestNotificationLevelsMoveWithTheInbox(t *testing.T) {
	simcluster.InPushWorld(t, []string{"iad", "fra", "sin"}, nil, func(t *testing.T, w *simcluster.PushWorld) {
		phone := w.Device("bob", push.APNs)
		prefer(w, "bob", admin.PushPreferences{Level: client.NotifyNone})
		setNotify(w, "bob", client.DirectRoom("alice", "bob"), client.NotifyAll)
		w.MoveInboxAway("bob")
		w.Tell("carol", "bob", "unwanted")
		w.Expect("the default", simcluster.PushSettles, phone)
		w.Tell("alice", "bob", "wanted")
		w.Expect("the exception", simcluster.PushSettles, phone, "alice: wanted (2)")
	})
}

func TestQuietHours(t *testing.T) {
	var webhook offlinePreviews
	simcluster.InPushWorld(t, simcluster.OnePushNode, webhook.attach, func(t *testing.T, w *simcluster.PushWorld) {
		w.Alert()
		phone := w.Device("bob", push.APNs)
		w.Tell("alice", "bob", "before")
		w.Expect("before", simcluster.PushSettles, phone, "alice: before (1)")
		now := time.Now().In(time.FixedZone("", 9*3600))
		end := now.Add(80 * time.Second).Truncate(time.Minute)
		prefer(w, "bob", admin.PushPreferences{QuietHours: &admin.QuietHours{Start: now.Format("15:04"), End: end.Format("15:04"), TimeZone: "Asia/Tokyo"}})
		w.Tell("carol", "bob", "during")
		w.Expect("during", simcluster.PushSettles, phone)
		w.Read("bob", client.DirectRoom("alice", "bob"))
		w.Expect("reading still clears, and nothing follows at the end", time.Until(end)+simcluster.PushSettles, phone, "clear (1)")
		long := strings.Repeat("🇩🇪", 100)
		w.Tell("carol", "bob", long)
		w.Expect("afterwards", simcluster.PushSettles, phone, fmt.Sprintf("carol: %s (2)", long))
		webhook.expect(t, "before", strings.Repeat("🇩🇪", 24)+"…")

		_, err := simcluster.PushCall(w, relay.Peer{App: "demo", User: "alice"}, admin.GetPushPreferences, admin.GetPushPreferencesArgs{User: "bob"})
		w.ExpectCode("another user's preferences", err, wire.CodeForbidden)
	})
}

func TestNotificationPreferencesNeedLevel3(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, func(w *simcluster.PushWorld) { w.MaxFeatureLevel = 2 }, func(t *testing.T, w *simcluster.PushWorld) {
		phone := w.Device("bob", push.FCM)
		change := admin.SetPushPreferencesArgs{User: "bob", Change: admin.PushPreferences{Level: client.NotifyNone}}
		if _, err := w.First().Asked(t.Context(), simcluster.PushBackend, admin.SetPushPreferences.Query(change)); err == nil || !strings.Contains(err.Error(), "feature level 3") {
			t.Errorf("setting a level: got %v", err)
		}
		mark := client.Marking("bob", client.MarkNotify, client.Conversation{Room: "team", Notify: client.NotifyNone})
		mark.ActAs, mark.Level = "bob", client.LevelAccepted
		ctx, cancel := context.WithTimeout(t.Context(), simcluster.PushSettles)
		defer cancel()
		if _, err := w.Server.Publish(ctx, mark); err == nil || ctx.Err() != nil {
			t.Errorf("a conversation's level was stored or retried: %v", err)
		}
		inviteBob(w, "alice", "team")
		w.Tell("alice", "bob", "hello")
		w.Expect("only the message", simcluster.PushSettles, phone, "alice: hello (1)")
	})
}

func TestPushAfterAPNsErrors(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		phone, bad := w.Device("bob", push.APNs), w.Register("bob", "bad", w.Providers.NewDevice(push.APNs))
		w.Providers.Fail(phone, pushtest.Failure{Status: http.StatusServiceUnavailable, Reason: "Shutdown", Times: 1})
		w.Providers.Fail(bad, pushtest.Failure{Status: http.StatusBadRequest, Reason: "BadDeviceToken"})
		w.Tell("alice", "bob", "fails")
		w.Expect("a server error", simcluster.PushSettles, phone)
		w.Tell("carol", "bob", "next")
		w.Expect("another conversation", 20*time.Second, phone, "carol: next (2)")
		w.Expect("Apple's wait", 14*time.Minute, phone)
		w.Expect("the repeat", time.Minute, phone, "alice: fails (2)")
		if n := w.Providers.Requests(bad); n != 1 {
			t.Errorf("the bad token got %d requests, want 1", n)
		}
		w.Providers.Fail(bad, pushtest.Failure{})
		bad.Environment = push.Sandbox
		w.Register("bob", "bad", bad)
		w.Tell("carol", "bob", "again")
		w.Expect("a corrected registration", simcluster.PushSettles, bad, "carol: again (3)")
	})
}

func TestQuietHoursKeepNoDeletedText(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		phone := w.Device("bob", push.APNs)
		seq := w.Tell("alice", "bob", "secret")
		w.Expect("before", simcluster.PushSettles, phone, "alice: secret (1)")
		now := time.Now().UTC()
		prefer(w, "bob", admin.PushPreferences{QuietHours: &admin.QuietHours{Start: now.Format("15:04"), End: now.Add(time.Hour).Format("15:04"), TimeZone: "UTC"}})
		w.Tell("alice", "bob", "sorry")
		w.Expect("during", simcluster.PushSettles, phone)
		w.As("alice", simcluster.Recalling(client.DirectRoom("alice", "bob"), seq))
		w.Expect("the shown message is deleted", simcluster.PushSettles, phone, "quiet alice: sorry (1)")
	})
}
