package locality_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// chat sends to rooms often enough that each is checked again.
func (w *world) chat(c *client.Client, rooms ...string) {
	for range 4 {
		for _, room := range rooms {
			w.Say(c, room, "hello", 1)
		}
		time.Sleep(5 * time.Second)
	}
}

// From Singapore, Frankfurt is clearly nearer than São Paulo. Its lead over Virginia is close to the
// least gain for which a room moves.
var withFarRegion = []string{"fra", "gru", "sin"}

func TestOperatorsChoicesWin(t *testing.T) {
	inBothWorlds(t, withFarRegion, nil, func(t *testing.T, w *world) {
		w.MustChange(directory.Change{PutRule: directory.AppRule{App: "demo", Rule: directory.Rule{Pattern: "west/*", Homes: []string{"fra", "gru"}}}})
		simcluster.OperateFirst(w.World, admin.SetUserHomes, admin.SetUserHomesArgs{App: "demo", Users: []string{"cy"}, Home: "gru"})
		ann, cy := w.connect("ann", "sin-1"), w.connect("cy", "sin-1")
		ruled, pinned := w.named("west/room", "gru", itself), w.named("pinned", "fra", itself)
		w.chat(ann, "~fra/lobby", ruled, pinned)
		w.chat(cy, client.DirectRoom("ann", "cy"))
		w.expectIn("fra", "~fra/lobby", ruled) // of the rule's regions, Frankfurt is nearer
		w.expectIn("gru", client.InboxRoom("cy"), client.DirectRoom("ann", "cy"))
		w.expectIn("sin", pinned)
		if why := w.reason(pinned); !strings.Contains(why, "it follows its users: no allowed region is nearer") {
			t.Errorf("the reason is %q", why)
		}

		w.MoveDemoRoom(pinned, "fra") // the region of its hash needs a pin too
		w.Stop("fra-1")
		w.Start("fra-1")
		w.chat(ann, pinned)
		w.expectIn("fra", pinned)
		if why := w.reason(pinned); !strings.Contains(why, "is pinned") {
			t.Errorf("the reason is %q", why)
		}
		simcluster.OperateFirst(w.World, admin.UnpinRoom, admin.RoomHomeArgs{App: "demo", Room: pinned})
		w.chat(ann, pinned)
		w.awaitIn("sin", pinned)
	})
}

func TestHomeRegionsAreALimit(t *testing.T) {
	western := func(w *world) {
		w.also(func(n *simcluster.NodeSetup) { n.Config.Apps[0].Homes = []string{"fra", "gru"} })
	}
	inWorld(t, withFarRegion, western, func(t *testing.T, w *world) {
		room, ann := w.named("lobby", "gru", itself), w.connect("ann", "sin-1")
		w.chat(ann, room)
		w.expectIn("fra", room, client.InboxRoom("ann"))
		w.set("any_region=yes")
		w.chat(ann, room)
		w.awaitIn("sin", room)
	})
}

func TestBackendsRegionMovesNothing(t *testing.T) {
	inHomedWorld(t, threeRegions, nil, func(t *testing.T, w *world) {
		server, ofAnn, ofNobody := w.backend(), w.named("orders", "iad", itself), w.named("news", "iad", itself)
		w.connect("ann", "sin-1")
		for range 20 {
			simcluster.Say(t, server, client.Message{Room: ofAnn, Content: "ordered", ActAs: "ann"})
			simcluster.Say(t, server, client.Message{Room: ofNobody, Content: "news"})
			time.Sleep(time.Second)
		}
		w.expectIn("sin", ofAnn, client.InboxRoom("ann"))
		w.expectIn("iad", ofNobody)
	})
}

// With survive: region, Singapore's groups go on without it, so nothing but the policy keeps its rooms.
func TestFailoverMovesNothing(t *testing.T) {
	inWorld(t, threeRegions, func(w *world) { w.Survive = geo.SurviveRegion }, func(t *testing.T, w *world) {
		direct := client.DirectRoom("ann", "bo")
		w.connect("bo", "sin-1")
		w.chat(w.connect("ann", "sin-1"), direct)
		w.awaitIn("sin", direct, client.InboxRoom("ann"))
		w.hangUp()
		w.Kill("sin-1", 100)
		time.Sleep(15 * time.Second)
		ann, bo := w.connect("ann", "fra-1"), w.connect("bo", "fra-1")
		w.chat(ann, direct)
		w.Start("sin-1")
		w.chat(bo, direct)
		w.expectIn("sin", direct, client.InboxRoom("ann"), client.InboxRoom("bo"))

		w.hangUp() // new users who really are elsewhere are followed at once
		w.connect("bo", "fra-1")
		w.chat(w.connect("ann", "fra-1"), direct)
		w.awaitIn("fra", direct, client.InboxRoom("ann"))
	})
}

func TestUpgradedAppWaitsForItsOperator(t *testing.T) {
	inWorld(t, threeRegions, func(w *world) { w.Before = nil }, func(t *testing.T, w *world) {
		room, ann := w.named("lobby", "fra", itself), w.connect("ann", "sin-1")
		simcluster.SayMany(t, ann, 1000, func(i int) client.Message { return client.Message{Room: room, Content: fmt.Sprint(i)} })
		w.Say(ann, "~fra/fixed", "hello", 10)
		time.Sleep(time.Minute)
		w.expectIn("fra", room)

		p := simcluster.OperateFirst(w.World, admin.PreviewLocality, admin.PreviewLocalityArgs{App: "demo"})
		want := []admin.PlannedMove{{From: "fra", To: "sin", Rooms: 1, Sends: 1000}}
		if !slices.Equal(p.Moves, want) || p.Enabled || p.Sends != 1010 || p.Local != 0 || p.LocalAfter != 1000 || p.SavedMs < 100 {
			t.Errorf("the preview is %+v", p)
		}
		advised := func() bool {
			return slices.Contains(simcluster.Headlines(w.Diagnose("iad-1")), "info locality_off: app demo")
		}
		if !advised() {
			t.Errorf("the findings are %q", simcluster.Headlines(w.Diagnose("iad-1")))
		}

		w.set("locality=yes")
		w.awaitIn("sin", client.InboxRoom("ann")) // her session began before
		w.chat(ann, room)
		w.awaitIn("sin", room)
		w.Say(ann, room, "hello", 5)
		page := simcluster.Scrape(w.Nodes["sin-1"].Node)
		local, remote := simcluster.Value(t, page, `starling_region_sends_total{region="sin",room="local"}`), simcluster.Value(t, page, `starling_region_sends_total{region="sin",room="remote"}`)
		if local < 5 || remote < 1010 || local+remote != 1019 || advised() {
			t.Errorf("%v local and %v remote sends; still advised: %t", local, remote, advised())
		}
	})
}

// A cluster that borrows no voters waits for three nodes.
func TestNewRegionGetsItsUsersRooms(t *testing.T) {
	regions := []string{"fra", "fra", "fra", "sin", "sin", "sin", "cgk"}
	onlyFrankfurt := func(w *world) {
		w.also(func(n *simcluster.NodeSetup) { n.Config.Regions = []string{"fra"} })
		w.MaxFeatureLevel = int(directory.LevelRelease05)
		w.StartAll()
		w.Stop("sin-3")
	}
	inWorld(t, regions, onlyFrankfurt, func(t *testing.T, w *world) {
		hasGroups := func(region string) bool {
			return slices.ContainsFunc(w.First().Directory().Groups(), func(g directory.Group) bool { return g.Region == region })
		}
		w.Stop("sin-2")
		ann, kim := w.connect("ann", "sin-1"), w.connect("kim", "cgk-1")
		w.chat(ann, "singapore")
		time.Sleep(time.Minute)
		if hasGroups("sin") {
			t.Fatal("a region with one node has groups")
		}
		w.Start("sin-2")
		w.Start("sin-3")
		w.AwaitDirectory("groups in sin", func(*directory.State) bool { return hasGroups("sin") })
		w.awaitIn("sin", client.InboxRoom("ann"), client.InboxRoom("kim"))
		w.chat(ann, "singapore")
		w.chat(kim, "jakarta")
		w.awaitIn("sin", "singapore", "jakarta")
		if hasGroups("cgk") {
			t.Error("the PoP has groups")
		}
	})
}

// Frankfurt always has the old copy of some room.
func TestPlacementSettlesWhileRoomsMove(t *testing.T) {
	inBothWorlds(t, threeRegions, nil, func(t *testing.T, w *world) {
		ann := w.connect("ann", "sin-1")
		w.awaitIn("sin", client.InboxRoom("ann"))
		ctx, cancel := context.WithCancel(t.Context())
		var creating sync.WaitGroup
		defer creating.Wait()
		defer cancel()
		creating.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				ann.Send(t.Context(), client.Message{Room: w.named(fmt.Sprint("room", i), "fra", itself), Content: "hello"}, func(client.Ack, error) {})
				time.Sleep(3 * time.Second)
			}
		})
		time.Sleep(10 * time.Second)
		w.MustChange(directory.Change{PutRule: directory.AppRule{App: "demo", Rule: directory.Rule{Pattern: "west/*", Homes: []string{"iad"}}}})
		for end := time.Now().Add(time.Minute); ; time.Sleep(time.Second / 3) {
			info, err := simcluster.OperateOn(w.World, "fra-1", admin.SettlePlacement, admin.NoArgs{})
			if info.Settled {
				break
			}
			if time.Now().After(end) {
				t.Fatalf("the placement has not settled: %+v, %v", info, err)
			}
		}
	})
}

// Homes that differ leave a room to locality, and not in the global group that created it.
func TestUndecidedHomesLeaveTheGlobalGroups(t *testing.T) {
	inWorld(t, threeRegions, nil, func(t *testing.T, w *world) {
		w.awaitGlobalGroups()
		time.Sleep(45 * time.Second) // the regions borrow their voters
		homes := &simcluster.HomesWorld{World: w.World}
		w.MustChange(directory.Change{SetHomes: directory.UserHomes{App: "demo", InInboxes: true}})
		for user, home := range map[string]string{"ann": "sin", "bo": "iad"} {
			homes.SetHome(home, user)
			homes.ExpectHome(user, home)
		}
		ann, direct := w.connect("ann", "sin-1"), client.DirectRoom("ann", "bo")
		w.chat(ann, direct)
		w.awaitIn("sin", direct)
		homes.SetHome("fra", "bo")
		homes.ExpectHome("bo", "fra")
		w.expectIn("sin", direct)
	})
}
