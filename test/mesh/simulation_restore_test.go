package mesh_test

import (
	"cmp"
	"testing"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simnet"
	"github.com/starling-im/starling/internal/testkit/testseed"
)

// A simulated world is backed up and restored, and its files are checked again. No store may have a
// deleted file after the restore, or in the original a day later, even if it missed the message.
func TestWorldFilesAfterRestore(t *testing.T) {
	t.Parallel()
	p := anyPlan(cmp.Or(*worldSeed, testseed.Get(t)), 3*time.Minute)
	bubble(t, func(t *testing.T) {
		simnet.AdvanceClock(t)
		l, archive := newLife(t, p, &oracle.Recorder{}, map[string]int{}), backup.Open(blob.Folder(t.TempDir()), nil)
		var m *backup.Manifest
		awaitRelease := func(w *world) {
			for _, f := range l.uploads.files {
				if f.unshared && !f.deleted.IsZero() {
					w.awaitHolders(f.label)
				}
			}
		}
		l.epilogue = func() {
			m = l.mustBackUp(archive)
			time.Sleep(refusedWithin)
			l.skip(25 * time.Hour)
			awaitRelease(l.world)
		}
		l.run()

		w := newWorld(t, p.nodes...)
		defer w.stopAll()
		if w.noLogs = l.noLogs; p.bucket != "" {
			w.useBucket(p.bucket)
		}
		w.startAll()
		_, err := archive.Restore(t.Context(), operated{w.first()}, m, backup.RestoreOptions{})
		ok(t, err)
		l.world, l.readers, l.did = w, nil, map[string]int{}
		for i, peer := range w.peers {
			c := w.dial("reader", i)
			defer closeAll(c)
			l.readers = append(l.readers, reader{w.key.App, peer.ID, c})
		}
		l.checkFiles()
		awaitRelease(w)
		t.Logf("seed %d: %v", p.seed, l.did)
	})
}
