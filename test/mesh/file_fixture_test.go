package mesh_test

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/wire"
)

// withCopies runs a test in a cluster that it has yet to start.
func withCopies(t *testing.T, regions string, test func(*testing.T, *world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, strings.Fields(regions)...)
		defer w.stopAll()
		test(t, w)
	})
}

// labeled returns the content of a file that labeledParts can find on a disk.
func labeled(label string) []byte { return append([]byte(label+"\n"), grain(9, 10_000)...) }

func (w *world) sendLabeled(c *client.Client, room, label string) (client.File, uint64) {
	w.t.Helper()
	return w.send(c, room, label, labeled(label))
}

func (w *world) filesFolder(node string) string { return filepath.Join(w.path(node), "files") }

// labeledParts returns the paths of the complete, unaltered labeled files on a node, by label.
func (w *world) labeledParts(node string) map[string]string {
	paths := map[string]string{}
	_ = filepath.WalkDir(w.filesFolder(node), func(path string, _ fs.DirEntry, _ error) error { // files may vanish meanwhile
		if strings.HasPrefix(filepath.Base(path), "00000-") {
			part, _ := os.ReadFile(path)
			_, content, _ := bytes.Cut(part, []byte("\n"))
			label, _, _ := bytes.Cut(content, []byte("\n"))
			if _, err := os.Stat(filepath.Join(filepath.Dir(path), "done")); err == nil && bytes.Equal(content, labeled(string(label))) {
				paths[string(label)] = path
			}
		}
		return nil
	})
	return paths
}

// holdersOf returns the sorted nodes, and "bucket", that have a labeled file.
func (w *world) holdersOf(label string) []string {
	stores := []string{"bucket"}
	for _, p := range w.peers {
		stores = append(stores, p.ID)
	}
	return sorted(slices.DeleteFunc(stores, func(store string) bool { return w.labeledParts(store)[label] == "" }))
}

// awaitHolders waits until exactly the given stores have a labeled file.
func (w *world) awaitHolders(label string, want ...string) {
	w.t.Helper()
	for deadline := time.Now().Add(4 * time.Minute); !slices.Equal(w.holdersOf(label), sorted(want)); time.Sleep(2 * time.Second) {
		if time.Now().After(deadline) {
			w.t.Fatalf("%q is on %v, want %v", label, w.holdersOf(label), want)
		}
	}
}

// corrupt flips a bit in a node's copy of a labeled file, if it has one.
func (w *world) corrupt(node, label string) {
	if path := w.labeledParts(node)[label]; path != "" {
		part, err := os.ReadFile(path)
		ok(w.t, err)
		part[len(part)-1] ^= 1
		ok(w.t, os.WriteFile(path, part, 0o600))
	}
}

// replicasOfRoom returns the replicas of the group that holds a room.
func (w *world) replicasOfRoom(name string) []string {
	for _, r := range w.nodes {
		if groups, _ := r.node.LivesIn("demo", name); len(groups) > 0 {
			g, _ := r.node.Directory().Group(groups[0])
			return sorted(slices.Concat(g.Replicas().Voters, g.Replicas().Learners))
		}
	}
	return nil
}

func (w *world) expectFile(c *client.Client, room string, f client.File) {
	w.t.Helper()
	if got, err := download(c, room, f.ID); err != nil || !bytes.Equal(got, labeled(f.Name)) {
		w.t.Errorf("download of %q: got %d bytes, %v", f.Name, len(got), err)
	}
}

func (w *world) expectNoFile(c *client.Client, room, id, code, text string) {
	w.t.Helper()
	if _, err := download(c, room, id); wire.Code(err) != code || !strings.Contains(err.Error(), text) {
		w.t.Errorf("download: got %v, want %s with %q", err, code, text)
	}
}

func (w *world) fileStatus(at string) (s admin.FileStatusInfo) {
	w.t.Helper()
	ok(w.t, w.ask(at, admin.FileStatus.Name, &s))
	return s
}

// expectFileFindings checks the doctor's findings about files and the bucket, after a new audit.
func (w *world) expectFileFindings(at string, want ...string) {
	w.t.Helper()
	status := w.fileStatus(at)
	var got []string
	for _, f := range w.diagnose(at).Findings {
		if f.Subject == "files" || f.Code == "bucket_unreachable" {
			got = append(got, f.Code)
		}
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("got the findings %v, want %v; status: %+v", got, want, status)
	}
}

// flakyBucket is a bucket that a test can make unreachable.
type flakyBucket struct {
	folder blob.Folder
	down   atomic.Bool
	// written has each object's virtual time. By the folder's real times, other nodes would take a
	// new upload for abandoned.
	written sync.Map
}

// useBucket gives a bucket to the nodes that start from now on.
func (w *world) useBucket(region string) *flakyBucket {
	b := &flakyBucket{folder: blob.Folder(w.filesFolder("bucket"))}
	w.before = func(n *nodeSetup) {
		n.Config.Files, n.Config.FilesRegion = "s3://bucket", region
		n.Config.FilesEndpoint = "http://127.0.0.1:1" // never dialed, but the default is AWS
		n.OpenBucket = func(_, _ string) (blob.Store, error) { return b, nil }
	}
	return b
}

var errBucketRefused = errors.New("connection refused")

func (b *flakyBucket) Put(ctx context.Context, name string, data []byte) error {
	if b.down.Load() {
		return errBucketRefused
	}
	b.written.Store(name, time.Now())
	return b.folder.Put(ctx, name, data)
}

func (b *flakyBucket) Get(ctx context.Context, name string) ([]byte, error) {
	if b.down.Load() {
		return nil, errBucketRefused
	}
	return b.folder.Get(ctx, name)
}

func (b *flakyBucket) List(ctx context.Context, folder string) ([]blob.Listed, error) {
	if b.down.Load() {
		return nil, errBucketRefused
	}
	list, err := b.folder.List(ctx, folder)
	for i := range list {
		if at, ok := b.written.Load(list[i].Name); ok {
			list[i].Changed = at.(time.Time)
		}
	}
	return list, err
}

func (b *flakyBucket) Delete(ctx context.Context, name string) error {
	if b.down.Load() {
		return errBucketRefused
	}
	return b.folder.Delete(ctx, name)
}
