package messaging_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// expectBlocked checks that bob can neither write to alice nor invite her to a room.
func expectBlocked(t *testing.T, bob *client.Client, team string) {
	t.Helper()
	sendFails(t, bob, client.Message{Room: client.DirectRoom("alice", "bob"), Content: "hello"}, wire.CodeForbidden)
	sendFails(t, bob, invitationTo(team, "alice"), wire.CodeForbidden)
}

// A block in an encrypted app survives a restore and the erasure of the blocked user, and its
// list is erased with its owner.
func TestBlockAfterRestoreAndErasure(t *testing.T) {
	t.Parallel()
	archive := blob.Folder(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w, ctx := simcluster.NewWorld(t, "iad"), t.Context()
		w.Survive, w.ContentKeys = geo.SurviveNone, map[string]string{"iad-1": w.Path("iad-1.keys")}
		w.Give(seal.NewKey("demo", time.Now()))
		w.Start("iad-1")
		time.Sleep(5 * time.Second)
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		_, err := bob.Create(ctx, "team", client.AccessGroup)
		ok(t, err)
		ok(t, alice.Block(ctx, "", "bob"))
		ok(t, alice.Block(ctx, "", "carol"))
		ok(t, alice.Unblock(ctx, "", "carol"))
		time.Sleep(2 * time.Second)

		a := backup.Open(archive, nil)
		manifest, err := a.Create(ctx, simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		w.Replace()
		time.Sleep(10 * time.Second)
		if done, err := a.Restore(ctx, simcluster.Operated{TestNode: w.First()}, manifest, backup.RestoreOptions{}); err != nil || done.Failures > 0 {
			t.Fatalf("restore: %+v, %v", done, err)
		}
		expectBlocked(t, bob, "team")
		if got := blockList(t, alice, ""); got != "bob" {
			t.Errorf("after the restore, alice has blocked %q", got)
		}

		simcluster.EraseUser(t, simcluster.Operating{World: w}, "bob")
		_, err = bob.Create(ctx, "again", client.AccessGroup)
		ok(t, err)
		expectBlocked(t, bob, "again")
		if got, inbox := blockList(t, alice, ""), simcluster.Conversations(t, alice, "alice"); got != "bob" || inbox != "" {
			t.Errorf("after bob's erasure, alice has blocked %q, and her inbox has %q", got, inbox)
		}

		simcluster.EraseUser(t, simcluster.Operating{World: w}, "alice")
		if got := blockList(t, alice, ""); got != "" {
			t.Errorf("after her erasure, alice has blocked %q", got)
		}
		simcluster.Say(t, bob, invitationTo("again", "alice"))
		ok(t, alice.Unblock(ctx, "", "bob")) // an erasure ends no ban
		simcluster.Say(t, bob, client.Message{Room: client.DirectRoom("alice", "bob"), Content: "hello"})
		closeClients(alice, bob)
		w.StopAll()
	})
}

// A block holds in a region that may not see the blocker's inbox, after the inbox has moved, and
// for an invitation that was stored while the inbox was unreachable.
func TestBlockAcrossRegions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, ctx := simcluster.NewWorld(t, "fra", "iad"), t.Context()
		w.Survive = geo.SurviveNone
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		time.Sleep(5 * time.Second)
		ok(t, w.Put("inbox/alice", "iad"))
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 1)
		const team = "~iad/team"
		_, err := bob.Create(ctx, team, client.AccessGroup)
		ok(t, err)
		ok(t, alice.Block(ctx, "", "bob"))
		expectBlocked(t, bob, team)

		w.Add("fra", "forbid=iad")
		ok(t, w.Put("inbox/alice", "fra", "forbid=iad"))
		if move, err := (&simcluster.Story{World: w}).MoveTo("inbox/alice", "fra"); err != nil || !move.Moved {
			t.Fatalf("move: %+v, %v", move, err)
		}
		backend := w.AsServer()
		if got := blockList(t, backend, "alice"); got != "bob" {
			t.Errorf("after the move, alice has blocked %q", got)
		}
		abroad := w.Dial("alice", 1)
		if _, err := abroad.Blocks(ctx, ""); wire.Code(err) != wire.CodeRegion {
			t.Errorf("listing in a forbidden region: got %v", err)
		}
		expectBlocked(t, bob, team)
		ok(t, alice.Present(client.Presence{Own: client.Online}))
		blocked, carol := gaze(w, "bob", 1, "alice"), gaze(w, "carol", 1, "alice")
		time.Sleep(5 * time.Second)
		blocked.received("alice", "offline")
		carol.received("alice", "online")

		w.Net.Cut([]string{w.Host("fra-1")}, []string{w.Host("iad-1")})
		settled, invitation := make(chan error, 1), invitationTo(team, "alice")
		invitation.Level, invitation.Settled = client.LevelAccepted, func(_ client.Ack, err error) { settled <- err }
		if ack, err := bob.Publish(ctx, invitation); err != nil || ack.Level != client.LevelAccepted {
			t.Fatalf("invitation during the partition: %+v, %v", ack, err)
		}
		time.Sleep(5 * time.Second)
		w.Net.Heal()
		select {
		case err = <-settled:
		case <-time.After(2 * time.Minute):
		}
		if wire.Code(err) != wire.CodeForbidden {
			t.Errorf("the pending invitation ended with %v", err)
		}
		closeClients(alice, bob, backend, abroad, blocked.client, carol.client)
		w.StopAll()
	})
}

// Imported history has no inboxes, so the bans that blocks left in it restore the block list.
func TestImportRestoresBlocks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Start("fra-1")
		time.Sleep(5 * time.Second)
		backend, bob := w.AsServer(), w.Dial("bob", 0)
		for _, d := range []client.Detail{{Subject: "bob"}, {Subject: "carol"}, {Subject: "carol", Undo: true}} {
			d.Silent, d.Sent = true, time.Now().Add(-time.Hour)
			simcluster.Say(t, backend, client.Message{Room: client.DirectRoom("alice", d.Subject), Kind: client.KindBan, ActAs: "alice", Detail: &d})
		}
		_, err := bob.Create(t.Context(), "team", client.AccessGroup)
		ok(t, err)
		expectBlocked(t, bob, "team")
		if got := blockList(t, backend, "alice"); got != "bob" {
			t.Errorf("alice has blocked %q", got)
		}
		closeClients(backend, bob)
		w.StopAll()
	})
}
