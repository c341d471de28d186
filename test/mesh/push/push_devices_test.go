package push_test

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
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// inboxEvents returns the stored events of a user's inbox.
func inboxEvents(w *simcluster.PushWorld, user string) []client.Event {
	w.T.Helper()
	page, err := w.Server.History(w.T.Context(), client.InboxRoom(user), 0, 0)
	ok(w.T, err)
	return page.Events
}

func TestPushRegistration(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		phone := w.Register("bob", "phone", w.Providers.NewDevice(push.FCM))
		w.Register("bob", "phone", phone)
		if events := inboxEvents(w, "bob"); len(events) != 1 || strings.Contains(fmt.Sprint(events), phone.Address) || len(w.Found(phone.Address)) > 0 {
			t.Errorf("after two equal registrations the inbox has %+v, and the address is in %q", events, w.Found(phone.Address))
		}
		renewed := w.Register("bob", "phone", w.Providers.NewDevice(push.FCM))
		w.Register("bob", "reinstalled", renewed)
		w.ExpectDevices("bob", "reinstalled")
		w.Tell("alice", "bob", "hello")
		w.Expect("the old address", simcluster.PushSettles, phone)
		w.Expect("one address with two names", 0, renewed, "alice: hello (1)")

		var names []string
		for i := range room.MaxDevices {
			names = append(names, fmt.Sprintf("tablet%02d", i))
			w.Register("bob", names[i], w.Providers.NewDevice(push.APNs))
		}
		w.ExpectDevices("bob", names...)
		for _, want := range []bool{true, false} {
			if got, err := simcluster.PushCall(w, simcluster.PushBackend, admin.UnregisterPush, admin.UnregisterPushArgs{Device: names[0], User: "bob"}); err != nil || got.Removed != want {
				t.Errorf("unregistering returns %+v, %v; want %v", got, err, want)
			}
		}
		w.ExpectDevices("bob", names[1:]...)
		if info, err := simcluster.PushCall(w, simcluster.PushBackend, admin.DisconnectUser, admin.ConnectionsArgs{User: "bob"}); err != nil || !info.Done {
			t.Errorf("disconnecting returns %+v, %v", info, err)
		}
		w.ExpectDevices("bob")
	})
}

func TestPushRefusals(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, func(w *simcluster.PushWorld) { w.Other = w.Key; w.Other.ID, w.Other.App = "other", "other" }, func(t *testing.T, w *simcluster.PushWorld) {
		bob, valid := relay.Peer{App: "demo", User: "bob"}, pushtest.Registration(w.Providers.NewDevice(push.APNs))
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
			_, err := simcluster.PushCall(w, c.p, admin.RegisterPush, c.args)
			w.ExpectCode(what, err, c.code)
		}
		_, err = simcluster.PushCall(w, bob, admin.PushDevices, admin.PushDevicesArgs{User: "alice"})
		w.ExpectCode("listing another user's devices", err, wire.CodeForbidden)
		_, err = simcluster.PushCall(w, bob, admin.UnregisterPush, admin.UnregisterPushArgs{Device: "d", User: "alice"})
		w.ExpectCode("removing them", err, wire.CodeForbidden)
		w.Configure(admin.PushChange{Remove: []string{push.APNs}})
		_, err = simcluster.PushCall(w, bob, admin.RegisterPush, admin.RegisterPushArgs{Device: "d", Registration: valid})
		w.ExpectCode("a provider that is off", err, wire.CodeConflict)
		w.ExpectDevices("bob")

		// Only an app with push gets backlog records and their checkpoints.
		mia := w.DialOf(w.Other, "mia", 0)
		defer mia.Close()
		simcluster.Say(t, mia, client.Message{Room: client.DirectRoom("mia", "noah"), Content: "hello"})
		w.Tell("alice", "bob", "hello")
		time.Sleep(time.Second)
		if apps := w.First().AppsWithBacklog("push"); !apps["demo"] || apps["other"] {
			t.Errorf("the apps with a push backlog are %v", apps)
		}
		time.Sleep(15 * time.Second)
		if apps := w.First().AppsWithBacklog("push"); len(apps) > 0 {
			t.Errorf("backlogs remain in %v", apps)
		}
	})
}

func TestPushTestReportsEachDevice(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		browser := w.Device("bob", push.WebPush)
		w.Tell("alice", "bob", "hello")
		w.Expect("a message", simcluster.PushSettles, browser, "alice: hello (1)")
		w.Providers.Fail(w.Device("bob", push.APNs), pushtest.Failure{Status: http.StatusBadRequest, Reason: "BadDeviceToken"})
		w.Providers.Expire(w.Device("bob", push.FCM))
		w.Providers.Fail(w.Device("bob", push.UnifiedPush), pushtest.Failure{Hang: true})
		w.Register("bob", "other", push.Device{Provider: push.Other, Address: "huawei:1"})
		test, err := simcluster.PushCall(w, simcluster.PushBackend, admin.TestPush, admin.TestPushArgs{User: "bob"})
		ok(t, err)
		var got []string
		for _, r := range test.Results {
			got = append(got, r.Device+" "+r.Outcome)
		}
		if strings.Join(got, ", ") != "apns rejected, fcm gone, other skipped, unifiedpush retry, webpush sent" || !strings.Contains(test.Results[0].Reason, "BadDeviceToken") {
			t.Errorf("the results are %+v", test.Results)
		}
		w.Expect("the test keeps the badge", 0, browser, "Test notification: Push notifications work on this device. (1)")
		w.ExpectDevices("bob", "apns", "other", "unifiedpush", "webpush")
		_, err = simcluster.PushCall(w, simcluster.PushBackend, admin.TestPush, admin.TestPushArgs{User: "bob", Device: "missing"})
		w.ExpectCode("an unknown device", err, wire.CodeNotFound)
	})
}

// A provider's slow answer that an address is gone does not remove the address that has replaced it.
func TestPushKeepsADeviceThatRegisteredAgain(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, func(w *simcluster.PushWorld) {
		w.Before = func(n *simcluster.NodeSetup) {
			n.Env.Transport = simcluster.Tripper(func(r *http.Request) (*http.Response, error) {
				simcluster.Rest(r.Context(), 2*time.Second)
				return w.Providers.RoundTrip(r)
			})
		}
	}, func(t *testing.T, w *simcluster.PushWorld) {
		old := w.Device("bob", push.WebPush)
		w.Providers.Expire(old)
		w.Tell("alice", "bob", "hello")
		time.Sleep(time.Second)
		w.Expect("the new address", 10*time.Second, w.Device("bob", push.WebPush), "alice: hello (1)")
		if w.ExpectDevices("bob", "webpush"); w.Providers.Requests(old) != 1 {
			t.Errorf("%d requests for the old address", w.Providers.Requests(old))
		}
	})
}

func TestOfflineEventsListOtherDevices(t *testing.T) {
	events := make(chan string, 16)
	simcluster.InPushWorld(t, []string{"fra"}, func(w *simcluster.PushWorld) {
		w.Before = func(n *simcluster.NodeSetup) {
			n.Env.Transport = simcluster.Tripper(func(r *http.Request) (*http.Response, error) {
				if r.URL.Host != "example.com" {
					return w.Providers.RoundTrip(r)
				}
				body, err := io.ReadAll(r.Body)
				if r.URL.Path == "/push" {
					events <- string(body)
				}
				return httptest.NewRecorder().Result(), err
			})
		}
	}, func(t *testing.T, w *simcluster.PushWorld) {
		w.Alert()
		w.Device("bob", push.APNs)
		w.Register("bob", "mate", push.Device{Provider: push.Other, Address: "huawei:1"})
		lost := w.AddKey("demo", "lost")
		registerWith(w, lost, "stolen", push.Device{Provider: push.Other, Address: "huawei:2"})
		deleteKey(w, lost, true)
		w.Tell("alice", "bob", "hello")
		time.Sleep(simcluster.PushSettles)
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
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		phone := w.Register("bob", "Q7ZKX4WM9R-phone", w.Providers.NewDevice(push.FCM))
		manifest, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		w.Replace()
		time.Sleep(15 * time.Second)
		if done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, manifest, backup.RestoreOptions{}); err != nil || done.Failures > 0 {
			t.Fatalf("restore: %+v, %v", done, err)
		}
		// The query returns once the node has loaded the restored settings.
		if config, err := simcluster.PushCall(w, simcluster.PushBackend, admin.PushConfig, admin.PushConfigArgs{App: "demo"}); err != nil || !config.Enabled {
			t.Fatalf("the restored settings are %+v, %v", config, err)
		}
		w.Tell("alice", "bob", "hello")
		w.Expect("after a restore", 10*time.Second, phone, "alice: hello (1)")

		record := inboxEvents(w, "bob")[0].Content
		if len(record) < 100 || len(w.Found(record)) == 0 {
			t.Fatalf("the record %q is not found before the erasure", record)
		}
		w.Providers.Fail(phone, pushtest.Failure{Status: http.StatusServiceUnavailable, RetryAfter: "60"})
		w.Tell("alice", "bob", "retried")
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		_, err = erase.User(ctx, simcluster.Operating{World: w.World}, "demo", "bob")
		ok(t, err)
		w.Providers.Fail(phone, pushtest.Failure{})
		w.Tell("carol", "bob", "to a new user of that name")
		w.Expect("after the erasure", 70*time.Second, phone)
		w.ExpectDevices("bob")
		for _, text := range []string{record, phone.Address, "Q7ZKX4WM9R"} {
			if where := w.Found(text); len(where) > 0 {
				t.Errorf("%.20s is still in %q", text, where)
			}
		}
	})
}
