package operations_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// delaying is a mesh that receives the parts of one room a minute late.
type delaying struct {
	simcluster.Operated
	room string
}

func (m delaying) Adopt(ctx context.Context, p *wire.Parts) (*wire.Parts, error) {
	answers, errs := make([]*wire.Part, len(p.Parts)), make([]error, len(p.Parts))
	var all sync.WaitGroup
	for i, part := range p.Parts {
		all.Go(func() {
			if part.Room == m.room {
				time.Sleep(time.Minute)
			}
			var answer *wire.Parts
			if answer, errs[i] = m.Operated.Adopt(ctx, &wire.Parts{Parts: []*wire.Part{part}}); errs[i] == nil {
				answers[i] = answer.Parts[0]
			}
		})
	}
	all.Wait()
	return &wire.Parts{Parts: answers}, errors.Join(errs...)
}

// Restored rooms write to other rooms: the removal of an erased member updates inboxes, and an inbox
// sends its overdue messages. Neither may create a room that the restore has yet to bring.
func TestRestoredRoomsCreateNoConflicts(t *testing.T) {
	for _, late := range []string{client.InboxRoom("alice"), client.InboxRoom("carol"), "team"} {
		t.Run(late, func(t *testing.T) {
			t.Parallel()
			archive := backup.Open(blob.Folder(t.TempDir()), nil)
			synctest.Test(t, func(t *testing.T) {
				w := simcluster.NewWorld(t, "iad")
				w.Survive, w.Sync = geo.SurviveNone, true
				w.StartAll()
				defer w.StopAll()
				manifest := backupWithPendingWrites(w, archive)
				w.Replace()
				time.Sleep(15 * time.Second)

				first, err := archive.Restore(t.Context(), delaying{simcluster.Operated{TestNode: w.First()}, late}, manifest, backup.RestoreOptions{})
				if err != nil || first.Failures > 0 {
					t.Fatalf("restored %+v, %v", first, err)
				}
				time.Sleep(2 * time.Minute)
				alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
				defer simcluster.CloseAll(alice, bob)
				simcluster.ExpectCode(t, bob, "a send of the erased member", client.Message{Room: "team", Content: "back"}, wire.CodeNotMember)
				if last := simcluster.LastOf(t, alice, "alice", "team"); last.Preview != "scheduled" {
					t.Errorf("the inbox shows %+v, want the scheduled message", last)
				}
				again, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, manifest, backup.RestoreOptions{})
				if err != nil || again.Failures > 0 || again.Rooms > 0 || again.Present != int(first.Rooms) {
					t.Errorf("restored again %+v, %v; the first time %+v", again, err, first)
				}
			})
		})
	}
}

// backupWithPendingWrites backs up the room "team" of alice, bob and carol. On return, bob is
// erased, and a message that carol had scheduled is overdue.
func backupWithPendingWrites(w *simcluster.World, archive *backup.Archive) *backup.Manifest {
	t := w.T
	alice, bob, carol := w.Dial("alice", 0), w.Dial("bob", 0), w.Dial("carol", 0)
	_, err := alice.Create(t.Context(), "team", client.AccessMembers)
	ok(t, err)
	simcluster.Say(t, bob, client.Message{Room: "team", Kind: client.KindJoin})
	simcluster.Say(t, carol, client.Message{Room: "team", Kind: client.KindJoin})
	simcluster.Say(t, carol, client.Later("carol", client.Message{Room: "team", Content: "scheduled"}, time.Now().Add(2*time.Minute)))
	simcluster.CloseAll(alice, bob, carol)
	time.Sleep(time.Minute)
	manifest, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
	ok(t, err)
	_, err = erase.User(t.Context(), simcluster.Operating{World: w}, "demo", "bob")
	ok(t, err)
	_, err = archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
	ok(t, err)
	time.Sleep(time.Minute)
	return manifest
}

// interrupting is a mesh whose connection fails at the first part of one room.
type interrupting struct {
	simcluster.Operated
	room string
}

func (m interrupting) Adopt(ctx context.Context, p *wire.Parts) (*wire.Parts, error) {
	if slices.ContainsFunc(p.Parts, func(part *wire.Part) bool { return part.Room == m.room }) {
		return nil, errors.New("interrupted")
	}
	return m.Operated.Adopt(ctx, p)
}

// An interrupted restore leaves an inbox with scheduled messages unopened. A restore to an earlier
// time must replace it.
func TestRestoreReplacesUnopenedInbox(t *testing.T) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "iad")
		w.Survive = geo.SurviveNone
		w.StartAll()
		defer w.StopAll()
		alice := w.Dial("alice", 0)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		schedule := func() {
			simcluster.Say(t, alice, client.Later("alice", client.Message{Room: "lobby", Content: "later"}, time.Now().Add(time.Hour)))
			time.Sleep(time.Second)
		}
		schedule()
		earlier := backup.RestoreOptions{Until: time.Now().Add(-time.Millisecond)}
		schedule()
		simcluster.CloseAll(alice)
		manifest, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		w.Replace()
		time.Sleep(15 * time.Second)

		if _, err := archive.Restore(t.Context(), interrupting{simcluster.Operated{TestNode: w.First()}, "lobby"}, manifest, backup.RestoreOptions{}); err == nil {
			t.Fatal("the restore was not interrupted")
		}
		done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, manifest, earlier)
		if err != nil || done.Failures != 1 || !strings.Contains(done.Failed[0].Why, "restore it again") {
			t.Fatalf("restored %+v, %v; want the unopened inbox removed", done, err)
		}
		done, err = archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, manifest, earlier)
		if err != nil || done.Failures > 0 || done.Rooms != 1 {
			t.Errorf("restored %+v, %v; want the inbox", done, err)
		}
	})
}
