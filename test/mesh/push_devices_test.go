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
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/grant"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// inboxEvents returns the stored events of a user's inbox.
func (w *pushWorld) inboxEvents(user string) []client.Event {
	w.t.Helper()
	page, err := w.server.History(w.t.Context(), client.InboxRoom(user), 0, 0)
	ok(w.t, err)
	return page.Events
}

func TestPushRegistration(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		phone := w.register("bob", "phone", w.providers.NewDevice(push.FCM))
		w.register("bob", "phone", phone)
		if events := w.inboxEvents("bob"); len(events) != 1 || strings.Contains(fmt.Sprint(events), phone.Address) || len(w.found(phone.Address)) > 0 {
			t.Errorf("after two equal registrations the inbox has %+v, and the address is in %q", events, w.found(phone.Address))
		}
		renewed := w.register("bob", "phone", w.providers.NewDevice(push.FCM))
		w.register("bob", "reinstalled", renewed)
		w.expectDevices("bob", "reinstalled")
		w.tell("alice", "bob", "hello")
		w.expect("the old address", pushSettles, phone)
		w.expect("one address with two names", 0, renewed, "alice: hello (1)")

		var names []string
		for i := range room.MaxDevices {
			names = append(names, fmt.Sprintf("tablet%02d", i))
			w.register("bob", names[i], w.providers.NewDevice(push.APNs))
		}
		w.expectDevices("bob", names...)
		for _, want := range []bool{true, false} {
			if got, err := pushCall(w, pushBackend, admin.UnregisterPush, admin.UnregisterPushArgs{Device: names[0], User: "bob"}); err != nil || got.Removed != want {
				t.Errorf("unregistering returns %+v, %v; want %v", got, err, want)
			}
		}
		w.expectDevices("bob", names[1:]...)
		if info, err := pushCall(w, pushBackend, admin.DisconnectUser, admin.ConnectionsArgs{User: "bob"}); err != nil || !info.Done {
			t.Errorf("disconnecting returns %+v, %v", info, err)
		}
		w.expectDevices("bob")
	})
}

func TestPushRefusals(t *testing.T) {
	inPushWorld(t, onePushNode, func(w *pushWorld) { w.other = w.key; w.other.ID, w.other.App = "other", "other" }, func(t *testing.T, w *pushWorld) {
		bob, valid := relay.Peer{App: "demo", User: "bob"}, pushtest.Registration(w.providers.NewDevice(push.APNs))
		someRooms, err := grant.RoomsOf(map[string][]string{"*": {"send"}, "lobby": {"read"}})
		ok(t, err)
		for what, c := range map[string]struct {
			p    relay.Peer
			args admin.RegisterPushArgs
			code string
		}{
			"for another user":       {bob, admin.RegisterPushArgs{Device: "d", Registration: valid, User: "alice"}, wire.CodeForbidden},
			"without the read scope": {relay.Peer{App: "demo", User: "bob", Lacks: grant.Read}, admin.RegisterPushArgs{Device: "d", Registration: valid}, wire.CodeForbidden},
			"a token for some rooms": {relay.Peer{App: "demo", User: "bob", Rooms: someRooms}, admin.RegisterPushArgs{Device: "d", Registration: valid}, wire.CodeForbidden},
			"an app without push":    {relay.Peer{App: "other", User: "bob"}, admin.RegisterPushArgs{Device: "d", Registration: valid}, wire.CodeConflict},
			"an invalid name":        {bob, admin.RegisterPushArgs{Device: "a\nb", Registration: valid}, wire.CodeBadRequest},
			"an invalid address":     {bob, admin.RegisterPushArgs{Device: "d", Registration: admin.PushRegistration{Provider: push.APNs, Address: "x"}}, wire.CodeBadRequest},
		} {
			_, err := pushCall(w, c.p, admin.RegisterPush, c.args)
			w.expectCode(what, err, c.code)
		}
		_, err = pushCall(w, bob, admin.PushDevices, admin.PushDevicesArgs{User: "alice"})
		w.expectCode("listing another user's devices", err, wire.CodeForbidden)
		_, err = pushCall(w, bob, admin.UnregisterPush, admin.UnregisterPushArgs{Device: "d", User: "alice"})
		w.expectCode("removing them", err, wire.CodeForbidden)
		w.configure(admin.PushChange{Remove: []string{push.APNs}})
		_, err = pushCall(w, bob, admin.RegisterPush, admin.RegisterPushArgs{Device: "d", Registration: valid})
		w.expectCode("a provider that is off", err, wire.CodeConflict)
		w.expectDevices("bob")

		// Only an app with push gets backlog records and their checkpoints.
		mia := w.dialOf(w.other, "mia", 0)
		defer mia.Close()
		say(t, mia, client.Message{Room: client.DirectRoom("mia", "noah"), Content: "hello"})
		w.tell("alice", "bob", "hello")
		time.Sleep(time.Second)
		if apps := w.first().appsWithBacklog("push"); !apps["demo"] || apps["other"] {
			t.Errorf("the apps with a push backlog are %v", apps)
		}
		time.Sleep(15 * time.Second)
		if apps := w.first().appsWithBacklog("push"); len(apps) > 0 {
			t.Errorf("backlogs remain in %v", apps)
		}
	})
}

func TestPushTestReportsEachDevice(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		browser := w.device("bob", push.WebPush)
		w.tell("alice", "bob", "hello")
		w.expect("a message", pushSettles, browser, "alice: hello (1)")
		w.providers.Fail(w.device("bob", push.APNs), pushtest.Failure{Status: http.StatusBadRequest, Reason: "BadDeviceToken"})
		w.providers.Expire(w.device("bob", push.FCM))
		w.providers.Fail(w.device("bob", push.UnifiedPush), pushtest.Failure{Hang: true})
		w.register("bob", "other", push.Device{Provider: push.Other, Address: "huawei:1"})
		test, err := pushCall(w, pushBackend, admin.TestPush, admin.TestPushArgs{User: "bob"})
		ok(t, err)
		var got []string
		for _, r := range test.Results {
			got = append(got, r.Device+" "+r.Outcome)
		}
		if strings.Join(got, ", ") != "apns rejected, fcm gone, other skipped, unifiedpush retry, webpush sent" || !strings.Contains(test.Results[0].Reason, "BadDeviceToken") {
			t.Errorf("the results are %+v", test.Results)
		}
		w.expect("the test keeps the badge", 0, browser, "Test notification: Push notifications work on this device. (1)")
		w.expectDevices("bob", "apns", "other", "unifiedpush", "webpush")
		_, err = pushCall(w, pushBackend, admin.TestPush, admin.TestPushArgs{User: "bob", Device: "missing"})
		w.expectCode("an unknown device", err, wire.CodeNotFound)
	})
}

// A provider's slow answer that an address is gone does not remove the address that has replaced it.
func TestPushKeepsADeviceThatRegisteredAgain(t *testing.T) {
	inPushWorld(t, onePushNode, func(w *pushWorld) {
		w.before = func(n *nodeSetup) {
			n.Env.Transport = tripper(func(r *http.Request) (*http.Response, error) {
				rest(r.Context(), 2*time.Second)
				return w.providers.RoundTrip(r)
			})
		}
	}, func(t *testing.T, w *pushWorld) {
		old := w.device("bob", push.WebPush)
		w.providers.Expire(old)
		w.tell("alice", "bob", "hello")
		time.Sleep(time.Second)
		w.expect("the new address", 10*time.Second, w.device("bob", push.WebPush), "alice: hello (1)")
		if w.expectDevices("bob", "webpush"); w.providers.Requests(old) != 1 {
			t.Errorf("%d requests for the old address", w.providers.Requests(old))
		}
	})
}

func TestOfflineEventsListOtherDevices(t *testing.T) {
	events := make(chan string, 16)
	inPushWorld(t, onePushNode, func(w *pushWorld) {
		w.before = func(n *nodeSetup) {
			n.Env.Transport = tripper(func(r *http.Request) (*http.Response, error) {
				if r.URL.Host != "example.com" {
					return w.providers.RoundTrip(r)
				}
				body, err := io.ReadAll(r.Body)
				if r.URL.Path == "/push" {
					events <- string(body)
				}
				return httptest.NewRecorder().Result(), err
			})
		}
	}, func(t *testing.T, w *pushWorld) {
		w.alert()
		w.device("bob", push.APNs)
		w.register("bob", "mate", push.Device{Provider: push.Other, Address: "huawei:1"})
		w.tell("alice", "bob", "hello")
		time.Sleep(pushSettles)
		if len(events) != 1 {
			t.Fatalf("%d offline events", len(events))
		}
		if event := <-events; !strings.Contains(event, `"devices":[{"device":"mate","address":"huawei:1"}]`) {
			t.Errorf("the event is %s", event)
		}
	})
}

// Devices survive a backup. After an erasure they are on no disk, and a notification that was
// being retried is not sent.
func TestPushDevicesAreRestoredAndErased(t *testing.T) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		phone := w.register("bob", "Q7ZKX4WM9R-phone", w.providers.NewDevice(push.FCM))
		manifest, err := archive.Create(t.Context(), operated{w.first()}, backup.CreateOptions{})
		ok(t, err)
		w.replace()
		time.Sleep(15 * time.Second)
		if done, err := archive.Restore(t.Context(), operated{w.first()}, manifest, backup.RestoreOptions{}); err != nil || done.Failures > 0 {
			t.Fatalf("restore: %+v, %v", done, err)
		}
		// The query returns once the node has loaded the restored settings.
		if config, err := pushCall(w, pushBackend, admin.PushConfig, admin.PushConfigArgs{App: "demo"}); err != nil || !config.Enabled {
			t.Fatalf("the restored settings are %+v, %v", config, err)
		}
		w.tell("alice", "bob", "hello")
		w.expect("after a restore", 10*time.Second, phone, "alice: hello (1)")

		record := w.inboxEvents("bob")[0].Content
		if len(record) < 100 || len(w.found(record)) == 0 {
			t.Fatalf("the record %q is not found before the erasure", record)
		}
		w.providers.Fail(phone, pushtest.Failure{Status: http.StatusServiceUnavailable, RetryAfter: "60"})
		w.tell("alice", "bob", "retried")
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		_, err = erase.User(ctx, operating{w.world}, "demo", "bob")
		ok(t, err)
		w.providers.Fail(phone, pushtest.Failure{})
		w.tell("carol", "bob", "to a new user of that name")
		w.expect("after the erasure", 70*time.Second, phone)
		w.expectDevices("bob")
		for _, text := range []string{record, phone.Address, "Q7ZKX4WM9R"} {
			if where := w.found(text); len(where) > 0 {
				t.Errorf("%.20s is still in %q", text, where)
			}
		}
	})
}
