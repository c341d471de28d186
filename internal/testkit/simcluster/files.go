package simcluster

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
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
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

// Grain returns incompressible content of no recognizable type.
func Grain(seed uint64, size int) []byte {
	b := make([]byte, size)
	r := rand.NewChaCha8([32]byte{byte(seed)})
	_, _ = r.Read(b)
	return b
}

// Send uploads content to a room and posts a message with it.
func (w *World) Send(c *client.Client, room, name string, content []byte) (client.File, uint64) {
	w.T.Helper()
	f, err := c.Upload(w.T.Context(), room, name, "", bytes.NewReader(content), nil)
	OK(w.T, err)
	return f, Say(w.T, c, f.Message(room))
}

// Stored counts the file objects in the directories of all nodes.
func (w *World) Stored() (objects int) {
	for _, p := range w.Peers {
		err := filepath.WalkDir(filepath.Join(w.Path(p.ID), "files"), func(_ string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				objects++
			}
			return nil
		})
		OK(w.T, err)
	}
	return objects
}

// CloseAll closes clients.
func CloseAll(all ...*client.Client) {
	for _, c := range all {
		_ = c.Close()
	}
}

// Download returns the content of a file, and checks the reported progress.
func Download(c *client.Client, room, id string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	got, told := new(bytes.Buffer), [2]int64{}
	_, err := c.Download(ctx, room, id, got, func(n, all int64) { told = [2]int64{n, all} })
	if n := int64(got.Len()); err == nil && told != [2]int64{n, n} {
		err = fmt.Errorf("of %d bytes it is told that there are %v", n, told)
	}
	return got.Bytes(), err
}

// Over makes an HTTP request to a node, from next to it and without a token.
func (w *World) Over(i int, method, path string, body io.Reader, headers ...string) (*http.Response, string) {
	w.T.Helper()
	b := w.Backend(w.Key, edge.Claims{User: "nobody"}, i)
	r, err := http.NewRequest(method, b.URL+path, body)
	OK(w.T, err)
	r.Header.Set("Authorization", "none")
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	answer, err := b.HTTP.Do(r)
	OK(w.T, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	OK(w.T, err)
	return answer, string(text)
}

// Query runs a query and decodes its JSON result.
func Query[T any](t *testing.T, c *client.Client, what string, args ...string) (is T) {
	t.Helper()
	answer, err := c.Query(t.Context(), what, args...)
	OK(t, err)
	OK(t, json.Unmarshal(answer, &is))
	return is
}

// WithCopies runs a test in a cluster that it has yet to start.
func WithCopies(t *testing.T, regions string, test func(*testing.T, *World)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := NewWorld(t, strings.Fields(regions)...)
		defer w.StopAll()
		test(t, w)
	})
}

// Labeled returns the content of a file that LabeledParts can find on a disk.
func Labeled(label string) []byte { return append([]byte(label+"\n"), Grain(9, 10_000)...) }

func (w *World) SendLabeled(c *client.Client, room, label string) (client.File, uint64) {
	w.T.Helper()
	return w.Send(c, room, label, Labeled(label))
}

func (w *World) FilesFolder(node string) string { return filepath.Join(w.Path(node), "files") }

// LabeledParts returns the paths of the complete, unaltered labeled files on a node, by label.
func (w *World) LabeledParts(node string) map[string]string {
	paths := map[string]string{}
	_ = filepath.WalkDir(w.FilesFolder(node), func(path string, _ fs.DirEntry, _ error) error { // files may vanish meanwhile
		if strings.HasPrefix(filepath.Base(path), "00000-") {
			part, _ := os.ReadFile(path)
			_, content, _ := bytes.Cut(part, []byte("\n"))
			label, _, _ := bytes.Cut(content, []byte("\n"))
			if _, err := os.Stat(filepath.Join(filepath.Dir(path), "done")); err == nil && bytes.Equal(content, Labeled(string(label))) {
				paths[string(label)] = path
			}
		}
		return nil
	})
	return paths
}

// HoldersOf returns the sorted nodes, and "bucket", that have a labeled file.
func (w *World) HoldersOf(label string) []string {
	stores := []string{"bucket"}
	for _, p := range w.Peers {
		stores = append(stores, p.ID)
	}
	return Sorted(slices.DeleteFunc(stores, func(store string) bool { return w.LabeledParts(store)[label] == "" }))
}

// AwaitHolders waits until exactly the given stores have a labeled file.
func (w *World) AwaitHolders(label string, want ...string) {
	w.T.Helper()
	for deadline := time.Now().Add(4 * time.Minute); !slices.Equal(w.HoldersOf(label), Sorted(want)); time.Sleep(2 * time.Second) {
		if time.Now().After(deadline) {
			w.T.Fatalf("%q is on %v, want %v", label, w.HoldersOf(label), want)
		}
	}
}

// Corrupt flips a bit in a node's copy of a labeled file, if it has one.
func (w *World) Corrupt(node, label string) {
	if path := w.LabeledParts(node)[label]; path != "" {
		part, err := os.ReadFile(path)
		OK(w.T, err)
		part[len(part)-1] ^= 1
		OK(w.T, os.WriteFile(path, part, 0o600))
	}
}

// ReplicasOfRoom returns the replicas of the group that holds a room.
func (w *World) ReplicasOfRoom(name string) []string {
	for _, r := range w.Nodes {
		if groups, _ := r.Node.LivesIn("demo", name); len(groups) > 0 {
			g, _ := r.Node.Directory().Group(groups[0])
			return Sorted(slices.Concat(g.Replicas().Voters, g.Replicas().Learners))
		}
	}
	return nil
}

func (w *World) ExpectFile(c *client.Client, room string, f client.File) {
	w.T.Helper()
	if got, err := Download(c, room, f.ID); err != nil || !bytes.Equal(got, Labeled(f.Name)) {
		w.T.Errorf("download of %q: got %d bytes, %v", f.Name, len(got), err)
	}
}

func (w *World) ExpectNoFile(c *client.Client, room, id, code, text string) {
	w.T.Helper()
	if _, err := Download(c, room, id); wire.Code(err) != code || !strings.Contains(err.Error(), text) {
		w.T.Errorf("download: got %v, want %s with %q", err, code, text)
	}
}

// FlakyBucket is a bucket that a test can make unreachable.
type FlakyBucket struct {
	folder blob.Folder
	Down   atomic.Bool
	// written has each object's virtual time. By the folder's real times, other nodes would take a
	// new upload for abandoned.
	written sync.Map
}

// UseBucket gives a bucket to the nodes that start from now on.
func (w *World) UseBucket(region string) *FlakyBucket {
	b := &FlakyBucket{folder: blob.Folder(w.FilesFolder("bucket"))}
	w.Before = func(n *NodeSetup) {
		n.Config.Files, n.Config.FilesRegion = "s3://bucket", region
		n.Config.FilesEndpoint = "http://127.0.0.1:1" // never dialed, but the default is AWS
		n.OpenBucket = func(_, _ string) (blob.Store, error) { return b, nil }
	}
	return b
}

var errBucketRefused = errors.New("connection refused")

func (b *FlakyBucket) Put(ctx context.Context, name string, data []byte) error {
	if b.Down.Load() {
		return errBucketRefused
	}
	b.written.Store(name, time.Now())
	return b.folder.Put(ctx, name, data)
}

func (b *FlakyBucket) Get(ctx context.Context, name string) ([]byte, error) {
	if b.Down.Load() {
		return nil, errBucketRefused
	}
	return b.folder.Get(ctx, name)
}

func (b *FlakyBucket) List(ctx context.Context, folder string) ([]blob.Listed, error) {
	if b.Down.Load() {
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

func (b *FlakyBucket) Delete(ctx context.Context, name string) error {
	if b.Down.Load() {
		return errBucketRefused
	}
	return b.folder.Delete(ctx, name)
}

// UseCloudBucket is UseBucket for the nodes of fra alone.
func (w *World) UseCloudBucket() *FlakyBucket {
	bucket := w.UseBucket("fra")
	configure := w.Before
	w.Before = func(n *NodeSetup) {
		if n.Config.Region == "fra" {
			configure(n)
		}
	}
	return bucket
}

func (w *World) UploadURL(c *client.Client, room, content string) (string, error) {
	args := admin.BeginUploadArgs{Room: room, Name: "x", Size: int64(len(content)), SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(content)))}
	upload, err := admin.BeginUpload.Call(w.T.Context(), c, args)
	return upload.URL, err
}

// FileURLs returns an upload URL and a download URL for the lobby.
func (w *World) FileURLs(c *client.Client, file string) []string {
	upload, err := w.UploadURL(c, "lobby", "not uploaded yet")
	OK(w.T, err)
	return []string{upload, Query[admin.FileInfo](w.T, c, "files.show", "lobby", file).URL}
}

func (w *World) ExpectURLStatus(when string, node, want int, urls ...string) {
	w.T.Helper()
	for _, url := range urls {
		if got, _ := w.Over(node, http.MethodHead, url, nil); got.StatusCode != want {
			w.T.Errorf("%s: %.16s has status %d, want %d", when, url, got.StatusCode, want)
		}
	}
}

// FileRecord is a node's record of a file.
type FileRecord struct {
	File          string
	Said, Leaving bool
}

func (w *World) FileRecords(store string) (records []FileRecord) {
	paths, _ := filepath.Glob(filepath.Join(w.FilesFolder(store), "*", "files", "*", "*", RecordName))
	for _, path := range paths {
		var r FileRecord
		data, _ := os.ReadFile(path) // it may vanish meanwhile
		if start := bytes.IndexByte(data, '{'); start >= 0 && json.Unmarshal(data[start:], &r) == nil {
			records = append(records, r)
		}
	}
	return records
}

// RecordName matches a file's record, but not the temporary file of one that is being written.
const RecordName = "[^.]*"
