package locality_test

import (
	"context"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestPushNeedsNoOtherRegion(t *testing.T) {
	providers := pushtest.New()
	withProviders := func(w *world) { w.also(func(n *simcluster.NodeSetup) { n.Env.Transport = providers }) }
	inWorld(t, []string{"fra", "sin", "sin", "sin"}, withProviders, func(t *testing.T, w *world) {
		pushes := &simcluster.PushWorld{World: w.World, Providers: providers}
		pushes.Configure(providers.Setup())
		n := settleNeighbours(t, w)
		phone := pushes.Device(n.bo, provider.FCM)
		ann := w.connect(n.ann, "sin-1")
		delay := func() time.Duration {
			time.Sleep(time.Minute)
			before, start := len(providers.Received(phone)), time.Now()
			w.Say(ann, n.direct, "hello", 1)
			for len(providers.Received(phone)) == before && time.Since(start) < time.Minute {
				time.Sleep(5 * time.Millisecond)
			}
			return time.Since(start)
		}
		withFrankfurt := delay()
		for _, node := range []string{"sin-3", "fra-1"} {
			bo := w.connect(n.bo, node)
			if d := delay(); d < 30*time.Second {
				t.Errorf("with a session at %s, the push took only %v", node, d)
			}
			simcluster.CloseAll(bo)
		}
		w.connect(n.bo, "sin-2")
		w.awaitIn("sin", client.InboxRoom(n.bo))
		w.hangUp()
		ann = w.connect(n.ann, "sin-1")
		w.Kill("fra-1", 100)
		without := delay()
		t.Logf("the push took %v, and %v without Frankfurt", withFrankfurt, without)
		if without > time.Second || withFrankfurt > without+near {
			t.Error("the push has waited for Frankfurt")
		}
	})
}

func TestSessionAtASiteDelaysAPush(t *testing.T) {
	providers := pushtest.New()
	withProviders := func(w *world) { w.also(func(n *simcluster.NodeSetup) { n.Env.Transport = providers }) }
	inWorld(t, threeRegions, withProviders, func(t *testing.T, w *world) {
		box := w.AddSite("plant", 1, "demo")[0]
		pushes := &simcluster.PushWorld{World: w.World, Providers: providers, Seen: map[string]int{}}
		pushes.Configure(providers.Setup())
		w.connect("bo", "sin-1")
		time.Sleep(5 * time.Second)
		w.awaitIn("sin", client.InboxRoom("bo"))
		w.hangUp()
		phone := pushes.Device("bo", provider.FCM)
		w.connect("bo", box)
		w.Say(w.connect("ann", "sin-1"), client.DirectRoom("ann", "bo"), "hello", 1)
		pushes.Expect("with a session at the site", 20*time.Second, phone)
		time.Sleep(time.Minute)
		if len(providers.Received(phone)) == 0 {
			t.Error("the unread message was never pushed")
		}
	})
}

func TestRevocationReachesAMovedUser(t *testing.T) {
	inBothWorlds(t, threeRegions, nil, func(t *testing.T, w *world) {
		user := w.named("ann", "fra", client.InboxRoom)
		w.connect(user, "sin-1")
		w.awaitIn("sin", client.InboxRoom(user))
		w.hangUp()
		pushes := &simcluster.PushWorld{World: w.World, Providers: pushtest.New()}
		pushes.Configure(pushes.Providers.Setup())
		pushes.Device(user, provider.FCM)
		info, err := admin.DisconnectUser.Call(t.Context(), w.backend(), admin.ConnectionsArgs{User: user})
		if err != nil || !info.Done {
			t.Fatalf("the revocation returned %+v, %v", info, err)
		}
		pushes.ExpectDevices(user)
	})
}

func TestSiteFindsRoomsThatMovedDuringACut(t *testing.T) {
	inBothWorlds(t, threeRegions, nil, func(t *testing.T, w *world) {
		box, name := w.AddSite("plant", 1, "demo")[0], w.named("team", "fra", itself)
		w.Say(w.backend(), name, "hello", 1)
		w.ActAs = "*"
		atSite := w.connect("gateway", box)
		w.ActAs = ""
		w.ExpectNextSeq(atSite, name, 2)
		seen, err := atSite.FollowFromHead(t.Context(), name)
		ok(t, err)

		w.CutSite("plant")
		w.chat(w.connect("ann", "sin-1"), name)
		w.awaitIn("sin", name)
		w.Net.Heal()
		time.Sleep(time.Minute)
		w.ExpectNextSeq(atSite, name, 7)
		for want := uint64(3); want <= 7; want++ {
			took(t, "a delivery at the site", func(ctx context.Context) error {
				e, err := seen.Next(ctx)
				if err == nil && e.Seq != want {
					t.Errorf("the site got event %d, want %d", e.Seq, want)
				}
				return err
			})
		}
	})
}
