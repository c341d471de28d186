package rooms

import (
	"fmt"
	"testing"

	"github.com/starling-im/starling/api/admin"
)

func TestFoundRoomsEndWhereAllReplicasHaveSearched(t *testing.T) {
	got := mergeFound([]admin.FoundRooms{
		{Rooms: []admin.RoomInfo{{Room: "b"}, {Room: "x"}}}, {Rooms: []admin.RoomInfo{{Room: "b"}, {Room: "m"}}, Next: "m"}, {Next: "y"},
	}, "a")
	if len(got.Rooms) != 2 || got.Rooms[1].Room != "m" || got.Next != "m" {
		t.Errorf("got %+v, want b and m", got)
	}
	var many admin.FoundRooms
	for i := range maxFoundRooms + 1 {
		many.Rooms = append(many.Rooms, admin.RoomInfo{Room: fmt.Sprintf("%03d", i)})
	}
	if got := mergeFound([]admin.FoundRooms{many}, ""); len(got.Rooms) != maxFoundRooms || got.Next != "099" {
		t.Errorf("a full page has %d rooms, and ends at %q", len(got.Rooms), got.Next)
	}
	if after := skipPrivate("inbox/ana"); after < "inbox/王" || after > "j" || skipPrivate("team/a") != "team/a" {
		t.Errorf("after an inbox, the search continues at %q", after)
	}
}
