package operations_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// told checks that a subscriber is notified of the room's new epoch.
func told(w *simcluster.World, follow *client.Follow) {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(w.T.Context(), time.Minute)
	defer cancel()
	changed := (*client.EpochChanged)(nil)
	if e, err := follow.Next(ctx); !errors.As(err, &changed) || changed.Old != 1 || changed.New < 1000 {
		w.T.Errorf("who followed gets %+v, %v", e, err)
	}
}

// A mesh is lost with all its disks and restored into an empty one. Histories are identical byte
// for byte, a retry of an earlier send gets the original ack, and subscribers are notified of the
// room's new epoch.
func TestFault30RestoreIntoEmptyMesh(t *testing.T) {
	t.Parallel()
	archive := blob.Folder(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		alice, bob := w.Dial("alice", 0, 1, 2), w.Dial("bob", 1, 0, 2)
		rooms := []string{"lobby", "~iad/kitchen", "~sin/den"}
		for i, room := range rooms {
			w.Say(alice, room, "before", 10*(i+1))
		}
		_, err := alice.Create(t.Context(), "board", client.AccessMembers)
		ok(t, err)
		w.Say(alice, "board", "minutes", 250)
		ok(t, w.Nodes["fra-1"].Node.Change(t.Context(), "acme", directory.Change{PutApp: directory.App{Name: "acme", Homes: []string{"fra"}}}))
		a := backup.Open(archive, nil)
		first, err := a.Create(t.Context(), simcluster.Operated{TestNode: w.Nodes["sin-1"].Node}, backup.CreateOptions{})
		ok(t, err)
		_, err = (&simcluster.Story{World: w}).MoveTo("~sin/den", "fra") // the move adds nothing new to back up
		ok(t, err)
		id := w.Say(bob, "lobby", "again", 5).ID
		time.Sleep(time.Minute)
		m, err := a.Create(t.Context(), simcluster.Operated{TestNode: w.Nodes["iad-1"].Node}, backup.CreateOptions{})
		ok(t, err)
		// The count includes Alice's inbox, which receives updates from the board.
		if first.Rooms != 5 || first.Events <= 311 || m.New.Events < 5 || m.New.Rooms > 2 || len(m.Lacks) > 0 {
			t.Errorf("the first has %d events of %d rooms, and the second adds %+v and lacks %q", first.Events, first.Rooms, m.New, m.Lacks)
		}
		want := map[string][]client.Event{}
		for _, room := range append(rooms, "board") {
			want[room] = w.Events(alice, room)
		}
		follow := w.Followed(bob, "lobby", len(want["lobby"]))

		w.Replace()
		w.InterruptedRestore("sin-1", "lobby")
		done, err := a.Restore(t.Context(), simcluster.Operated{TestNode: w.Nodes["iad-1"].Node}, m, backup.RestoreOptions{})
		if err != nil || done.Rooms != 4 || done.Failures != 1 || !strings.Contains(done.Failed[0].Why, "restore it again") || !slices.Equal(done.Apps, []string{"acme"}) {
			t.Errorf("restored is %+v, %v", done, err)
		}
		done, err = a.Restore(t.Context(), simcluster.Operated{TestNode: w.Nodes["fra-1"].Node}, m, backup.RestoreOptions{})
		if err != nil || done.Rooms != 1 || done.Present != 4 || done.Failures > 0 || len(done.Apps) > 0 {
			t.Errorf("restored again is %+v, %v", done, err)
		}
		for room, events := range want {
			if got := w.Events(alice, room); !slices.Equal(got, events) {
				t.Errorf("%s has %d events, not the %d of before", room, len(got), len(events))
			}
		}
		told(w, follow)
		ack, err := bob.Publish(t.Context(), client.Message{Room: "lobby", ID: id, Content: "again 5"})
		if err != nil || !ack.Duplicate || ack.Seq != 15 {
			t.Errorf("what was sent before is acked as %+v, %v", ack, err)
		}
		if _, err := bob.Publish(t.Context(), client.Message{Room: "board", Content: "let me in"}); !errors.Is(err, client.ErrNotMember) {
			t.Errorf("who was no member: %v", err)
		}
		if ack := w.Say(alice, "board", "after", 1); ack.Seq != 252 || ack.Epoch <= 1 {
			t.Errorf("the next message is acked as %+v", ack)
		}
		for _, c := range []*client.Client{alice, bob} {
			_ = c.Close()
		}
		w.StopAll()
	})
}

// A mesh is restored to an older point. Clients that had seen later events are notified, and new
// messages reuse the seqs of the lost ones.
func TestFault30RestoreToOlderPoint(t *testing.T) {
	t.Parallel()
	archive := blob.Folder(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Start("fra-1")
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		w.Say(alice, "lobby", "kept", 10)
		time.Sleep(time.Second)
		until := time.Now()
		time.Sleep(time.Second)
		w.Say(alice, "lobby", "by mistake", 5)
		w.Say(alice, "mistake", "by mistake", 5)
		follow := w.Followed(bob, "lobby", 15)
		a := backup.Open(archive, nil)
		m, err := a.Create(t.Context(), simcluster.Operated{TestNode: w.Nodes["fra-1"].Node}, backup.CreateOptions{})
		ok(t, err)
		w.Replace()
		time.Sleep(10 * time.Second) // the subscriber reconnects before the room is restored
		done, err := a.Restore(t.Context(), simcluster.Operated{TestNode: w.Nodes["fra-1"].Node}, m, backup.RestoreOptions{Until: until})
		if err != nil || done.Rooms != 1 || done.Events != 10 || done.Failures > 0 {
			t.Errorf("restored is %+v, %v", done, err)
		}
		if ack := w.Say(alice, "lobby", "instead", 1); ack.Seq != 11 {
			t.Errorf("what is said then is acked as %+v", ack)
		}
		told(w, follow)
		if events := w.Events(bob, "lobby"); len(events) != 11 || events[10].Content != "instead 1" {
			t.Errorf("the room has %v", events)
		}
		for _, c := range []*client.Client{alice, bob} {
			_ = c.Close()
		}
		w.StopAll()
	})
}

// dying is a mesh that loses a node after a number of pages.
type dying struct {
	simcluster.Operated
	pages int
	die   func()
}

func (d *dying) Copy(ctx context.Context, c *wire.Copy) (*wire.Parts, error) {
	if len(c.Parts) > 0 {
		if d.pages--; d.pages == 0 {
			d.die()
		}
	}
	return d.Operated.Copy(ctx, c)
}

// The node from which a group is backed up dies in the middle of a room. The backup resumes at the
// same position from another node.
func TestBackupOutlivesNode(t *testing.T) {
	t.Parallel()
	archive := blob.Folder(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		alice := w.Dial("alice", 1, 2)
		w.Say(alice, "~fra/large", strings.Repeat("all work and no play ", 1500), 60)
		a := backup.Open(archive, nil)
		d := &dying{simcluster.Operated{TestNode: w.Nodes["iad-1"].Node}, 3, func() { w.Kill("fra-1", 100) }}
		m, err := a.Create(t.Context(), d, backup.CreateOptions{})
		if ok(t, err); m.Events != 60 || m.New.Events != 60 || len(m.Lacks) > 0 || d.pages > 0 {
			t.Errorf("the backup has %d events, and lacks %q", m.Events, m.Lacks)
		}
		if harms, err := a.Verify(t.Context(), m, nil); err != nil || len(harms) > 0 {
			t.Errorf("verify finds %v, %v", harms, err)
		}
		time.Sleep(time.Second)
		for id, r := range w.Nodes {
			if n := r.Node.Copies(); n > 0 {
				t.Errorf("%s keeps %d copies for nobody", id, n)
			}
		}
		_ = alice.Close()
		w.StopAll()
	})
}
