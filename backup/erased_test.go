package backup

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// erase records a user's erasure.
func (f *fake) erase(app, user string) {
	f.now += 1000
	c := room.Erase(app, user, "erase "+user)
	f.room(c.ID).apply(c, f.now)
}

// recordingMesh accepts every import and records the message texts.
type recordingMesh struct {
	acceptingMesh
	texts map[string]string // by room
}

func (k recordingMesh) Adopt(ctx context.Context, p *wire.Parts) (*wire.Parts, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, x := range p.Parts {
		for _, b := range x.Events {
			e, err := wire.DecodeEvent(b)
			if err != nil {
				return nil, err
			}
			k.texts[x.Room] += e.Content + ","
		}
	}
	return k.acceptingMesh.Adopt(ctx, p)
}

// A user who was erased after a backup stays erased in a restore, if the cluster or a later backup
// records the erasure. Messages sent after the erasure are restored.
func TestErasedStayErased(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		f, a := newFake("acme", "beta"), Open(blob.Folder(dir), nil)
		f.send("acme", "lobby", 2)
		f.send("acme", room.InboxID("alice"), 1) // an ordinary room to the fake
		f.send("beta", "other", 1)
		before := create(t, a, f, CreateOptions{})
		restore := func(m *Manifest, into *fake, lobby string, unknown int) {
			t.Helper()
			k := recordingMesh{acceptingMesh{into}, map[string]string{}}
			done, err := a.Restore(t.Context(), k, m, RestoreOptions{})
			if err != nil || done.Failures > 0 || len(done.Unknown) != unknown {
				t.Errorf("%+v, %v", done, err)
			}
			if k.texts["lobby"] != lobby || k.texts["other"] != "other 1," {
				t.Errorf("restored texts: %q", k.texts)
			}
			if _, inbox := k.texts[room.InboxID("alice")]; inbox && !strings.Contains(lobby, "lobby 1") {
				t.Error("there is still an inbox")
			}
		}
		restore(before, newFake(), "lobby 1,lobby 2,", 0)
		knows := newFake("acme")
		knows.now = f.now
		knows.erase("acme", "alice")
		restore(before, knows, ",,", 0)

		f.erase("acme", "alice")
		f.send("acme", "lobby", 1)
		after := create(t, a, f, CreateOptions{})
		restore(before, newFake(), ",,", 0)
		restore(after, newFake(), ",,lobby 3,", 0)
		ok(t, os.Remove(filepath.Join(dir, "objects", after.Layers[1].Index[0].Hash)))
		restore(before, newFake(), "lobby 1,lobby 2,", 1)
	})
}
