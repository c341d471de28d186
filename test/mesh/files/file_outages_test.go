package files_test

import (
	"context"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func pendingWith(room string, attachments ...client.File) client.Message {
	return client.Message{Room: room, Level: client.LevelAccepted, Detail: &client.Detail{Attachments: attachments}}
}

// The files of deleted messages stay, unserved, for the pending sends of an offline node. A restricted
// token can make such a send with its own upload, and one with another room's file is refused.
func TestDeletedFilesAwaitPendingSends(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		bucket := w.UseBucket("fra")
		w.StartAll()
		alice, bob, dm := w.Dial("alice", 0), w.Dial("bob", 2), client.DirectRoom("alice", "bob")
		defer simcluster.CloseAll(alice)
		limited := w.DialWith(func(c *client.Config) {
			c.Token = func(context.Context) (string, error) {
				return edge.Mint(w.Key, edge.Claims{User: "bob", Rooms: map[string][]string{"den": {"read", "send"}}, Expires: time.Now().Add(time.Hour)})
			}
		}, w.Key, "bob", 2)
		simcluster.Say(t, limited, client.Message{Room: "den", Content: "hello"})
		own := uploadLabeled(w, limited, "den", "own")
		same, first := w.SendLabeled(alice, "lobby", "same")
		other, second := w.SendLabeled(alice, dm, "other")
		time.Sleep(10 * time.Second)
		w.Net.Cut([]string{w.Host("sin-1")}, []string{w.Host("fra-1"), w.Host("iad-1")})
		bucket.Down.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		_, err := limited.Publish(ctx, pendingWith("den", own))
		ok(t, err)
		_, err = limited.Publish(ctx, pendingWith("den", other))
		ok(t, err)
		simcluster.Say(t, bob, pendingWith("lobby", same, other))
		simcluster.CloseAll(bob, limited)
		w.Stop("sin-1")
		bucket.Down.Store(false)
		simcluster.Say(t, alice, simcluster.Recalling("lobby", first))
		simcluster.Say(t, alice, simcluster.Recalling(dm, second))
		w.AwaitFileCleanup()
		w.ExpectNoFile(alice, "lobby", same.ID, wire.CodeNotFound, "has no file")
		w.Net.Heal()
		w.Start("sin-1")
		time.Sleep(30 * time.Second)
		w.ExpectFile(alice, "lobby", same)
		w.ExpectFile(alice, "lobby", other)
		w.ExpectFile(alice, "den", own)
		w.ExpectNextSeq(alice, "den", 3)
		w.ExpectNoFile(alice, "den", other.ID, wire.CodeNotFound, "has no file")
		w.ExpectNoFile(alice, dm, other.ID, wire.CodeNotFound, "has no file")
	})
}

func TestFilesExpireDespiteOfflineNode(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.UseBucket("fra")
		w.StartAll()
		alice := w.Dial("alice", 0)
		_, seq := w.SendLabeled(alice, "lobby", "deleted")
		uploadLabeled(w, alice, "lobby", "unsent")
		w.Stop("sin-1")
		time.Sleep(10 * time.Second)
		simcluster.Say(t, alice, simcluster.Recalling("lobby", seq))
		simcluster.CloseAll(alice)
		w.AwaitFileCleanup()
		w.AwaitHolders("deleted", "bucket")
		w.SkipTime(8 * 24 * time.Hour)
		w.AwaitHolders("deleted")
		w.AwaitHolders("unsent")
	})
}

func TestBucketOutageStopsNoMessages(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		bucket := w.UseBucket("fra")
		w.StartAll()
		alice := w.Dial("alice", 0)
		defer simcluster.CloseAll(alice)
		a, b := uploadLabeled(w, alice, "lobby", "a"), uploadLabeled(w, alice, "den", "b")
		bucket.Down.Store(true)
		time.Sleep(5 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second)
		defer cancel()
		for _, m := range []client.Message{pendingWith("lobby", a), {Room: "lobby", Content: "text"}, b.Message("den"), a.Message("den")} {
			_, err := alice.Publish(ctx, m)
			ok(t, err)
		}
		bucket.Down.Store(false)
		time.Sleep(10 * time.Second)
		w.ExpectFile(alice, "lobby", a)
		w.ExpectFile(alice, "den", b)
		w.ExpectFile(alice, "den", a)
	})
}

// A site has no bucket, and must not take the files in an unreachable one for deleted.
func TestBucketOutageStopsNoMessagesAtSite(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		bucket := w.UseCloudBucket()
		pia := w.Dial("pia", w.PeerIndex(w.StartPlant(1)[0]))
		defer simcluster.CloseAll(pia)
		f, _ := w.SendLabeled(pia, "office", "moved")
		w.AwaitHolders("moved", "bucket")
		bucket.Down.Store(true)
		time.Sleep(5 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second)
		defer cancel()
		for _, m := range []client.Message{pendingWith("office", f), f.Message("office")} {
			_, err := pia.Publish(ctx, m)
			ok(t, err)
		}
		bucket.Down.Store(false)
		time.Sleep(10 * time.Second)
		w.ExpectNextSeq(pia, "office", 4)
		w.ExpectFile(pia, "office", f)
	})
}

// Only its uploader can attach a deleted file. Once it is marked, their message keeps it from release.
func TestAttachingDeletedFile(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		defer simcluster.CloseAll(alice, bob)
		f, seq := w.SendLabeled(alice, "lobby", "plan")
		time.Sleep(70 * time.Second)
		simcluster.Say(t, alice, simcluster.Recalling("lobby", seq))
		if _, err := bob.Publish(t.Context(), f.Message("lobby")); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("attaching it in its room returned %v", err)
		}
		simcluster.Say(t, bob, f.Message("den"))
		w.ExpectNoFile(bob, "den", f.ID, wire.CodeNotFound, "has no file")
		simcluster.Say(t, alice, f.Message("garden"))
		w.ExpectFile(bob, "garden", f)

		w.SkipTime(11 * time.Minute)
		for waited := 0; ; waited++ {
			if r := w.FileRecords("fra-1"); len(r) != 2 || waited > 120 {
				t.Fatalf("the records are %+v", r)
			} else if r[0].Leaving || r[1].Leaving {
				break
			}
			time.Sleep(time.Second)
		}
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: f.ID})
		time.Sleep(time.Minute)
		awaitRecords(w, "fra-1", 2)
	})
}
