package access_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func TestHiddenHistoryShowsNoAuthorOrTime(t *testing.T) {
	inTeam(t, func(t *testing.T, w team) {
		simcluster.Say(t, w.bob, setting("board", "history_visibility", "joined"))
		time.Sleep(time.Minute)
		between := time.Now()
		old := simcluster.Say(t, w.cy, client.Message{Room: "board", Content: "staff only"})
		time.Sleep(time.Minute)
		floor := simcluster.Say(t, w.backend(), as("ann", client.Message{Room: "board", Kind: client.KindJoin}))
		edit := &client.Detail{Target: old}
		simcluster.Say(t, w.cy, client.Message{Room: "board", Kind: client.KindEdit, Content: "staff", Detail: edit})

		page, err := w.ann.History(t.Context(), "board", 0, 0)
		if err != nil || len(page.Events) != int(floor)+1 {
			t.Fatalf("got %+v, %v", page, err)
		}
		for i, e := range page.Events[:floor-1] {
			want := client.Event{Room: "board", Seq: uint64(i) + 1, Time: time.UnixMilli(0), Removed: true}
			if e.Kind == client.KindSet { // a current setting
				want.Kind, want.Content, want.Removed, want.Detail = e.Kind, "joined", false, e.Detail
			}
			if !reflect.DeepEqual(e, want) {
				t.Errorf("a newcomer gets %+v", e)
			}
		}
		if e := page.Events[floor]; e.User != "" || e.Content != "" {
			t.Errorf("the edit of a hidden message is %+v", e)
		}
		byTime := &wire.History{FromMs: between.UnixMilli(), User: "ann"}
		board := room.ID{App: "demo", Room: "board"}
		found, err := w.First().Parts.Router.Read(t.Context(), board, byTime, wire.PageBytes)
		if err != nil || found.Events[0].Seq != floor {
			t.Errorf("a search by time reveals a hidden event: %v, %v", found, err)
		}
	})
}
