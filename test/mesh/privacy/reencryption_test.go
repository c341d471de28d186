package privacy_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// An app with many messages gets a key, and later a second one. All messages are then encrypted,
// their old form is on no disk, and they read as before. The first key is no longer needed.
func TestSealedAfterwards(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewSealed(t, "# none yet")
		alice, bob := w.Dial("alice", 0, 1), w.Dial("bob", 1, 0)
		const secret = "dGhlIHNlY3JldCBvZiBib2I"
		rooms := []string{"~fra/lobby", "~sin/lobby", client.DirectRoom("alice", "bob")}
		for _, r := range rooms {
			simcluster.SayMany(t, bob, 100, func(k int) client.Message {
				return client.Message{Room: r, ID: fmt.Sprint(k), Content: fmt.Sprint(secret, k)}
			})
		}
		time.Sleep(10 * time.Second)
		want := map[string][]client.Event{}
		for _, r := range rooms {
			want[r] = w.Events(alice, r)
		}
		list := simcluster.Conversations(t, alice, "alice")
		if len(w.Found(secret)) < 3 || !strings.Contains(list, secret) {
			t.Error("without a key what bob said is not found")
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		first := seal.NewKey("demo", time.Now())
		for _, keys := range [][]string{{first}, {first, seal.NewKey("demo", time.Now())}} {
			w.Give(keys...)
			time.Sleep(simcluster.KeyReloadWait)
			report, err := erase.Seal(ctx, simcluster.Operating{World: w}, "demo")
			if err != nil || report.Events < 300 || report.Unread > 0 || len(report.Waiting) > 0 {
				t.Errorf("with %d keys %+v, %v", len(keys), report, err)
			}
			w.Give(keys[len(keys)-1])
		}
		time.Sleep(simcluster.KeyReloadWait)
		if where := w.Found(secret); len(where) > 0 {
			t.Errorf("it is still in %q", where)
		}
		for _, r := range rooms {
			if got := w.Events(alice, r); !slices.Equal(got, want[r]) {
				t.Errorf("%s has %d events, and not as before", r, len(got))
			}
		}
		if now := simcluster.Conversations(t, alice, "alice"); now != list {
			t.Errorf("the list is %s, was %s", now, list)
		}
		_, _ = alice.Close(), bob.Close()
		w.StopAll()
	})
}

// A backup is readable without its mesh's keys, and restored rooms continue under other keys.
func TestSealedComesBackUnderOtherKeys(t *testing.T) {
	t.Parallel()
	archive := blob.Folder(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewSealed(t, seal.NewKey("demo", time.Now()))
		alice, bob := w.Dial("alice", 0, 1), w.Dial("bob", 1, 0)
		const secret = "dGhlIHNlY3JldCBvZiBib2I"
		rooms := []string{"~fra/lobby", client.DirectRoom("alice", "bob")}
		for k := range 30 {
			for _, r := range rooms {
				simcluster.Say(t, bob, client.Message{Room: r, Content: fmt.Sprint(secret, k)})
			}
		}
		time.Sleep(30 * time.Second)
		want := map[string][]client.Event{}
		for _, r := range rooms {
			want[r] = w.Events(alice, r)
		}
		list := simcluster.Conversations(t, alice, "alice")
		a := backup.Open(archive, nil)
		for _, keys := range []string{seal.NewKey("demo", time.Now()), "# none", seal.NewKey("demo", time.Now())} {
			if keys == "# none" { // or the restore would need a key
				_, err := w.First().Operate(t.Context(), "apps.set", "plain", "demo", "sealed=no")
				ok(t, err)
			}
			m, err := a.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
			ok(t, err)
			if harms, err := a.Verify(t.Context(), m, nil); err != nil || len(harms) > 0 {
				t.Errorf("verify finds %v, %v", harms, err)
			}
			w.Give(keys)
			w.Replace()
			done, err := a.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, backup.RestoreOptions{})
			if err != nil || done.Failures > 0 {
				t.Errorf("restored is %+v, %v", done, err)
			}
			for _, r := range rooms {
				if got := w.Events(alice, r); !slices.Equal(got, want[r]) {
					t.Errorf("%s has %d events, and not as before", r, len(got))
				}
			}
			if now := simcluster.Conversations(t, alice, "alice"); now != list {
				t.Errorf("the list is %s, was %s", now, list)
			}
			if where := w.Found(secret); (len(where) > 0) != (keys == "# none") {
				t.Errorf("with the keys %.6q it is in %q", keys, where)
			}
		}
		m, err := a.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		w.Give("# forgotten")
		w.Replace()
		time.Sleep(5 * time.Second)
		_, err = w.First().Operate(t.Context(), "apps.set", "1", "demo", "sealed=yes")
		ok(t, err)
		time.Sleep(time.Second)
		done, err := a.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, backup.RestoreOptions{})
		if where := w.Found(secret); err != nil || done.Failures == 0 || len(where) > 0 {
			t.Errorf("where nothing may be in clear, and there is no key, restored is %+v, %v, and it is in %q", done, err, where)
		}
		_, _ = alice.Close(), bob.Close()
		w.StopAll()
	})
}

// A room that is arriving in a group would keep its old key, so the command must not report success.
func TestReencryptionRefusesAMovingRoom(t *testing.T) {
	t.Parallel()
	simcluster.Travel(t, func(w *simcluster.Travelling) {
		w.Lost.Store(true)
		_, _ = simcluster.OperateOn(w.World, "fra-1", admin.MoveRoom, admin.MoveRoomArgs{App: "demo", Room: "~fra/lobby", Region: "iad"})
		time.Sleep(2 * time.Second)
		if _, err := erase.Seal(w.T.Context(), simcluster.Operating{World: w.World}, "demo"); wire.Code(err) != wire.CodeConflict {
			t.Errorf("during the move: %v", err)
		}
		w.Lost.Store(false)
	})
}

// The old key is removed as soon as the report allows it, before any periodic scan.
func TestReencryptionCoversFilesAndCopies(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.UseCloudBucket()
		give := func(node string, keys ...string) { w.Write(node+".keys", []byte(strings.Join(keys, "\n"))) }
		giveBoth := func(keys ...string) {
			give("fra-1", keys...)
			give(simcluster.PlantBox, keys...)
		}
		expectRemaining := func(want string) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if report, err := erase.Seal(ctx, simcluster.Operating{World: w}, "demo"); !strings.Contains(fmt.Sprint(report.Remaining, err), want) {
				t.Errorf("got %+v, %v; want %q", report, err, want)
			}
		}
		first, second := seal.NewKey("demo", time.Now()), seal.NewKey("demo", time.Now())
		giveBoth(first)
		withBucket := w.Before
		w.Before = func(n *simcluster.NodeSetup) {
			withBucket(n)
			n.Config.ContentKeys = w.Path(n.ID() + ".keys")
		}
		w.StartPlant(1)
		time.Sleep(15 * time.Second)
		kai, pia := w.Dial("kai", 0), w.Dial("pia", 1)
		defer simcluster.CloseAll(kai, pia)
		w.PutValue("fra-1", "bots/key", simcluster.StoredSecret)
		simcluster.KnowledgeAt{World: w, Node: "fra-1"}.AddTexts("a", "gasket")
		inBucket, _ := w.SendLabeled(kai, "office", "in the bucket")
		atSite, _ := w.SendLabeled(pia, "plant/line", "at the site")
		expectReadable := func() {
			t.Helper()
			for _, c := range []*client.Client{kai, pia} {
				w.ExpectFile(c, "office", inBucket)
				w.ExpectFile(c, "plant/line", atSite)
			}
			w.ExpectValue("bots/key", simcluster.StoredSecret)
		}
		time.Sleep(11 * time.Second)
		expectReadable() // fills the caches
		oldID, _ := w.First().Parts.Keys.Ring().Current("demo", time.Now())

		giveBoth(first, second)
		expectRemaining("map[] <nil>")
		giveBoth(second)
		for _, r := range w.Nodes {
			ok(t, r.Node.Parts.Keys.Load(t.Context()))
			r.Node.EachStored(t, func(place, data string) {
				if place == "store notes" && strings.Contains(data, oldID) {
					t.Errorf("the note %.50q has the old key", data)
				}
			})
		}
		expectReadable()

		giveBoth(second, seal.NewKey("demo", time.Now().Add(time.Hour)))
		expectRemaining("not active yet")
		giveBoth(second)
		give(simcluster.PlantBox, second, seal.NewKey("demo", time.Now()))
		expectRemaining("is in use too")
		w.Stop(simcluster.PlantBox)
		expectRemaining(simcluster.PlantBox + ":cannot be checked")
		expectRevokedNodeIsNotChecked(w, simcluster.PlantBox)
	})
}

func expectRevokedNodeIsNotChecked(w *simcluster.World, node string) {
	w.T.Helper()
	ok(w.T, w.First().Change(w.T.Context(), "revoke", directory.Change{RevokeNode: node}))
	checked, err := admin.ReencryptNodes.Call(w.T.Context(), simcluster.Operating{World: w}, admin.ReencryptNodesArgs{App: "demo"})
	if err != nil || len(checked) != 1 || checked[0].Node == node {
		w.T.Errorf("after revoking %s, the checked nodes are %+v, %v; want only the other one", node, checked, err)
	}
}
