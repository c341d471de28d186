package push_test

import (
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/geo"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

func TestExclusiveDevice(t *testing.T) {
	simcluster.InPushWorld(t, []string{"fra", "iad", "sin"}, func(w *simcluster.PushWorld) { w.Survive = geo.SurviveNone }, func(t *testing.T, w *simcluster.PushWorld) {
		phone := w.Device("alice", push.FCM)
		w.Device("alice", push.APNs)
		signIn := func(user string, wantIncomplete bool) {
			t.Helper()
			args := admin.RegisterPushArgs{Device: "phone", Registration: pushtest.Registration(phone)}
			args.Registration.Exclusive = true
			if d, err := simcluster.PushCall(w, relay.Peer{App: "demo", User: user}, admin.RegisterPush, args); err != nil || d.Incomplete != wantIncomplete {
				t.Errorf("%s registers: %+v, %v", user, d, err)
			}
		}
		time.Sleep(5 * time.Second)
		signIn("bob", false)
		w.ExpectDevices("alice", push.APNs)
		w.Tell("carol", "alice", "private")
		w.Tell("carol", "bob", "hello")
		w.Expect("after bob's sign-in", simcluster.PushSettles, phone, "carol: hello (1)")

		// The indexes exist now, and must follow registrations and moves.
		w.Register("alice", "again", phone)
		w.Register("dave", "phone", phone)
		w.ExpectDevices("bob", "phone")
		w.MoveInboxAway("dave")
		signIn("bob", false)
		w.ExpectDevices("alice", push.APNs)
		w.ExpectDevices("dave")

		away := userInRegion(w, "sin")
		w.Register(away, "phone", phone)
		w.Stop("sin-1")
		time.Sleep(10 * time.Second)
		signIn(userInRegion(w, "fra"), true)
		w.Start("sin-1")
		time.Sleep(40 * time.Second)
		w.ExpectDevices(away)
		w.ExpectDevices(userInRegion(w, "fra"), "phone")
	})
}

// userInRegion returns a user whose inbox is in a region.
func userInRegion(w *simcluster.PushWorld, region string) string {
	for user := "u"; len(user) < 100; user += "u" {
		group, err := w.First().GroupOf("demo", room.InboxID(user))
		if g, _ := w.First().Directory().Group(group); err == nil && g.Region == region {
			return user
		}
	}
	w.T.Fatalf("no inbox is in %s", region)
	return ""
}

func TestAlertsAreCleaned(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(_ *testing.T, w *simcluster.PushWorld) {
		const kept = " 👩\u200d💻 می\u200cروم שלום\u200f!"
		phone := w.Device("bob", push.FCM)
		w.Tell("eve\u202e", "bob", "a\u202egpj\u202c\x1b\x00\u009b\u2067b\nc"+kept)
		w.Expect("an alert", simcluster.PushSettles, phone, "eve: agpjb c"+kept+" (1)")
	})
}
