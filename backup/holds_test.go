package backup

import (
	"testing"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A hold does not bring back what the cluster deleted before it.
func TestHoldKeepsOnlyUndeletedContent(t *testing.T) {
	id := room.ID{App: "acme", Room: "dispute"}
	forward := room.Event{Seq: 5, TS: 1, Kind: room.Message, User: "alice", Content: "text", Detail: &room.Detail{Forward: &room.Forward{User: "bob"}}}
	for name, c := range map[string]struct {
		kind   room.Kind
		detail room.Detail
		kept   bool
	}{
		"deleted":             {room.Recall, room.Detail{Target: 5}, false},
		"deleted in a range":  {room.Recall, room.Detail{Target: 4, Upto: 5}, false},
		"expired":             {room.Expire, room.Detail{Target: 1, Upto: 5}, false},
		"erased":              {room.Recall, room.Detail{Target: 5, Subject: "bob"}, false},
		"interrupted erasure": {room.Recall, room.Detail{Target: 1, Upto: 4, Subject: "bob"}, true},
		"only reactions":      {room.Recall, room.Detail{Target: 1, Upto: 6, Subject: "bob", Undo: true}, true},
		"another user":        {room.Recall, room.Detail{Target: 1, Upto: 6, Subject: "carol"}, true},
	} {
		r := &restoration{holds: map[room.ID]*legalHold{}}
		r.noteHold(id, &room.Event{Seq: 8, TS: 3, Kind: room.Set, Content: "lawsuit", Detail: &room.Detail{Key: room.SettingHold}})
		r.holds[id].noteDeletion(&room.Event{Seq: 7, Kind: c.kind, Detail: &c.detail})
		if got := r.holds[id].keep(id, forward, room.Erased{"bob": 2}); got != c.kept {
			t.Errorf("%s: kept = %v, want %v", name, got, c.kept)
		}
	}
}

func TestHoldOfAnotherHistoryIsIgnored(t *testing.T) {
	id, f, other := room.ID{App: "acme", Room: "lobby"}, newFake(), newFake()
	f.send(id.App, id.Room, 1)
	other.room(id).apply(room.Command{ID: id, User: "bob", ClientMsgID: "1", Kind: room.Message, Content: "other", Access: room.Open}, 1)
	hold := wire.EncodeRoomEvent(&room.Event{Seq: 2, Kind: room.Set, Content: "lawsuit", Detail: &room.Detail{Key: room.SettingHold}})
	for later, want := range map[*fake]int{f: 1, other: 0} {
		r := &restoration{holds: map[room.ID]*legalHold{}, archived: map[room.ID]archivedRoom{id: {state: f.room(id).state}}}
		s := historyScan{r: r, kinds: []wire.Kind{wire.Kind_KIND_SET}, each: r.noteHold, diverged: map[room.ID]bool{}}
		s.visitLater(id, &wire.Part{Events: later.room(id).events})
		s.visitLater(id, &wire.Part{AfterSeq: 1, Events: [][]byte{hold}})
		if len(r.holds) != want {
			t.Errorf("found %d holds, want %d", len(r.holds), want)
		}
	}
}
