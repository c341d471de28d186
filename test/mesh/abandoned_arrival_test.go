package mesh_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/wire"
)

// unfinishing imports the events of rooms, and fails before it opens them.
type unfinishing struct{ operated }

func (u unfinishing) Adopt(ctx context.Context, p *wire.Parts) (*wire.Parts, error) {
	for _, part := range p.Parts {
		part.Whole = false
	}
	_, err := u.operated.Adopt(ctx, p)
	return nil, errors.Join(err, errors.New("interrupted"))
}

func (w *world) hasPartialCopy(node, room string) bool {
	_, partial := w.nodes[node].node.LivesIn("demo", room)
	return len(partial) > 0
}

func TestAbandonedRestoreFreesNames(t *testing.T) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	withCopies(t, "iad", func(t *testing.T, w *world) {
		w.survive = geo.SurviveNone
		w.startAll()
		alice := w.dial("alice", 0)
		defer alice.Close()
		w.say(alice, "lobby", "hello", 3)
		m, err := archive.Create(t.Context(), operated{w.first()}, backup.CreateOptions{})
		ok(t, err)
		w.replace()
		time.Sleep(10 * time.Second)
		_, err = archive.Restore(t.Context(), unfinishing{operated{w.first()}}, m, backup.RestoreOptions{})
		time.Sleep(5 * time.Minute)
		if err == nil || !w.hasPartialCopy("iad-1", "lobby") {
			t.Fatalf("an interrupted restore must keep its rooms; it returned %v", err)
		}
		_, err = operateOn(w, "iad-1", admin.EndRestore, admin.EndRestoreArgs{App: "demo"})
		ok(t, err)
		w.expectNextSeq(alice, "lobby", 1)
	})
}

// The source restarts during the copy. A later placement makes lookups ask the target first.
func TestAbandonedMoveFreesName(t *testing.T) {
	t.Parallel()
	travel(t, func(w *travelling) {
		time.Sleep(15 * time.Second)
		node := w.first()
		go func() { _, _ = node.Operate(w.t.Context(), "rooms.move", "demo", lobby, "sin") }()
		for !w.hasPartialCopy("sin-1", lobby) {
			time.Sleep(time.Millisecond)
		}
		w.kill("fra-1", 100)
		w.start("fra-1")
		time.Sleep(15 * time.Second)
		if !w.hasPartialCopy("sin-1", lobby) {
			w.t.Error("the move was not abandoned")
		}
		for _, group := range []uint32{3, 2} {
			w.mustChange(directory.Change{PutException: directory.Exception{App: "demo", Room: lobby, Group: group}})
		}
		time.Sleep(2 * time.Minute)
		bob := w.dial("bob", 2)
		defer bob.Close()
		w.expectNextSeq(bob, lobby, 4)
		if w.hasPartialCopy("sin-1", lobby) {
			w.t.Error("the target still has its partial copy")
		}
	})
}

// Once a room has departed, the target keeps its copy, whether or not the source answers.
func TestDepartedRoomIsNotAbandoned(t *testing.T) {
	t.Parallel()
	travel(t, func(w *travelling) {
		time.Sleep(15 * time.Second)
		w.lost.Store(true)
		_, _ = w.first().Operate(w.t.Context(), "rooms.move", "demo", lobby, "sin") // it does not finish
		for second := range 270 {
			if second == 135 {
				w.stop("fra-1")
			}
			if time.Sleep(time.Second); !w.hasPartialCopy("sin-1", lobby) {
				w.t.Errorf("the target discarded its copy after %d s", second)
				break
			}
		}
		w.lost.Store(false)
		w.start("fra-1")
		w.expectNextSeq(w.alice, lobby, 4)
	})
}
