package mesh_test

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/wire"
)

// A forwarded file opens in its new room only if the sender could download it, and
// outlives the original message.
func TestForwardedFile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad")
		for _, p := range w.peers {
			w.start(p.ID)
		}
		alice, bob, eve := w.dial("alice", 0), w.dial("bob", 1), w.dial("eve", 1)
		defer closeAll(alice, bob, eve)
		time.Sleep(time.Minute) // until the feature level has risen
		dm, content := client.DirectRoom("alice", "bob"), grain(7, 1000)
		f, seq := w.send(alice, dm, "plan.bin", content)
		m := f.Message("")
		sendAs := func(claims edge.Claims, room, actAs string) {
			b := w.backend(w.key, claims, 1)
			defer b.http.CloseIdleConnections()
			_, err := b.SendMessage(t.Context(), &apiv1.SendMessageRequest{Room: room, Type: m.Type, Content: m.Content, ActAs: actAs})
			ok(t, err)
		}
		say(t, eve, f.Message("by-outsider"))
		sendAs(server, "for-outsider", "eve")
		sendAs(edge.Claims{User: "bob", Rooms: map[string][]string{"by-limited-token": {"read", "send"}}}, "by-limited-token", "")
		for _, room := range []string{"by-outsider", "for-outsider", "by-limited-token"} {
			if got, err := download(eve, room, f.ID); wire.Code(err) != wire.CodeNotFound {
				t.Errorf("%s: got %d bytes, %v; want not_found", room, len(got), err)
			}
		}

		f.Name = "renamed.bin"
		// This message names no file name, so it comes while only one room has the file.
		say(t, bob, client.Message{Room: "nested", Content: `{"attachments":[{"file_id": "` + f.ID + `"}]}`})
		say(t, bob, f.Message("by-member"))
		sendAs(server, "for-member", "bob")
		say(t, alice, client.Message{Room: dm, Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})
		expectFiles := func() {
			for room, name := range map[string]string{"by-member": "renamed.bin", "nested": "plan.bin", "for-member": "plan.bin"} {
				var got bytes.Buffer
				if info, err := eve.Download(t.Context(), room, f.ID, &got, nil); err != nil || info.Name != name || !bytes.Equal(got.Bytes(), content) {
					t.Errorf("%s: got %q with %d bytes, %v", room, info.Name, got.Len(), err)
				}
			}
		}
		expectFiles()
		w.awaitFileCleanup()
		expectFiles()
		w.stopAll()
	})
}

// Erasing a user deletes the user's files on all nodes before it returns.
func TestErasureDeletesFilesAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad")
		for _, p := range w.peers {
			w.start(p.ID)
		}
		alice, bob := w.dial("alice", 0), w.dial("bob", 1)
		defer closeAll(alice, bob)
		time.Sleep(time.Minute) // until the feature level has risen
		shared, _ := w.send(alice, "lobby", "alice.bin", grain(8, 1000))
		before := w.stored()
		w.send(bob, "lobby", "bob.bin", grain(8, 1000))
		w.send(bob, "lobby", "own.bin", grain(9, 1000))
		closeAll(bob)
		_, err := erase.Said(t.Context(), operating{w}, "demo", "bob")
		ok(t, err)
		if n := w.stored(); n != before {
			t.Errorf("%d objects are stored, want %d", n, before)
		}
		if f := query[client.File](t, alice, "files.show", "lobby", shared.ID); f.Name != "alice.bin" {
			t.Errorf("the shared file is named %q", f.Name)
		}
		w.stopAll()
	})
}
