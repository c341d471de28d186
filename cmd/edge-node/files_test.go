//go:build e2e

package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// newBucket has a server in memory speak S3, and counts the objects in its bucket.
func newBucket(t *testing.T) (objects func() int, endpoint string) {
	memory := s3mem.New()
	if err := memory.CreateBucket("bucket"); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(gofakes3.New(memory).Server())
	t.Cleanup(server.Close)
	t.Setenv("AWS_ACCESS_KEY_ID", "one")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "two")
	return func() int {
		all, _ := memory.ListBucket("bucket", nil, gofakes3.ListBucketPage{})
		return len(all.Contents)
	}, server.URL
}

// TestUploadOutlivesKills kills a node in the middle of an upload, which goes on once the node is
// back, and ends with the same file: in the folder of the node, and in a bucket. The long form is of
// 200 MiB.
func TestUploadOutlivesKills(t *testing.T) {
	inBucket, endpoint := newBucket(t)
	size := 40 << 20
	if os.Getenv("STARLING_LONG") != "" {
		size = 200 << 20
	}
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(content)
	sum := sha256.Sum256(content)
	file := filepath.Join(t.TempDir(), "film")
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, args := range map[string][]string{"folder": nil, "bucket": {"--files", "s3://bucket/mesh", "--files-endpoint", endpoint}} {
		t.Run(name, func(t *testing.T) {
			c := newJoiner(t)
			data := c.data("fra-1")
			stored := func() int { return objectsIn(filepath.Join(data, "files")) }
			if name == "bucket" {
				stored = inBucket
			}
			output(t, c.home, "", "cluster", "init", data, "--open-app", "--regions", "fra", "--listen", c.addr(1))
			run := append([]string{"run", "--data", data, "--log-level", "error"}, args...)
			node := program(t, c.home, run...)
			if err := node.Start(); err != nil {
				t.Fatal(err)
			}
			waitFor(t, "the node", func() bool { return c.try("members", "--data", data) == nil })
			put := program(t, c.home, "files", "put", "lobby", file, "--as", "alice", "--data", data)
			said, err := os.Create(filepath.Join(t.TempDir(), "said"))
			cli.Must(err)
			defer said.Close()
			put.Stdout = said
			if err := put.Start(); err != nil {
				t.Fatal(err)
			}
			waitFor(t, "a half of the file", func() bool { return stored() >= size>>22 })
			killNode(t, node.Process.Pid)
			_ = node.Wait()
			if text, _ := os.ReadFile(said.Name()); len(text) > 0 {
				t.Error("the upload was over before the node was killed")
			}
			again := program(t, c.home, run...)
			if err := again.Start(); err != nil {
				t.Fatal(err)
			}
			if err := put.Wait(); err != nil {
				t.Fatalf("the upload ends with %v", err)
			}
			text, err := os.ReadFile(said.Name())
			cli.Must(err)
			id := strings.TrimSpace(string(text))
			if id != hex.EncodeToString(sum[:]) {
				t.Errorf("the file has the id %q", id)
			}
			to := filepath.Join(t.TempDir(), "film")
			output(t, c.home, "", "files", "get", "lobby", id, "--to", to, "--as", "bob", "--data", data)
			if got, err := os.ReadFile(to); err != nil || !bytes.Equal(got, content) {
				t.Errorf("bob gets %d bytes, %v", len(got), err)
			}
		})
	}
}

// objectsIn counts the files in a folder, at any depth.
func objectsIn(folder string) (n int) {
	_ = filepath.WalkDir(folder, func(_ string, e os.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			n++
		}
		return nil
	})
	return n
}
