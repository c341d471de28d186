package push_test

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
)

// registerWith registers a device of bob with a token of a key.
func registerWith(w *simcluster.PushWorld, key edge.Key, name string, d push.Device) push.Device {
	w.T.Helper()
	c := w.DialOf(key, "bob", 0)
	defer c.Close()
	_, err := c.RegisterPush(w.T.Context(), name, pushtest.Registration(d))
	ok(w.T, err)
	return d
}

func deleteKey(w *simcluster.PushWorld, key edge.Key, leaked bool) {
	w.T.Helper()
	_, err := simcluster.OperateOn(w.World, w.Peers[0].ID, admin.DeleteAppKey, admin.DeleteAppKeyArgs{ID: rand.Text(), App: key.App, Key: key.ID, Leaked: leaked})
	ok(w.T, err)
	time.Sleep(2 * time.Second)
}

func TestLeakedKeyEndsPushDevices(t *testing.T) {
	for name, notify := range map[string]func(*simcluster.PushWorld) string{
		"message": func(w *simcluster.PushWorld) string {
			w.Tell("alice", "bob", "hello")
			return "alice: hello (1)"
		},
		"call": func(w *simcluster.PushWorld) string {
			alice, _ := callPair(w, "alice", "bob")
			alice.do("start", 0, "ringing caller")
			return "alice: Voice call (1)"
		},
		"test": func(w *simcluster.PushWorld) string {
			_, err := simcluster.PushCall(w, simcluster.PushBackend, admin.TestPush, admin.TestPushArgs{User: "bob"})
			ok(w.T, err)
			return "Test notification: Push notifications work on this device. (0)"
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCallWorld(t, []string{"fra"}, func(_ *testing.T, w *simcluster.PushWorld) {
				lost, retired := w.AddKey("demo", "lost"), w.AddKey("demo", "retired")
				var stolen []push.Device
				for _, provider := range []string{push.WebPush, push.UnifiedPush, push.APNs, push.FCM} {
					stolen = append(stolen, registerWith(w, lost, provider, w.Providers.NewDevice(provider)))
				}
				own := registerWith(w, lost, "own", w.Providers.NewDevice(push.APNs))
				registerWith(w, retired, "own", own)
				deleteKey(w, retired, false)
				deleteKey(w, lost, true)
				w.ExpectDevices("bob", "own")
				w.Expect("a rotated key", 30*time.Second, own, notify(w))
				for _, d := range stolen {
					w.Expect("a leaked key", 0, d)
				}
			})
		})
	}
}

// Neither a retry, a move of the inbox nor the restore of an earlier backup notifies the device.
func TestLeakedPushDeviceStaysEnded(t *testing.T) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	simcluster.InPushWorld(t, []string{"fra", "iad", "sin"}, nil, func(_ *testing.T, w *simcluster.PushWorld) {
		lost := w.AddKey("demo", "lost")
		stolen, own := registerWith(w, lost, "stolen", w.Providers.NewDevice(push.FCM)), w.Device("bob", push.APNs)
		before := w.MustBackUp(archive)
		w.MoveInboxAway("bob")
		deleteKey(w, lost, false)
		w.Providers.Fail(stolen, pushtest.Failure{Status: http.StatusServiceUnavailable, RetryAfter: "60"})
		w.Tell("alice", "bob", "retried")
		w.Expect("before the leak", 30*time.Second, own, "alice: retried (1)")
		deleteKey(w, lost, true)
		w.Expect("a retry", 90*time.Second, stolen)

		w.MustBackUp(archive)
		w.Replace()
		time.Sleep(15 * time.Second)
		w.MustRestore(archive, before, backup.RestoreOptions{})
		time.Sleep(5 * time.Second)
		w.Tell("alice", "bob", "restored")
		w.Expect("after a restore", 30*time.Second, own, "alice: restored (1)")
		if n := w.Providers.Requests(stolen); n != 1 {
			t.Errorf("%d requests for the device, want only the one before the leak", n)
		}
	})
}

func TestLeakedKeyEndsDerivedPushDevices(t *testing.T) {
	withOperators := func(w *simcluster.PushWorld) {
		w.Other = edge.Key{ID: "operators", App: directory.SystemApp, Secret: []byte("the key of the operators, long enough")}
	}
	simcluster.InPushWorld(t, []string{"fra"}, withOperators, func(t *testing.T, w *simcluster.PushWorld) {
		desk, lost := w.SignInDesk(0), w.AddKey(directory.SystemApp, "lost")
		operator := relay.Peer{App: lost.App, User: "ops", Operator: true, Signer: directory.Fingerprint(lost.Secret)}
		invitation, err := simcluster.PushCall(w, operator, admin.CreateInvitation, admin.CreateInvitationArgs{App: "demo", User: "bob", Origin: "https://chat.test"})
		ok(t, err)
		_, code, _ := strings.Cut(invitation.URL, "#invite=")
		invited, ofConsole := w.Providers.NewDevice(push.APNs), w.Providers.NewDevice(push.APNs)
		desk.Calls("200", desk.Redeems(code).Token, "RegisterPushDevice", fmt.Sprintf(`{"user":"bob","device":"invited","provider":"apns","address":%q}`, invited.Address))
		console := relay.Peer{App: "demo", User: "console:ops", ActAs: true, Signer: operator.Signer}
		_, err = simcluster.PushCall(w, console, admin.RegisterPush, admin.RegisterPushArgs{User: "bob", Device: "console", Registration: pushtest.Registration(ofConsole)})
		ok(t, err)
		unknown := w.Register("bob", "unknown", w.Providers.NewDevice(push.APNs))
		list, err := simcluster.PushCall(w, simcluster.PushBackend, admin.PushDevices, admin.PushDevicesArgs{User: "bob"})
		ok(t, err)
		if !list.ReportsKeys {
			t.Error("the list lacks ReportsKeys")
		}
		for _, d := range list.Devices {
			if d.KeyKnown == (d.Device == "unknown") {
				t.Errorf("device %s: KeyKnown = %v", d.Device, d.KeyKnown)
			}
		}
		deleteKey(w, lost, true)
		w.Tell("alice", "bob", "hello")
		w.Expect("an unknown key", time.Minute, unknown, "alice: hello (1)")
		w.Expect("an invitation", 0, invited)
		w.Expect("the console", 0, ofConsole)
	})
}
