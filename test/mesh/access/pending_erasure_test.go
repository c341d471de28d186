package access_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// importLog restores a part of an erasure log that has one event.
func importLog(w *simcluster.World, p *wire.Part) *wire.Error {
	p.App, p.Room, p.State = "demo", room.ErasedRoom, room.State{Epoch: 1, Head: 1, Access: room.Direct}.Append(nil)
	result, err := w.First().AdoptRooms(w.T.Context(), &wire.Parts{Parts: []*wire.Part{p}})
	ok(w.T, err)
	return result.Parts[0].Error
}

// A log that is partly restored cannot be read, although its group is reachable.
func TestPendingSendWaitsForTheErasureLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad")
		w.Survive = geo.SurviveNone
		w.Before = func(n *simcluster.NodeSetup) { n.Config.Apps[0].Homes = []string{"fra"} }
		w.StartAll()
		defer w.StopAll()
		near, far := w.Dial("odo", 0), w.Dial("mira", 1)
		defer simcluster.CloseAll(near, far)
		simcluster.Say(t, far, client.Message{Room: "lobby", Content: "first"})
		w.Net.Cut([]string{w.Host("iad-1")}, []string{w.Host("fra-1")})
		time.Sleep(20 * time.Second)
		simcluster.Say(t, far, client.Message{Room: "lobby", Content: "pending", Level: client.LevelAccepted})
		eraser := room.Parties(room.ErasedRoom)[0]
		first := &wire.Event{Seq: 1, User: eraser, Kind: wire.Kind_KIND_MESSAGE, TsMs: 1, ClientMsgId: "1"}
		if err := importLog(w, &wire.Part{Events: [][]byte{wire.EncodeEvent(first)}}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		w.Net.Heal()
		time.Sleep(40 * time.Second)
		if events := w.Events(near, "lobby"); len(events) != 1 {
			t.Errorf("without the log, the room has %+v", events)
		}

		// A last part with another digest discards the partial log.
		if err := importLog(w, &wire.Part{AfterSeq: 1, Whole: true}); err.GetCode() != wire.CodeConflict {
			t.Fatal(err)
		}
		time.Sleep(40 * time.Second)
		if events := w.Events(near, "lobby"); len(events) != 2 {
			t.Errorf("with the log, the room has %+v", events)
		}
	})
}
