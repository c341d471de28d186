package mesh_test

import (
	"context"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

func pendingWith(room string, attachments ...client.File) client.Message {
	return client.Message{Room: room, Level: client.LevelAccepted, Detail: &client.Detail{Attachments: attachments}}
}

// The files of deleted messages stay, unserved, for the pending sends of an offline node. A restricted
// token can make such a send with its own upload, and one with another room's file is refused.
func TestDeletedFilesAwaitPendingSends(t *testing.T) {
	withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
		bucket := w.useBucket("fra")
		w.startAll()
		alice, bob, dm := w.dial("alice", 0), w.dial("bob", 2), client.DirectRoom("alice", "bob")
		defer closeAll(alice)
		limited := w.dialWith(func(c *client.Config) {
			c.Token = func(context.Context) (string, error) {
				return edge.Mint(w.key, edge.Claims{User: "bob", Rooms: map[string][]string{"den": {"read", "send"}}, Expires: time.Now().Add(time.Hour)})
			}
		}, w.key, "bob", 2)
		say(t, limited, client.Message{Room: "den", Content: "hello"})
		own := w.uploadLabeled(limited, "den", "own")
		same, first := w.sendLabeled(alice, "lobby", "same")
		other, second := w.sendLabeled(alice, dm, "other")
		time.Sleep(10 * time.Second)
		w.net.Cut([]string{w.host("sin-1")}, []string{w.host("fra-1"), w.host("iad-1")})
		bucket.down.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		_, err := limited.Publish(ctx, pendingWith("den", own))
		ok(t, err)
		_, err = limited.Publish(ctx, pendingWith("den", other))
		ok(t, err)
		say(t, bob, pendingWith("lobby", same, other))
		closeAll(bob, limited)
		w.stop("sin-1")
		bucket.down.Store(false)
		say(t, alice, recalling("lobby", first))
		say(t, alice, recalling(dm, second))
		w.awaitFileCleanup()
		w.expectNoFile(alice, "lobby", same.ID, wire.CodeNotFound, "has no file")
		w.net.Heal()
		w.start("sin-1")
		time.Sleep(30 * time.Second)
		w.expectFile(alice, "lobby", same)
		w.expectFile(alice, "lobby", other)
		w.expectFile(alice, "den", own)
		w.expectNextSeq(alice, "den", 3)
		w.expectNoFile(alice, "den", other.ID, wire.CodeNotFound, "has no file")
		w.expectNoFile(alice, dm, other.ID, wire.CodeNotFound, "has no file")
	})
}

func TestFilesExpireDespiteOfflineNode(t *testing.T) {
	withCopies(t, "fra iad sin", func(t *testing.T, w *world) {
		w.useBucket("fra")
		w.startAll()
		alice := w.dial("alice", 0)
		_, seq := w.sendLabeled(alice, "lobby", "deleted")
		w.uploadLabeled(alice, "lobby", "unsent")
		w.stop("sin-1")
		time.Sleep(10 * time.Second)
		say(t, alice, recalling("lobby", seq))
		closeAll(alice)
		w.awaitFileCleanup()
		w.awaitHolders("deleted", "bucket")
		w.skip(8 * 24 * time.Hour)
		w.awaitHolders("deleted")
		w.awaitHolders("unsent")
	})
}

func TestBucketOutageStopsNoMessages(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		bucket := w.useBucket("fra")
		w.startAll()
		alice := w.dial("alice", 0)
		defer closeAll(alice)
		a, b := w.uploadLabeled(alice, "lobby", "a"), w.uploadLabeled(alice, "den", "b")
		bucket.down.Store(true)
		time.Sleep(5 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second)
		defer cancel()
		for _, m := range []client.Message{pendingWith("lobby", a), {Room: "lobby", Content: "text"}, b.Message("den"), a.Message("den")} {
			_, err := alice.Publish(ctx, m)
			ok(t, err)
		}
		bucket.down.Store(false)
		time.Sleep(10 * time.Second)
		w.expectFile(alice, "lobby", a)
		w.expectFile(alice, "den", b)
		w.expectFile(alice, "den", a)
	})
}

// useCloudBucket is useBucket for the nodes of fra alone.
func (w *world) useCloudBucket() *flakyBucket {
	bucket := w.useBucket("fra")
	configure := w.before
	w.before = func(n *nodeSetup) {
		if n.Config.Region == "fra" {
			configure(n)
		}
	}
	return bucket
}

// A site has no bucket, and must not take the files in an unreachable one for deleted.
func TestBucketOutageStopsNoMessagesAtSite(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		bucket := w.useCloudBucket()
		pia := w.dial("pia", w.peerIndex(w.startPlant(1)[0]))
		defer closeAll(pia)
		f, _ := w.sendLabeled(pia, "office", "moved")
		w.awaitHolders("moved", "bucket")
		bucket.down.Store(true)
		time.Sleep(5 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second)
		defer cancel()
		for _, m := range []client.Message{pendingWith("office", f), f.Message("office")} {
			_, err := pia.Publish(ctx, m)
			ok(t, err)
		}
		bucket.down.Store(false)
		time.Sleep(10 * time.Second)
		w.expectNextSeq(pia, "office", 4)
		w.expectFile(pia, "office", f)
	})
}

// Only its uploader can attach a deleted file. Once it is marked, their message keeps it from release.
func TestAttachingDeletedFile(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.startAll()
		alice, bob := w.dial("alice", 0), w.dial("bob", 0)
		defer closeAll(alice, bob)
		f, seq := w.sendLabeled(alice, "lobby", "plan")
		time.Sleep(70 * time.Second)
		say(t, alice, recalling("lobby", seq))
		if _, err := bob.Publish(t.Context(), f.Message("lobby")); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("attaching it in its room returned %v", err)
		}
		say(t, bob, f.Message("den"))
		w.expectNoFile(bob, "den", f.ID, wire.CodeNotFound, "has no file")
		say(t, alice, f.Message("garden"))
		w.expectFile(bob, "garden", f)

		w.skip(11 * time.Minute)
		for waited := 0; ; waited++ {
			if r := w.fileRecords("fra-1"); len(r) != 2 || waited > 120 {
				t.Fatalf("the records are %+v", r)
			} else if r[0].Leaving || r[1].Leaving {
				break
			}
			time.Sleep(time.Second)
		}
		say(t, alice, client.Message{Room: "lobby", Content: f.ID})
		time.Sleep(time.Minute)
		w.awaitRecords("fra-1", 2)
	})
}
