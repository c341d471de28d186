package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

func expectEqual(t *testing.T, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %#v, want %#v", got, want)
	}
}

func TestStandardNamesOfValues(t *testing.T) {
	kinds := []Kind{KindDeleteMessage, KindDeleteRoom, KindSetRole, KindInboxUpdate, KindSchedule, KindPresenceVisibility, KindMemberMetadata}
	expectEqual(t, fmt.Sprint(kinds), "[recall delete appoint news later seen describe]")
	expectEqual(t, PresenceUnknown, Presence{}.Own)
	expectEqual(t, []any{MessageState{}, MessagePreview{}, ReadReceipt{}}, []any{Fold{}, Glimpse{}, Reader{}})

	m, at := Message{Room: "r", Content: "hi"}, time.UnixMilli(7)
	pinned, metadata := Conversation{Room: "r", Pinned: true}, json.RawMessage(`{"a":1}`)
	expectEqual(t, ScheduledMessage("bob", m, at), Later("bob", m, at))
	expectEqual(t, ConversationUpdate("bob", MarkPinned, pinned), Marking("bob", MarkPinned, pinned))
	expectEqual(t, PresenceVisibilityUpdate("bob", SeenByRooms), SeenBy("bob", SeenByRooms))
	expectEqual(t, MemberMetadataUpdate("r", "bob", metadata), Describing("r", "bob", metadata))
}

func TestStandardNamesOfRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeCluster(t)
		w.query = wire.Errorf(wire.CodeForbidden, "receipts are off")
		w.addMessages("r", "one", "two", "three")
		c := w.dial()
		if e, err := c.Event(t.Context(), "r", 2); err != nil || e.Content != "two" {
			t.Errorf("Event = %+v, %v", e, err)
		}
		if _, err := c.ReadReceipts(t.Context(), "r"); !errors.Is(err, ErrForbidden) {
			t.Errorf("ReadReceipts = %v, want the node's error", err)
		}
		q := receivedFrames(w, (*wire.Frame).GetQuery)[0]
		expectEqual(t, fmt.Sprint(q.What, q.Args), "rooms.readers[r]")
		w.cutAll()
		synctest.Wait()
		expectEqual(t, c.Disconnects(), Disconnects{Lost: 1})
	})
}

func TestStandardNamesOfSignals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeCluster(t)
		c := w.dial()
		batches := make(chan EphemeralBatch, 1)
		s, err := c.Room("r").Subscribe(t.Context(), WithEphemeral(func(b EphemeralBatch) { batches <- b }))
		err = errors.Join(err, c.SendEphemeral("r", "one"), c.SendEphemeralAs("bob", "r", "two"), c.SetPresence(Presence{Own: Away}))
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		var sent [][]string
		for _, signal := range receivedFrames(w, (*wire.Frame).GetSignal) {
			sent = append(sent, []string{signal.ActAs, signal.Room, signal.Live})
		}
		expectEqual(t, sent, [][]string{{"", "r", "one"}, {"bob", "r", "two"}})
		expectEqual(t, receivedFrames(w, (*wire.Frame).GetPresence)[0].Own, wire.State_STATE_AWAY)

		w.broadcast(&wire.Frame{Body: &wire.Frame_Signals{Signals: &wire.Signals{
			Follow: s.sub.id, Live: []*wire.Line{{User: "bob", Content: "hi", TsMs: 7}},
		}}})
		expectEqual(t, (<-batches).Lines, []EphemeralMessage{{User: "bob", Content: "hi", Time: time.UnixMilli(7)}})
	})
}
