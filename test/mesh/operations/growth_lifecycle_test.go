package operations_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

// growingRegion is a region of three nodes, with one message in each room, that will grow to five.
type growingRegion struct {
	*simcluster.World
	join    func()
	rooms   []string
	archive *backup.Archive
}

func inGrowingRegion(t *testing.T, test func(*testing.T, *growingRegion)) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := &growingRegion{rooms: numbered("r", 40), archive: archive}
		w.World, w.join = newGrowingRegion(t, 5, 0)
		defer w.StopAll()
		w.fill()
		test(t, w)
	})
}

func (w *growingRegion) fill() {
	alice := w.Dial("alice", 0)
	defer alice.Close()
	for _, name := range w.rooms {
		simcluster.Say(w.T, alice, client.Message{Room: name, Content: simcluster.OldTenantText})
	}
}

// empty replaces the region with three new nodes.
func (w *growingRegion) empty() {
	w.StopAll()
	all := w.Peers
	w.Lists.Lock()
	w.Peers = all[:founders]
	w.Lists.Unlock()
	w.Replace()
	w.Lists.Lock()
	w.Peers = all
	w.Lists.Unlock()
	time.Sleep(5 * time.Second)
}

// growHalfway adds the nodes, and returns when some rooms have moved and others have not.
func (w *growingRegion) growHalfway() {
	w.T.Helper()
	w.join()
	awaitGroups(w.World, 5, false)
	moved := func(name string) bool { return w.First().Redirects(1, room.ID{App: "demo", Room: name}) }
	for end := time.Now().Add(time.Minute); !slices.ContainsFunc(w.rooms, moved); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			w.T.Fatal("no room has moved")
		}
	}
	if waiting := misplaced(w.World, w.rooms...); len(waiting) < 10 {
		w.T.Fatalf("only these rooms have not moved yet: %q", waiting)
	}
}

// expectRooms waits for the growth to end, and checks the place and the contents of each room.
func (w *growingRegion) expectRooms(groups int, texts ...string) {
	w.T.Helper()
	awaitGroups(w.World, groups, true)
	if wrong := misplaced(w.World, w.rooms...); len(wrong) > 0 {
		w.T.Error(wrong)
	}
	bob := w.Dial("bob", 0)
	defer bob.Close()
	for _, name := range w.rooms {
		if got, _ := w.History(bob, name); !slices.Equal(got, texts) {
			w.T.Errorf("%s has %q, want %q", name, got, texts)
		}
	}
}

func TestBackupDuringGrowthHasEveryRoom(t *testing.T) {
	inGrowingRegion(t, func(t *testing.T, w *growingRegion) {
		w.growHalfway()
		m, err := w.archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		if err != nil || len(m.Lacks) > 0 {
			t.Fatalf("the backup: %+v, %v", m, err)
		}
		w.empty()
		w.MustRestore(w.archive, m, backup.RestoreOptions{})
		w.expectRooms(1, simcluster.OldTenantText)
	})
}

// The rooms that a restore brings back while others move end up in their groups, once.
func TestRestoreDuringGrowth(t *testing.T) {
	inGrowingRegion(t, func(t *testing.T, w *growingRegion) {
		m, lost := w.MustBackUp(w.archive), w.rooms
		w.empty()
		w.rooms = numbered("new", len(lost))
		w.fill()
		w.growHalfway()
		w.MustRestore(w.archive, m, backup.RestoreOptions{})
		w.rooms = append(w.rooms, lost...)
		w.expectRooms(5, simcluster.OldTenantText)
	})
}

func TestAppIsDeletedDuringGrowth(t *testing.T) {
	inGrowingRegion(t, func(t *testing.T, w *growingRegion) {
		w.growHalfway()
		_, err := w.DeleteDemo()
		ok(t, err)
		w.ExpectDemoPurged()
		ok(t, w.CreateSuccessor())
		awaitGroups(w.World, 5, true)
		mira := w.DialOf(simcluster.SuccessorKey, "mira", 0)
		defer mira.Close()
		for _, name := range w.rooms {
			if seq := simcluster.Say(t, mira, client.Message{Room: name, Content: simcluster.NewTenantText}); seq != 1 {
				t.Errorf("the new app's first message in %s has seq %d", name, seq)
			}
		}
		if where := w.Found(simcluster.OldTenantText); len(where) > 0 {
			t.Errorf("a move brought the deleted app's text back to %q", where)
		}
	})
}

func TestNewNodeIsRevokedDuringGrowth(t *testing.T) {
	inGrowingRegion(t, func(t *testing.T, w *growingRegion) {
		w.growHalfway()
		w.Kill("fra-4", 0)
		ok(t, w.First().Change(t.Context(), "revoke", directory.Change{RevokeNode: "fra-4"}))
		w.expectRooms(5, simcluster.OldTenantText)
		w.AwaitDirectory("the replacement of fra-4", func(s *directory.State) bool {
			return !slices.ContainsFunc(s.Groups(), func(g directory.Group) bool {
				return len(g.Replicas().Voters) != 3 || slices.Contains(g.Replicas().Voters, "fra-4")
			})
		})
	})
}

// Messages become due before, while and after their senders' inboxes move.
func TestScheduledMessagesAreSentOnceDuringGrowth(t *testing.T) {
	inGrowingRegion(t, func(t *testing.T, w *growingRegion) {
		var want []string
		first := time.Now().Add(45 * time.Second)
		for _, user := range numbered("user", 6) {
			c := w.Dial(user, 0)
			for i, text := range numbered(user+"/", 20) {
				simcluster.Say(t, c, client.Later(user, client.Message{Room: "lobby", Content: text}, first.Add(time.Duration(i)*time.Second)))
				want = append(want, text)
			}
			ok(t, c.Close())
		}
		if w.growHalfway(); time.Since(first) < 0 || time.Since(first) > 18*time.Second {
			t.Fatalf("the rooms move %s after the first message is due", time.Since(first))
		}
		w.expectRooms(5, simcluster.OldTenantText)
		time.Sleep(20 * time.Second)
		bob := w.Dial("bob", 0)
		defer bob.Close()
		var got []string
		for _, e := range w.Events(bob, "lobby") {
			got = append(got, e.Content)
		}
		slices.Sort(got)
		if slices.Sort(want); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
