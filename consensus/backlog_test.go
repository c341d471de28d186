package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// slowCompactions is a disk on which compactions wait until release is closed.
type slowCompactions struct {
	vfs.FS
	release chan struct{}
}

func (d slowCompactions) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if category == "pebble-compaction" {
		<-d.release
	}
	return d.FS.Create(name, category)
}

// A saturated node has about 20 sublevels waiting for compaction. They must not stop its writes.
func TestWritesGoOnDuringCompactionBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := slowCompactions{vfs.NewMem(), make(chan struct{})}
		s, err := openStore(Config{Node: "a", Dir: "data", FS: disk}.withDefaults(), func(err error) { t.Error(err) })
		if err != nil {
			t.Fatal(err)
		}
		defer s.close()
		timeout := time.AfterFunc(time.Hour, func() { close(disk.release) })
		for i := 0; i < 30 && err == nil; i++ {
			if err = s.set(key(tableData, 1, "state"), []byte{byte(i)}); err == nil {
				err = s.flush()
			}
		}
		sublevels := s.db.Metrics().Levels[0].Sublevels
		if !timeout.Stop() {
			t.Fatal("writes waited for a compaction")
		}
		close(disk.release)
		if err != nil || sublevels < 20 {
			t.Errorf("got %d sublevels, %v; want a backlog", sublevels, err)
		}
	})
}
