package mesh_test

import (
	"cmp"
	"testing"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
	"github.com/starling-im/starling/internal/testkit/testseed"
)

// A simulated world is backed up and restored, and its files are checked again. No store may have a
// deleted file after the restore, or in the original a day later, even if it missed the message.
func TestWorldFilesAfterRestore(t *testing.T) {
	t.Parallel()
	p := anyPlan(cmp.Or(*worldSeed, testseed.Get(t)), 3*time.Minute)
	simcluster.Bubble(t, func(t *testing.T) {
		simnet.AdvanceClock(t)
		l, archive := newLife(t, p, &oracle.Recorder{}, map[string]int{}), backup.Open(blob.Folder(t.TempDir()), nil)
		var m *backup.Manifest
		awaitRelease := func(w *simcluster.World) {
			for _, f := range l.uploads.files {
				if f.unshared && !f.deleted.IsZero() {
					w.AwaitHolders(f.label)
				}
			}
		}
		l.epilogue = func() {
			m = l.MustBackUp(archive)
			time.Sleep(refusedWithin)
			l.SkipTime(25 * time.Hour)
			awaitRelease(l.World)
		}
		l.run()

		w := simcluster.NewWorld(t, p.nodes...)
		defer w.StopAll()
		if w.NoLogs = l.NoLogs; p.bucket != "" {
			w.UseBucket(p.bucket)
		}
		w.StartAll()
		_, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, backup.RestoreOptions{})
		ok(t, err)
		l.World, l.readers, l.did = w, nil, map[string]int{}
		for i, peer := range w.Peers {
			c := w.Dial("reader", i)
			defer simcluster.CloseAll(c)
			l.readers = append(l.readers, reader{w.Key.App, peer.ID, c})
		}
		l.checkFiles()
		awaitRelease(w)
		t.Logf("seed %d: %v", p.seed, l.did)
	})
}
