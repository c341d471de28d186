package operations_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// slow is a mesh that receives the end of each room an hour after its beginning.
type slow struct{ simcluster.Operated }

func (s slow) Adopt(ctx context.Context, p *wire.Parts) (*wire.Parts, error) {
	first, rest := &wire.Parts{}, &wire.Parts{}
	for _, x := range p.Parts {
		half := len(x.Events) / 2
		first.Parts = append(first.Parts, &wire.Part{App: x.App, Room: x.Room, AfterSeq: x.AfterSeq, Events: x.Events[:half], State: x.State})
		rest.Parts = append(rest.Parts, &wire.Part{App: x.App, Room: x.Room, AfterSeq: x.AfterSeq + uint64(half), Events: x.Events[half:], State: x.State, Whole: x.Whole})
	}
	for {
		answer, err := s.Operated.Adopt(ctx, first)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(answer.Parts, func(x *wire.Part) bool { return x.Error != nil }) {
			break
		}
		time.Sleep(time.Second)
	}
	time.Sleep(time.Hour)
	return s.Operated.Adopt(ctx, rest)
}

// A large restore imports a room's data from two backups with a long delay between them. The
// restore must not be treated as abandoned meanwhile.
func TestRestoreTakesLong(t *testing.T) {
	t.Parallel()
	archive := blob.Folder(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "iad")
		w.Survive = geo.SurviveNone
		w.Start("iad-1")
		alice := w.Dial("alice", 0)
		w.Say(alice, "lobby", "hello", 20)
		a := backup.Open(archive, nil)
		m, err := a.Create(t.Context(), simcluster.Operated{TestNode: w.Nodes["iad-1"].Node}, backup.CreateOptions{})
		ok(t, err)
		w.Replace()
		time.Sleep(10 * time.Second) // the mesh is bootstrapped again
		done, err := a.Restore(t.Context(), slow{simcluster.Operated{TestNode: w.Nodes["iad-1"].Node}}, m, backup.RestoreOptions{})
		if err != nil || done.Rooms != 1 || done.Failures > 0 {
			t.Errorf("restored is %+v, %v", done, err)
		}
		if ack := w.Say(alice, "lobby", "after", 1); ack.Seq != 21 {
			t.Errorf("the next message is acked as %+v", ack)
		}
		_ = alice.Close()
		w.StopAll()
	})
}
