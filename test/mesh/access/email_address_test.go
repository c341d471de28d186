package access_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/feature/email"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

func verifyAddress(w *simcluster.World, node, user, address string) {
	w.T.Helper()
	stamp := access.Stamp{Salt: w.First().Directory().SignInSalt("demo")}
	ok(w.T, emailAt(w, node).Verify(w.T.Context(), "demo", user, address, stamp))
}

// expectOwner checks both directions. An empty user means that nobody has the address.
func expectOwner(w *simcluster.World, node, address, user string) {
	w.T.Helper()
	s := emailAt(w, node)
	if got, err := s.Owner(w.T.Context(), "demo", address); got != user || err != nil {
		w.T.Errorf("at %s, %s belongs to %q, %v; want %q", node, address, got, err, user)
	}
	if user != "" {
		expectAddress(w, node, user, address)
	}
}

func expectAddress(w *simcluster.World, node, user, address string) {
	w.T.Helper()
	if got, err := emailAt(w, node).Address(w.T.Context(), "demo", user); got != address || err != nil {
		w.T.Errorf("at %s, %s has the address %q, %v; want %q", node, user, got, err, address)
	}
}

func countEmailPointers(w *simcluster.World) (n int) {
	for i := range 256 {
		shard := fmt.Sprintf("%s%02x", room.AccountsUserPrefix, i)
		records, err := w.First().Parts.Router.Records(w.T.Context(), "demo", shard, room.RecordSubjects, "", true)
		ok(w.T, err)
		n += len(records)
	}
	return n
}

func TestEmailAddressHasOneOwner(t *testing.T) {
	nodes := []string{"fra-1", "iad-1", "sin-1"}
	withRelay(t, []string{"fra", "iad", "sin"}, func(t *testing.T, w *simcluster.World) {
		for round := range 5 {
			address, errs := fmt.Sprintf("shared%d@example.com", round), make([]error, len(nodes))
			user := func(i int) string { return fmt.Sprint("user", round, "-", i) }
			var claims sync.WaitGroup
			for i, node := range nodes {
				claims.Go(func() { errs[i] = emailAt(w, node).Verify(t.Context(), "demo", user(i), address, access.Stamp{}) })
			}
			claims.Wait()
			winners := 0
			for i, err := range errs {
				switch err {
				case nil:
					winners++
					expectOwner(w, nodes[(i+1)%len(nodes)], address, user(i))
				case email.ErrTaken:
					expectAddress(w, "fra-1", user(i), "")
				default:
					t.Error(err)
				}
			}
			if winners != 1 {
				t.Errorf("the claims have ended with %v", errs)
			}
		}
	})
}

func TestEmailAddressChangesAndEnds(t *testing.T) {
	withRelay(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.World) {
		s := emailAt(w, "fra-1")
		verifyAddress(w, "fra-1", "ann", "Ann.Old@Example.com")
		verifyAddress(w, "iad-1", "ann", "ann.new@example.com")
		verifyAddress(w, "fra-1", "bob", "ann.old@example.com")
		for _, region := range []string{"iad", "fra"} {
			w.MoveDemoRoom(room.InboxID("bob"), region)
			expectOwner(w, "iad-1", "ann.old@example.com", "bob")
		}
		if where := w.Found("ann.new@"); len(where) > 0 {
			t.Errorf("the address is stored in the clear in %v", where)
		}

		w.SetSuspended("ann", true)
		time.Sleep(2 * time.Second)
		expectOwner(w, "fra-1", "ann.new@example.com", "")
		expectAddress(w, "fra-1", "ann", "")
		holder, _, _ := s.Holder(t.Context(), "demo", "ann.new@example.com")
		err := s.Verify(t.Context(), "demo", "bob", "ann.new@example.com", access.Stamp{})
		if holder != "ann" || err != email.ErrTaken {
			t.Errorf("a suspended user's address belongs to %q, and another user gets %v", holder, err)
		}
		expectOwner(w, "fra-1", "ann.old@example.com", "bob")
		w.SetSuspended("ann", false)

		ok(t, s.Forget(t.Context(), "demo", "bob"))
		expectOwner(w, "iad-1", "ann.old@example.com", "")
		if n := countEmailPointers(w); n != 1 {
			t.Errorf("there are %d pointers for one address", n)
		}
		simcluster.EraseUser(t, simcluster.Operating{World: w}, "ann")
		records, err := w.First().Parts.Router.Records(t.Context(), "demo", "ann", room.RecordEmail, "", true)
		if n := countEmailPointers(w); n+len(records) > 0 || err != nil {
			t.Errorf("the erasure has left %d pointers and %d records, %v", n, len(records), err)
		}
		if err := s.Verify(t.Context(), "demo", "ann", "eve@example.com", access.Stamp{}); err != access.ErrRevoked {
			t.Errorf("a secret from before the erasure gives %v", err)
		}

		_, err = w.DeleteDemo()
		ok(t, err)
		w.ExpectDemoPurged()
		if values := w.Store("iad-1").List("demo", ""); len(values) > 0 || s.Enabled(t.Context(), "demo") {
			t.Errorf("the deleted app has left %v", values)
		}
	})
}

func TestRestoreKeepsEmailButNoRemovedAddress(t *testing.T) {
	withRelay(t, []string{"fra"}, func(t *testing.T, w *simcluster.World) {
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		verifyAddress(w, "fra-1", "ann", "ann@example.com")
		verifyAddress(w, "fra-1", "bob", "intruder@example.com")
		m := w.MustBackUp(archive)
		verifyAddress(w, "fra-1", "bob", "bob@example.com")
		w.MustBackUp(archive)

		w.RepeatSetup()
		w.MustRestore(archive, m, backup.RestoreOptions{Rehearse: true})
		time.Sleep(2 * time.Second)
		dials := w.Mail.Dials()
		expectMailError(t, mailFrom(w, "fra-1", "ann@example.com"), false, "rehearses")
		expectMailError(t, putRelay(w, "", func(*admin.EmailSettings) {}), false, "rehearses")
		if w.Mail.Dials() != dials {
			t.Error("the rehearsal has dialed the relay")
		}
		simcluster.OperateFirst(w, admin.EndRehearsal, admin.NoArgs{})
		ok(t, mailFrom(w, "fra-1", "ann@example.com"))
		expectOwner(w, "fra-1", "ann@example.com", "ann")
		expectOwner(w, "fra-1", "intruder@example.com", "")

		w.RepeatSetup() // and this time, email is set up before the restore
		w.SetUpEmail("demo")
		w.MustRestore(archive, m, backup.RestoreOptions{MergeSettings: true})
		time.Sleep(2 * time.Second)
		expectOwner(w, "fra-1", "ann@example.com", "ann")
	})
}

func TestStolenSiteEndsEmailAlsoInBackups(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, base *simcluster.HomesWorld) {
		w := base.World
		w.SetUpEmail("demo")
		verifyAddress(w, w.Peers[simcluster.ViaBox].ID, "ann", "thief@example.com")
		_, err := simcluster.OperateOn(w, "fra-1", admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant", Stolen: true})
		ok(t, err)
		expectEnded := func() {
			t.Helper()
			expectOwner(w, "fra-1", "thief@example.com", "")
			expectMailError(t, mailFrom(w, "fra-1", "ann@example.com"), true, "a site was stolen")
		}
		expectEnded()
		time.Sleep(time.Minute)
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		m := w.MustBackUp(archive)
		base.Close()
		w.Peers = w.Peers[:1]
		w.RepeatSetup()
		w.MustRestore(archive, m, backup.RestoreOptions{})
		time.Sleep(2 * time.Second)
		expectEnded()
		w.SetUpEmail("demo")
		verifyAddress(w, "fra-1", "ann", "ann@example.com")
		expectOwner(w, "fra-1", "ann@example.com", "ann")
	})
}
