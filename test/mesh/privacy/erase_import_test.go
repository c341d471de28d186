package privacy_test

import (
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A trial import is undone by an erasure and a deletion, and then repeated with the same old times.
func TestRestoreKeepsHistoryImportedAfterErasure(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.Before = simcluster.FastScans
		w.StartAll()
		backend, sent, archive := w.AsServer(), time.Now().Add(-simcluster.OneDay), backup.Open(blob.Folder(t.TempDir()), nil)
		importInto := func(name string) {
			simcluster.Say(t, backend, client.Message{Room: name, Kind: client.KindCreate, Access: client.AccessGroup, ActAs: "mira", Detail: &client.Detail{Sent: sent}})
			simcluster.Say(t, backend, client.Message{Room: name, Content: "signed", ActAs: "mira", Detail: &client.Detail{Sent: sent}})
		}
		importInto("trial")
		beforeErasure := w.MustBackUp(archive)
		simcluster.EraseUser(t, simcluster.Operating{World: w}, "mira")
		// The record of an earlier room with that ID, which has been purged.
		_, err := w.First().Parts.Router.SendWait(t.Context(), room.EraseRoom(room.Info{ID: room.ID{App: "demo", Room: "reused"}}))
		ok(t, err)
		time.Sleep(2 * time.Minute)
		beforeImport := time.Now()
		time.Sleep(time.Second)
		importInto("sales")
		importInto("reused")
		simcluster.CloseAll(backend)
		newest := w.MustBackUp(archive)

		restore := func(m *backup.Manifest, o backup.RestoreOptions, want ...string) {
			t.Helper()
			w.RepeatSetup()
			w.MustRestore(archive, m, o)
			time.Sleep(2 * time.Minute) // the cluster finishes erasures
			var got []string
			for _, name := range []string{"trial", "sales", "reused"} {
				if slices.Contains(w.First().ContentsOf(t, room.ID{App: "demo", Room: name}), "signed") {
					got = append(got, name)
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("the message is in %v, want %v", got, want)
			}
		}
		restore(newest, backup.RestoreOptions{}, "sales", "reused")
		restore(newest, backup.RestoreOptions{Until: beforeImport})
		restore(beforeErasure, backup.RestoreOptions{})
	})
}

func TestImportCreatesNoRoomBySending(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, _ *client.Client) {
		backend, old := w.AsServer(), &client.Detail{Sent: time.Now().Add(-time.Hour)}
		defer backend.Close()
		for _, kind := range []client.Kind{client.KindMessage, client.KindAction, client.KindJoin} {
			m := client.Message{Room: "board", Kind: kind, ActAs: "mira", Content: "salaries", Detail: old}
			if _, err := backend.Publish(t.Context(), m); wire.Code(err) != wire.CodeNotFound {
				t.Errorf("importing a %v into a missing room: %v", kind, err)
			}
		}
		direct := client.DirectRoom("mira", "odo")
		simcluster.Say(t, backend, client.Message{Room: direct, ActAs: "mira", Content: "hello", Detail: old})
		if seq := simcluster.Say(t, alice, client.Message{Room: "board", Content: "the app is open"}); seq != 1 {
			t.Errorf("the room already had %d events", seq-1)
		}
	})
}
