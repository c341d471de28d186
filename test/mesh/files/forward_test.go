package files_test

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// A forwarded file opens in its new room only if the sender could download it, and
// outlives the original message.
func TestForwardedFile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad")
		w.StartAll()
		alice, bob, eve := w.Dial("alice", 0), w.Dial("bob", 1), w.Dial("eve", 1)
		defer simcluster.CloseAll(alice, bob, eve)
		time.Sleep(time.Minute) // until the feature level has risen
		dm, content := client.DirectRoom("alice", "bob"), simcluster.Grain(7, 1000)
		f, seq := w.Send(alice, dm, "plan.bin", content)
		m := f.Message("")
		sendAs := func(claims edge.Claims, room, actAs string) {
			b := w.Backend(w.Key, claims, 1)
			defer b.HTTP.CloseIdleConnections()
			_, err := b.SendMessage(t.Context(), &apiv1.SendMessageRequest{Room: room, Type: m.Type, Content: m.Content, ActAs: actAs})
			ok(t, err)
		}
		simcluster.Say(t, eve, f.Message("by-outsider"))
		sendAs(simcluster.Server, "for-outsider", "eve")
		sendAs(edge.Claims{User: "bob", Rooms: map[string][]string{"by-limited-token": {"read", "send"}}}, "by-limited-token", "")
		for _, room := range []string{"by-outsider", "for-outsider", "by-limited-token"} {
			if got, err := simcluster.Download(eve, room, f.ID); wire.Code(err) != wire.CodeNotFound {
				t.Errorf("%s: got %d bytes, %v; want not_found", room, len(got), err)
			}
		}

		f.Name = "renamed.bin"
		// This message names no file name, so it comes while only one room has the file.
		simcluster.Say(t, bob, client.Message{Room: "nested", Content: `{"attachments":[{"file_id": "` + f.ID + `"}]}`})
		simcluster.Say(t, bob, f.Message("by-member"))
		sendAs(simcluster.Server, "for-member", "bob")
		simcluster.Say(t, alice, client.Message{Room: dm, Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})
		expectFiles := func() {
			for room, name := range map[string]string{"by-member": "renamed.bin", "nested": "plan.bin", "for-member": "plan.bin"} {
				var got bytes.Buffer
				if info, err := eve.Download(t.Context(), room, f.ID, &got, nil); err != nil || info.Name != name || !bytes.Equal(got.Bytes(), content) {
					t.Errorf("%s: got %q with %d bytes, %v", room, info.Name, got.Len(), err)
				}
			}
		}
		expectFiles()
		w.AwaitFileCleanup()
		expectFiles()
		w.StopAll()
	})
}

// Erasing a user deletes the user's files on all nodes before it returns.
func TestErasureDeletesFilesAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 1)
		defer simcluster.CloseAll(alice, bob)
		time.Sleep(time.Minute) // until the feature level has risen
		shared, _ := w.Send(alice, "lobby", "alice.bin", simcluster.Grain(8, 1000))
		before := w.Stored()
		w.Send(bob, "lobby", "bob.bin", simcluster.Grain(8, 1000))
		w.Send(bob, "lobby", "own.bin", simcluster.Grain(9, 1000))
		simcluster.CloseAll(bob)
		_, err := erase.Said(t.Context(), simcluster.Operating{World: w}, "demo", "bob")
		ok(t, err)
		if n := w.Stored(); n != before {
			t.Errorf("%d objects are stored, want %d", n, before)
		}
		if f := simcluster.Query[client.File](t, alice, "files.show", "lobby", shared.ID); f.Name != "alice.bin" {
			t.Errorf("the shared file is named %q", f.Name)
		}
		w.StopAll()
	})
}
