package locality_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A room and an inbox have left Frankfurt, and have not arrived in Singapore.
func TestListingsMissNoMovingRoom(t *testing.T) {
	var held atomic.Bool
	holdArrivals := func(w *world) { w.also(func(n *simcluster.NodeSetup) { n.DropArrival = held.Load }) }
	inBothWorlds(t, threeRegions, holdArrivals, func(t *testing.T, w *world) {
		ctx, server := t.Context(), w.backend()
		ann, team := w.named("ann", "fra", client.InboxRoom), w.named("team", "fra", itself)
		member, stranger := w.connect("bob", "sin-1"), w.connect("eve", "iad-1")
		w.awaitIn("sin", client.InboxRoom("bob"))
		w.awaitIn("iad", client.InboxRoom("eve"))
		_, err := admin.SetProfile.Call(ctx, server, admin.SetProfileArgs{User: ann, Update: admin.ProfileUpdate{Name: new("Maria Lim")}})
		ok(t, err)

		held.Store(true)
		member.Send(ctx, client.Message{Room: team, Kind: client.KindCreate, Access: client.AccessGroup}, func(client.Ack, error) {})
		simcluster.Say(t, member, client.Message{Room: team, Kind: client.KindSet, Content: "Harbour crew", Detail: &client.Detail{Key: "title"}})
		w.connect(ann, "sin-1")
		time.Sleep(5 * time.Second)
		if regions := append(w.regionsOf(team), w.regionsOf(client.InboxRoom(ann))...); len(regions) > 0 {
			t.Fatalf("the rooms have not departed from %v", regions)
		}

		isTeam := func(r admin.RoomInfo) bool { return r.Room == team && r.Region == "sin" }
		for c, want := range map[*client.Client]bool{server: true, member: true, stranger: false} {
			if rooms, err := admin.Rooms.Call(ctx, c, admin.RoomsArgs{}); err != nil || slices.ContainsFunc(rooms, isTeam) != want {
				t.Errorf("the rooms are %v, %v; want %s among them: %t", rooms, err, team, want)
			}
		}
		if found, err := admin.FindRooms.Call(ctx, server, admin.FindRoomsArgs{Query: "harbour"}); !slices.ContainsFunc(found.Rooms, isTeam) {
			t.Errorf("the title finds %v, %v", found, err)
		}
		for _, query := range []string{"", "ann", "maria"} {
			page, err := admin.ListUsers.Call(ctx, server, admin.ListUsersArgs{Query: query})
			if !slices.ContainsFunc(page.Users, func(p admin.Profile) bool { return p.Name == "Maria Lim" }) {
				t.Errorf("the query %q finds %v, %v", query, page, err)
			}
		}

		// A listing may read Singapore just before the arrival, and Frankfurt two seconds later.
		held.Store(false)
		for end := time.Now().Add(time.Minute); len(w.regionsOf(team)) == 0 && time.Now().Before(end); {
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(2 * time.Second)
		if !w.inTransit(team) {
			t.Error("the old copy is already gone")
		}
		w.awaitIn("sin", team)
	})
}
