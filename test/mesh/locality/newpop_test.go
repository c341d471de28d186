package locality_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

// addOldUsers records that users have connected in a region for a month.
func (w *world) addOldUsers(home string, users ...string) {
	value, err := json.Marshal(geo.Whereabouts{}.Seen(home, time.Now().AddDate(0, -1, 0)))
	ok(w.T, err)
	for _, user := range users {
		_, err := w.First().Parts.Router.SendWait(w.T.Context(), room.PutRecord("demo", user, room.RecordRegion, "1", string(value)))
		ok(w.T, err)
	}
}

func TestOldUsersFollowAPoPThatOpensOrCloses(t *testing.T) {
	singaporeLater := func(w *world) {
		w.also(func(n *simcluster.NodeSetup) { n.Config.Regions = []string{"fra", "iad", "gru"} })
	}
	inWorld(t, []string{"fra", "iad", "gru", "sin"}, singaporeLater, func(t *testing.T, w *world) {
		follows := func(user, region string) {
			t.Helper()
			w.expectMove(client.InboxRoom(user), region, time.Now(), 8*time.Second)
		}
		w.awaitGlobalGroups()
		w.addOldUsers("fra", "waiting", "resident", "traveller")
		w.connect("waiting", "sin-1")
		w.connect("native", "sin-1")
		time.Sleep(3 * time.Second)
		if w.First().Parts.Cluster.HasOwnGroups("sin") {
			t.Fatal("Singapore has opened too early")
		}
		w.AwaitDirectory("a group in sin", func(*directory.State) bool { return w.First().Parts.Cluster.HasOwnGroups("sin") })
		follows("waiting", "sin")
		follows("native", "sin")
		for _, user := range []string{"resident", "traveller"} {
			w.connect(user, "sin-1")
			follows(user, "sin")
		}
		w.hangUp()
		time.Sleep(15 * time.Second)
		w.connect("traveller", "fra-1")
		follows("traveller", "fra")

		simcluster.OperateFirst(w.World, admin.AddGroups, admin.AddGroupsArgs{ID: "further", Region: "iad", Count: 1})
		w.connect("traveller", "iad-1")
		time.Sleep(5 * time.Second)
		w.expectIn("fra", client.InboxRoom("traveller"))

		w.clients = append(w.clients, w.Dial("waiting", w.PeerIndex("sin-1"), w.PeerIndex("gru-1"))) // it resumes there
		w.MustChange(directory.Change{CloseRegion: directory.Closure{Region: "sin", Successors: []string{"fra"}}})
		time.Sleep(20 * time.Second)
		w.Kill("sin-1", 100)
		time.Sleep(20 * time.Second)
		w.connect("resident", "gru-1")
		time.Sleep(3 * time.Second)
		w.expectIn("fra", client.InboxRoom("resident"), client.InboxRoom("waiting"))
		w.MustChange(directory.Change{RevokeNode: "sin-1"})
		follows("resident", "gru")
		follows("waiting", "gru")
	})
}

// Singapore's group begins with one voter, so it is less safe than Frankfurt's.
func TestNewRoomWaitsForItsRegionsVoters(t *testing.T) {
	onlyFrankfurt := func(w *world) { w.also(func(n *simcluster.NodeSetup) { n.Config.Regions = []string{"fra"} }) }
	inWorld(t, []string{"fra", "fra", "fra", "iad", "sin"}, onlyFrankfurt, func(t *testing.T, w *world) {
		w.awaitGlobalGroups()
		simcluster.OperateFirst(w.World, admin.AddGroups, admin.AddGroupsArgs{ID: "early", Region: "sin", Count: 1})
		time.Sleep(2 * time.Second)
		w.Say(w.connect("ann", "sin-1"), "lobby", "hello", 1)
		time.Sleep(2 * time.Second)
		if why := w.reason("lobby"); !strings.Contains(why, "the group in sin does not have its voters yet") {
			t.Errorf("the room is in %v, because %s", w.regionsOf("lobby"), why)
		}
		w.awaitIn("sin", "lobby", client.InboxRoom("ann"))
	})
}
