package operations_test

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
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// unfinishing imports the events of rooms, and fails before it opens them.
type unfinishing struct{ simcluster.Operated }

func (u unfinishing) Adopt(ctx context.Context, p *wire.Parts) (*wire.Parts, error) {
	for _, part := range p.Parts {
		part.Whole = false
	}
	_, err := u.Operated.Adopt(ctx, p)
	return nil, errors.Join(err, errors.New("interrupted"))
}

func hasPartialCopy(w *simcluster.World, node, room string) bool {
	_, partial := w.Nodes[node].Node.LivesIn("demo", room)
	return len(partial) > 0
}

func TestAbandonedRestoreFreesNames(t *testing.T) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	simcluster.WithCopies(t, "iad", func(t *testing.T, w *simcluster.World) {
		w.Survive = geo.SurviveNone
		w.StartAll()
		alice := w.Dial("alice", 0)
		defer alice.Close()
		w.Say(alice, "lobby", "hello", 3)
		m, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		w.Replace()
		time.Sleep(10 * time.Second)
		_, err = archive.Restore(t.Context(), unfinishing{simcluster.Operated{TestNode: w.First()}}, m, backup.RestoreOptions{})
		time.Sleep(5 * time.Minute)
		if err == nil || !hasPartialCopy(w, "iad-1", "lobby") {
			t.Fatalf("an interrupted restore must keep its rooms; it returned %v", err)
		}
		_, err = simcluster.OperateOn(w, "iad-1", admin.EndRestore, admin.EndRestoreArgs{App: "demo"})
		ok(t, err)
		w.ExpectNextSeq(alice, "lobby", 1)
	})
}

// abandonMove restarts the source while it copies the lobby to Singapore.
func abandonMove(w *simcluster.Travelling) {
	time.Sleep(15 * time.Second)
	node := w.First()
	go func() { _, _ = node.Operate(w.T.Context(), "rooms.move", "demo", simcluster.Lobby, "sin") }()
	for !hasPartialCopy(w.Story.World, "sin-1", simcluster.Lobby) {
		time.Sleep(time.Millisecond)
	}
	w.Kill("fra-1", 100)
	w.Start("fra-1")
	time.Sleep(15 * time.Second)
	if !hasPartialCopy(w.Story.World, "sin-1", simcluster.Lobby) {
		w.T.Error("the move was not abandoned")
	}
}

func TestErasureDiscardsAbandonedMove(t *testing.T) {
	t.Parallel()
	simcluster.Travel(t, func(w *simcluster.Travelling) {
		abandonMove(w)
		ctx, cancel := context.WithTimeout(w.T.Context(), 30*time.Second)
		defer cancel()
		_, err := erase.Said(ctx, simcluster.Operated{TestNode: w.First()}, "demo", "alice")
		if partial := hasPartialCopy(w.Story.World, "sin-1", simcluster.Lobby); err != nil || partial {
			w.T.Errorf("the erasure returns %v, and the target has a partial copy: %v", err, partial)
		}
	})
}

// A later placement makes lookups ask the target of an abandoned move first.
func TestAbandonedMoveFreesName(t *testing.T) {
	t.Parallel()
	simcluster.Travel(t, func(w *simcluster.Travelling) {
		abandonMove(w)
		for _, group := range []uint32{3, 2} {
			w.MustChange(directory.Change{PutException: directory.Exception{App: "demo", Room: simcluster.Lobby, Group: group}})
		}
		time.Sleep(2 * time.Minute)
		bob := w.Dial("bob", 2)
		defer bob.Close()
		w.ExpectNextSeq(bob, simcluster.Lobby, 4)
		if hasPartialCopy(w.Story.World, "sin-1", simcluster.Lobby) {
			w.T.Error("the target still has its partial copy")
		}
	})
}

// Once a room has departed, the target keeps its copy, whether or not the source answers.
func TestDepartedRoomIsNotAbandoned(t *testing.T) {
	t.Parallel()
	simcluster.Travel(t, func(w *simcluster.Travelling) {
		time.Sleep(15 * time.Second)
		w.Lost.Store(true)
		_, _ = w.First().Operate(w.T.Context(), "rooms.move", "demo", simcluster.Lobby, "sin") // it does not finish
		for second := range 270 {
			if second == 135 {
				w.Stop("fra-1")
			}
			if time.Sleep(time.Second); !hasPartialCopy(w.Story.World, "sin-1", simcluster.Lobby) {
				w.T.Errorf("the target discarded its copy after %d s", second)
				break
			}
		}
		w.Lost.Store(false)
		w.Start("fra-1")
		w.ExpectNextSeq(w.Alice, simcluster.Lobby, 4)
	})
}
