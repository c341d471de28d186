package mesh_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
)

func (w *world) uploadLabeled(c *client.Client, room, label string) client.File {
	w.t.Helper()
	f, err := c.Upload(w.t.Context(), room, label, "", bytes.NewReader(labeled(label)), nil)
	ok(w.t, err)
	return f
}

// Deleting an unrelated text, or an earlier message with the same file, leaves a scheduled file alone.
func TestScheduledFileSurvivesDeletions(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.startAll()
		alice := w.dial("alice", 0)
		defer closeAll(alice)
		again, seq := w.sendLabeled(alice, "lobby", "again")
		fresh := w.uploadLabeled(alice, "lobby", "fresh")
		for _, f := range []client.File{again, fresh} {
			say(t, alice, client.Later("alice", f.Message("lobby"), time.Now().Add(time.Hour)))
		}
		say(t, alice, recalling("lobby", say(t, alice, client.Message{Room: "lobby", Content: "see yuo"})))
		say(t, alice, recalling("lobby", seq))
		w.awaitFileCleanup()
		w.expectFile(alice, "lobby", again)
		w.expectFile(alice, "lobby", fresh)
	})
}
