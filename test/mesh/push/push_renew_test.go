package push_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// renew makes the request of the service worker of bob's device "webpush".
func renew(desk simcluster.SignInDesk, want string, old, next push.Device) {
	desk.T.Helper()
	subscription := fmt.Sprintf(`{"endpoint":%q,"keys":{"p256dh":%q,"auth":%q}}`, next.Address, next.P256dh, next.Auth)
	body := fmt.Sprintf(`{"app":"demo","user":"bob","device":"webpush","old_auth":%q,"subscription":%s}`,
		old.Auth, subscription)
	desk.PostsAs(want, "/v1/push/renew", "text/plain", body)
}

// expire ends a subscription at its push service, which the next message finds out.
func expire(w *simcluster.PushWorld, d push.Device) {
	w.T.Helper()
	w.Providers.Expire(d)
	w.Tell("alice", "bob", "missed")
	time.Sleep(10 * time.Second)
	list, err := simcluster.PushCall(w, simcluster.PushBackend, admin.PushDevices, admin.PushDevicesArgs{User: "bob"})
	if err != nil || len(list.Devices) > 0 || len(list.Gone) != 1 { // or an operator could not find it
		w.T.Errorf("bob has the devices %+v: %v", list, err)
	}
	w.Read("bob", room.DirectID("alice", "bob"))
}

func TestBrowserRenewsItsSubscription(t *testing.T) {
	simcluster.InPushWorld(t, []string{"fra", "iad"}, nil, func(_ *testing.T, w *simcluster.PushWorld) {
		desk, first := w.SignInDesk(1), w.Device("bob", push.WebPush)
		second, third := w.Providers.NewDevice(push.WebPush), w.Providers.NewDevice(push.WebPush)
		renew(desk, "401", third, second)
		renew(desk, "401", push.Device{}, second)
		renew(desk, "400", first, push.Device{Address: "ftp://push.test/1", P256dh: second.P256dh, Auth: second.Auth})
		renew(desk, "204", first, second)
		renew(desk, "204", first, second) // the answer was lost
		renew(desk, "401", first, third)
		w.Tell("alice", "bob", "one")
		w.Expect("the new subscription", 10*time.Second, second, "alice: one (1)")
		w.Expect("the old subscription", 0, first)

		// A closed browser learns of the change after the nodes have.
		expire(w, second)
		w.MoveInboxAway("bob")
		renew(desk, "401", first, third)
		renew(desk, "204", second, third)
		w.ExpectDevices("bob", push.WebPush)
		w.Tell("alice", "bob", "two")
		w.Expect("after the old one was gone", 10*time.Second, third, "alice: two (1)")

		phone := w.Register("bob", push.WebPush, w.Providers.NewDevice(push.UnifiedPush))
		renew(desk, "401", phone, first)
	})
}

// Each case registers a browser, and returns a way to end it.
var browserEndings = map[string]func(*simcluster.PushWorld, simcluster.SignInDesk, push.Device) func(){
	"unregister": func(w *simcluster.PushWorld, _ simcluster.SignInDesk, d push.Device) func() {
		w.Register("bob", push.WebPush, d)
		return func() {
			asBackend(w, admin.UnregisterPush, admin.UnregisterPushArgs{Device: push.WebPush, User: "bob"})
		}
	},
	"revocation": func(w *simcluster.PushWorld, _ simcluster.SignInDesk, d push.Device) func() {
		w.Register("bob", push.WebPush, d)
		return func() {
			asBackend(w, admin.DisconnectUser, admin.ConnectionsArgs{User: "bob"})
			expectDeviceRecords(w, 0) // nothing must remain when the revocation expires
		}
	},
	"erasure": func(w *simcluster.PushWorld, desk simcluster.SignInDesk, d push.Device) func() {
		w.Register("bob", push.WebPush, d)
		return func() {
			desk.Calls("200", "", "EraseUser", `{"user":"bob"}`)
			time.Sleep(30 * time.Second)
			expectDeviceRecords(w, 0)
		}
	},
	"leaked key": func(w *simcluster.PushWorld, _ simcluster.SignInDesk, d push.Device) func() {
		key := w.AddKey("demo", "lost")
		registerWith(w, key, push.WebPush, d)
		return func() { deleteKey(w, key, true) }
	},
	"sign-out": func(w *simcluster.PushWorld, desk simcluster.SignInDesk, d push.Device) func() {
		browser := desk.Redeems(desk.Invitation("bob", ""))
		args := admin.RegisterPushArgs{Device: push.WebPush, Registration: pushtest.Registration(d)}
		_, err := simcluster.PushCall(w, relay.Peer{App: "demo", User: "bob", SignIn: browser.ID()}, admin.RegisterPush, args)
		ok(w.T, err)
		return func() { desk.Asks("204", "end", browser.Secret) }
	},
}

func asBackend[A, R any](w *simcluster.PushWorld, op admin.Op[A, R], args A) {
	w.T.Helper()
	_, err := simcluster.PushCall(w, simcluster.PushBackend, op, args)
	ok(w.T, err)
}

func expectDeviceRecords(w *simcluster.PushWorld, want int) {
	w.T.Helper()
	records, err := w.First().Parts.Router.Records(w.T.Context(), "demo", "bob", room.RecordDevices, "", true)
	if err != nil || len(records) != want {
		w.T.Errorf("bob has %d records of devices, want %d: %v", len(records), want, err)
	}
}

func TestRenewalEndsWithAccess(t *testing.T) {
	for name, register := range browserEndings {
		for _, state := range []string{"live", "gone"} {
			t.Run(name+" "+state, func(t *testing.T) {
				simcluster.InPushWorld(t, []string{"fra"}, nil, func(_ *testing.T, w *simcluster.PushWorld) {
					desk := w.SignInDesk(0)
					first, second := w.Providers.NewDevice(push.WebPush), w.Providers.NewDevice(push.WebPush)
					end := register(w, desk, first)
					renew(desk, "204", first, second) // it must keep what ends the device
					if state == "gone" {
						expire(w, second)
						expectDeviceRecords(w, 1)
					}
					end()
					renew(desk, "401", second, w.Providers.NewDevice(push.WebPush))
					renew(desk, "401", first, second)
					w.ExpectDevices("bob")
				})
			})
		}
	}
}
