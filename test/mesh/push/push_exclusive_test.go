package push_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/geo"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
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
		w.Configure(admin.PushChange{SharedDevices: new(true)})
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

// Phones change hands on both sides of a cut uplink, and all nodes restart before it is back.
func TestTakeOverOutlastsOutageAndRestart(t *testing.T) {
	simcluster.InPushWorld(t, []string{"fra"}, nil, func(t *testing.T, w *simcluster.PushWorld) {
		box := w.AddSite("plant", 1, "demo")[0]
		w.SignInDesk(0).Invitation("alice", "plant") // makes the site her home
		time.Sleep(30 * time.Second)
		phone, returned := w.Device("alice", push.FCM), w.Device("alice", push.APNs)
		tablet, lent := w.Device("bob", push.WebPush), w.Device("alice", push.WebPush)
		w.CutSite("plant")
		time.Sleep(2 * time.Minute)
		registerIncomplete(t, w, "fra-1", "bob", "phone", phone)
		registerIncomplete(t, w, box, "alice", "tablet", tablet)
		registerIncomplete(t, w, "fra-1", "bob", "borrowed", returned)
		registerIncomplete(t, w, "fra-1", "bob", "lent", lent) // his sign-out does not give it back to her
		_, err := simcluster.PushCall(w, relay.Peer{App: "demo", User: "bob"}, admin.UnregisterPush,
			admin.UnregisterPushArgs{Device: "lent"})
		simcluster.OK(t, err)
		time.Sleep(time.Minute)
		registerIncomplete(t, w, box, "alice", "again", returned) // the later registration wins

		simcluster.CloseAll(w.Clients...)
		w.StopAll()
		time.Sleep(2 * time.Hour)
		w.Net.Heal()
		w.Start("fra-1")
		w.Start(box)
		time.Sleep(2 * time.Minute)
		w.ExpectDevices("alice", "again", "tablet")
		w.ExpectDevices("bob", "phone")
		expectNoReleases(t, w)
	})
}

// While the node with the queue is down, the former user's inbox moves to a group that has already answered.
func TestTakeOverFollowsMovedInbox(t *testing.T) {
	oneReplica := func(w *simcluster.PushWorld) { w.Survive = geo.SurviveNone }
	regions := []string{"fra", "iad", "sin", "syd"}
	simcluster.InPushWorld(t, regions, oneReplica, func(t *testing.T, w *simcluster.PushWorld) {
		former, next := userInRegion(w, "sin"), userInRegion(w, "fra")
		phone := w.Device(former, push.FCM)
		w.Stop("sin-1")
		time.Sleep(10 * time.Second)
		registerIncomplete(t, w, "syd-1", next, "phone", phone)
		w.Stop("syd-1")
		w.Start("sin-1")
		time.Sleep(20 * time.Second)
		w.MoveInboxAway(former)
		w.ExpectDevices(former, push.FCM)
		w.Start("syd-1")
		time.Sleep(time.Minute)
		w.ExpectDevices(former)
		w.ExpectDevices(next, "phone")
		expectNoReleases(t, w)
	})
}

// An erased user's queue is deleted before it could be sent, and that of another user is not.
func TestErasureEndsTakeOver(t *testing.T) {
	simcluster.InPushWorld(t, []string{"fra"}, nil, func(t *testing.T, w *simcluster.PushWorld) {
		w.AddSite("plant", 1, "demo")
		w.SignInDesk(0).Invitation("alice", "plant") // makes the site her home
		time.Sleep(30 * time.Second)
		phone, tablet := w.Device("alice", push.FCM), w.Device("alice", push.APNs)
		w.CutSite("plant")
		time.Sleep(2 * time.Minute)
		registerIncomplete(t, w, "fra-1", "bob", "phone", phone)
		registerIncomplete(t, w, "fra-1", "carol", "tablet", tablet)
		var erasure sync.WaitGroup // it waits for the site
		erasure.Go(func() { simcluster.EraseUser(t, simcluster.Operating{World: w.World}, "bob") })
		time.Sleep(70 * time.Second)
		w.Net.Heal()
		erasure.Wait()
		time.Sleep(2 * time.Minute)
		w.ExpectDevices("alice", push.FCM)
		w.ExpectDevices("carol", "tablet")
		expectNoReleases(t, w)
	})
}

// registerIncomplete registers a device at a node that cannot reach all groups.
func registerIncomplete(t *testing.T, w *simcluster.PushWorld, node, user, name string, d push.Device) {
	t.Helper()
	args := admin.RegisterPushArgs{Device: name, Registration: pushtest.Registration(d)}
	caller := w.Nodes[node].Node.Parts.Registry.As(relay.Peer{App: "demo", User: user})
	if got, err := admin.RegisterPush.Call(t.Context(), caller, args); err != nil || !got.Incomplete {
		t.Fatalf("%s registers at %s: %+v, %v", user, node, got, err)
	}
}

func expectNoReleases(t *testing.T, w *simcluster.PushWorld) {
	t.Helper()
	if calls := w.PeerCalls(func() { time.Sleep(time.Minute) })[peerop.ReleaseDevice.Name]; calls > 0 {
		t.Errorf("the nodes still make %d requests", calls)
	}
}

func TestRegistrationIsExclusiveByDefault(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		phone := w.Device("alice", push.FCM)
		w.Register("bob", "phone", phone)
		w.Tell("carol", "alice", "private")
		w.Tell("carol", "bob", "hello")
		w.Expect("after bob's sign-in", simcluster.PushSettles, phone, "carol: hello (1)")

		args := admin.RegisterPushArgs{Device: "phone", Registration: pushtest.Registration(phone)}
		args.Registration.Shared = true
		_, err := simcluster.PushCall(w, relay.Peer{App: "demo", User: "dave"}, admin.RegisterPush, args)
		ok(t, err)
		w.ExpectDevices("bob", "phone")
		args.Registration.Exclusive = true
		_, err = simcluster.PushCall(w, relay.Peer{App: "demo", User: "dave"}, admin.RegisterPush, args)
		w.ExpectCode("both options", err, wire.CodeBadRequest)

		w.Configure(admin.PushChange{SharedDevices: new(true)})
		w.Configure(admin.PushChange{Privacy: admin.PushPrivacyText})
		w.Register("erin", "phone", phone)
		w.ExpectDevices("bob", "phone")
		w.Configure(admin.PushChange{SharedDevices: new(false)})
		w.Register("frank", "phone", phone)
		for _, user := range []string{"bob", "dave", "erin"} {
			w.ExpectDevices(user)
		}
	})
}

func TestCostOfExclusiveRegistration(t *testing.T) {
	regions := []string{"fra", "iad", "sin"}
	simcluster.InPushWorld(t, regions, nil, func(t *testing.T, w *simcluster.PushWorld) {
		w.Device("bob", push.APNs)
		time.Sleep(30 * time.Second)
		measure := func(what, name string, d push.Device) (requests int) {
			start := time.Now()
			requests = w.PeerCalls(func() { w.Register("bob", name, d) })[peerop.ReleaseDevice.Name]
			t.Logf("%s: %d requests, %v", what, requests, time.Since(start))
			return requests
		}
		phone, groups := w.Providers.NewDevice(push.FCM), len(w.First().Parts.Cluster.GroupsOf("demo"))
		if got := measure(fmt.Sprint("new, with ", groups, " groups"), "phone", phone); got == 0 || got > groups {
			t.Errorf("a new registration has made %d requests to %d groups", got, groups)
		}
		if got := measure("repeated", "phone", phone); got > 0 {
			t.Errorf("a repeated registration has made %d requests", got)
		}
		w.Configure(admin.PushChange{SharedDevices: new(true)})
		if got := measure("new and shared", "tablet", w.Providers.NewDevice(push.FCM)); got > 0 {
			t.Errorf("a shared registration has made %d requests", got)
		}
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
