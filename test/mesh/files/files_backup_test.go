package files_test

import (
	"bytes"
	"context"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// The target has another secret, more nodes and no bucket. A user was erased after the backup.
func TestFilesInBackup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, keys := simcluster.NewWorld(t, "fra"), seal.NewKey("demo", time.Now())
		w.ContentKeys = map[string]string{"fra-1": w.Path("fra-1.keys")}
		w.Give(keys)
		w.UseBucket("")
		w.StartAll()
		alice, bob, content := w.Dial("alice", 0), w.Dial("bob", 0), simcluster.Grain(1, admin.FileChunkBytes+1000)
		large, _ := w.Send(alice, "lobby", "large", content)
		simcluster.Say(t, alice, large.Message("den"))
		picture, _ := w.Send(alice, "lobby", "by alice", simcluster.AvatarFile(t, 1))
		w.Send(bob, "lobby", "by bob", simcluster.AvatarFile(t, 1))
		erased, _ := w.Send(bob, "lobby", "erased", []byte("of bob"))
		recalled, seq := w.Send(alice, "lobby", "recalled", []byte("recalled"))
		simcluster.Say(t, alice, client.Message{Room: "lobby", Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})
		draft, err := alice.Upload(t.Context(), "lobby", "draft", "", strings.NewReader("draft"), nil)
		ok(t, err)
		erasedDraft, err := bob.Upload(t.Context(), "lobby", "erased draft", "", strings.NewReader("draft of bob"), nil)
		ok(t, err)
		simcluster.CloseAll(alice, bob)
		archive := backup.Open(blob.Folder(w.Path("archive")), nil)
		m := w.BackUpFiles(archive, simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{}, 6, 0)
		if names := fileObjectsWith(w, string(content[100:132])); len(names) > 0 {
			t.Errorf("the file of an encrypted app is readable in %q", names)
		}
		_, err = erase.User(t.Context(), simcluster.Operating{World: w}, "demo", "bob")
		ok(t, err)
		w.BackUpFiles(archive, simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{}, 4, 0)
		w.StopAll()

		target := simcluster.NewSealed(t, keys)
		defer target.StopAll()
		time.Sleep(10 * time.Second)
		for _, restored := range []int{4, 0} {
			done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: target.Nodes["sin-1"].Node}, m, backup.RestoreOptions{})
			if f := done.Files; err != nil || f.Restored != restored || f.Present != 4-restored || f.Omitted != 2 {
				t.Errorf("want %d restored files, got %+v, %v", restored, done, err)
			}
		}
		target.Kill("sin-1", 0)
		time.Sleep(10 * time.Second)
		// The other nodes have all files, so a backup without sin-1 is complete.
		target.BackUpFiles(backup.Open(blob.Folder(t.TempDir()), nil), simcluster.Operated{TestNode: target.Nodes["fra-1"].Node}, backup.CreateOptions{}, 4, 0)
		carol := target.Dial("carol", 0)
		defer carol.Close()
		expectFileContent(target, carol, "lobby", large, content)
		expectFileContent(target, carol, "den", large, content)
		expectFileContent(target, carol, "lobby", draft, []byte("draft"))
		if f := simcluster.Query[admin.FileInfo](t, carol, "files.show", "lobby", picture.ID); f.Name != "by alice" || f.Thumbnail == "" {
			t.Errorf("the picture is %+v", f)
		}
		for _, f := range []client.File{erased, recalled, erasedDraft} {
			if _, err := simcluster.Download(carol, "lobby", f.ID); wire.Code(err) != wire.CodeNotFound {
				t.Errorf("the download of %q returned %v", f.Name, err)
			}
		}
	})
}

// withBarredGroup is a cluster with a group whose residency rule excludes the archive.
type withBarredGroup struct {
	simcluster.Operated
	group uint32
}

func (m withBarredGroup) Copy(ctx context.Context, c *wire.Copy) (*wire.Parts, error) {
	if c.Group == m.group {
		return nil, backup.ErrBarred
	}
	return m.Operated.Copy(ctx, c)
}

func TestBackupOfLostFiles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const room = "~fra/den"
		w := simcluster.NewWorld(t, "fra", "iad")
		w.StartAll()
		defer w.StopAll()
		alice := w.Dial("alice", 0)
		defer alice.Close()
		f, _ := w.Send(alice, room, "x", []byte("archived in time"))
		archive, mesh := backup.Open(blob.Folder(t.TempDir()), nil), simcluster.Operated{TestNode: w.Nodes["fra-1"].Node}
		group, err := mesh.Directory().Locate("demo", room)
		ok(t, err)
		w.BackUpFiles(archive, withBarredGroup{mesh, group}, backup.CreateOptions{}, 0, 0)
		w.BackUpFiles(archive, mesh, backup.CreateOptions{}, 1, 0)

		_, seq := w.Send(alice, room, "x", []byte("bit rot"))
		time.Sleep(5 * time.Second)
		for _, name := range fileObjectsWith(w, "bit rot") {
			data, err := os.ReadFile(name)
			ok(t, err)
			ok(t, os.WriteFile(name, bytes.Replace(data, []byte("bit rot"), []byte("bit rut"), 1), 0o600))
		}
		w.BackUpFiles(archive, mesh, backup.CreateOptions{}, 1, 1)
		simcluster.Say(t, alice, client.Message{Room: room, Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})

		for _, p := range w.Peers {
			ok(t, os.RemoveAll(w.Path(p.ID+"/files")))
		}
		m := w.BackUpFiles(archive, mesh, backup.CreateOptions{}, 1, 0)
		w.BackUpFiles(archive, mesh, backup.CreateOptions{Full: true}, 0, 1)
		w.BackUpFiles(backup.Open(blob.Folder(t.TempDir()), nil), mesh, backup.CreateOptions{}, 0, 1)
		if done, err := archive.Restore(t.Context(), mesh, m, backup.RestoreOptions{}); err != nil || done.Files.Restored != 1 {
			t.Errorf("the restore into the same cluster returned %+v, %v", done, err)
		}
		expectFileContent(w, alice, room, f, []byte("archived in time"))
	})
}

func TestBackupCountsUnrecordedFiles(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.StartAll()
		alice := w.Dial("alice", 0)
		w.SendLabeled(alice, "lobby", "plan")
		simcluster.CloseAll(alice)
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		m := w.MustBackUp(archive)
		w.RepeatSetup()
		w.MustRestore(archive, m, backup.RestoreOptions{NoFiles: true})
		later := w.MustBackUp(backup.Open(blob.Folder(t.TempDir()), nil))
		if m.Files.Unrecorded != 0 || later.Files.Unrecorded != 1 {
			t.Errorf("with the file: %+v; without it: %+v", m.Files, later.Files)
		}
	})
}

// The new cluster has the app demo from its setup, and does not know the other app.
func TestNewClusterKeepsBucketUntilRestore(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.UseBucket("")
		w.StartAll()
		alice := w.Dial("alice", 0)
		plan, seq := w.SendLabeled(alice, "lobby", "plan")
		simcluster.CloseAll(alice)
		other := w.CreateWithFile(simcluster.LostAppKey)
		time.Sleep(15 * time.Minute) // new files are kept anyway
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		m := w.MustBackUp(archive)

		w.Replace()
		time.Sleep(5 * time.Minute)
		for _, f := range []client.File{plan, other} {
			if w.LabeledParts("bucket")[f.Name] == "" {
				t.Errorf("the bucket has lost %q", f.Name)
			}
		}
		w.MustRestore(archive, m, backup.RestoreOptions{NoFiles: true})
		alice = w.Dial("alice", 0)
		defer alice.Close()
		w.ExpectFile(alice, "lobby", plan)
		_, err := admin.SetApp.Call(t.Context(), simcluster.Operating{World: w}, admin.SetAppArgs{ID: "recall", App: "demo", Settings: []string{"recall=0"}})
		ok(t, err)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})
		w.AwaitHolders("plan")
	})
}

// A site cannot read when the cluster was created, which must not keep it from deleting its own files.
func TestSiteWithBucketSettingDeletesFiles(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.UseBucket("fra")
		w.TokenLife = time.Hour
		pia := w.Dial("pia", w.PeerIndex(w.StartPlant(1)[0]))
		defer pia.Close()
		w.SetProfileSetting("recall=0")
		_, seq := w.SendLabeled(pia, "plant/line", "plan")
		time.Sleep(15 * time.Minute) // new files are kept anyway
		simcluster.Say(t, pia, simcluster.Recalling("plant/line", seq))
		w.AwaitHolders("plan")
	})
}
