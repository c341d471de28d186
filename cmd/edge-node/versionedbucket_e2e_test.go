//go:build e2e

package main

import (
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

const s3User, s3Password, s3Region = "starling", "a-test-password", "moon-1"

// startMinIO starts a real S3 server on loopback, with an empty bucket named "bucket".
func startMinIO(t *testing.T) (s3 *minio.Client, endpoint string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	cli.Must(err)
	addr := l.Addr().String()
	cli.Must(l.Close())
	server := exec.Command("minio", "server", "--quiet", "--address", addr, t.TempDir())
	server.Env = []string{
		"HOME=" + t.TempDir(), "MINIO_ROOT_USER=" + s3User, "MINIO_ROOT_PASSWORD=" + s3Password, "MINIO_SITE_REGION=" + s3Region,
		"MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CALLHOME_ENABLE=off", "MINIO_CI_CD=on",
	}
	return startS3(t, server, addr)
}

func startS3(t *testing.T, server *exec.Cmd, addr string) (_ *minio.Client, endpoint string) {
	if err := server.Start(); err != nil {
		t.Fatalf("cannot start the S3 server, which .ci/run e2e installs: %v", err)
	}
	t.Cleanup(func() { _ = server.Process.Kill(); _ = server.Wait() })
	t.Setenv("AWS_ACCESS_KEY_ID", s3User)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3Password)
	t.Setenv("AWS_REGION", s3Region)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	s3, err := minio.New(addr, &minio.Options{Creds: credentials.NewStaticV4(s3User, s3Password, ""), Region: s3Region})
	cli.Must(err)
	waitWithin(t, 3*patience, "the S3 server", func() bool { return s3.MakeBucket(t.Context(), "bucket", minio.MakeBucketOptions{}) == nil })
	return s3, "http://" + addr
}

// allVersions returns the content of every version in the bucket; a delete marker is "marker".
func allVersions(t *testing.T, s3 *minio.Client) (all []string) {
	for o := range s3.ListObjectsIter(t.Context(), "bucket", minio.ListObjectsOptions{Recursive: true, WithVersions: true}) {
		cli.Must(o.Err)
		if o.IsDeleteMarker {
			all = append(all, "marker")
			continue
		}
		object, err := s3.GetObject(t.Context(), "bucket", o.Key, minio.GetObjectOptions{VersionID: o.VersionID})
		cli.Must(err)
		data, err := io.ReadAll(object)
		if minio.ToErrorResponse(err).Code != minio.NoSuchVersion { // a node may replace a record at any time
			cli.Must(err)
		}
		cli.Must(object.Close())
		all = append(all, string(data))
	}
	return all
}

// startWithBucket starts a cluster of one node, and returns its data folder. The bucket may be "".
func startWithBucket(t *testing.T, bucket, endpoint string) (*joiner, string) {
	c := newJoiner(t)
	data := c.data("fra-1")
	output(t, c.home, "", "cluster", "init", data, "--open-app", "--regions", "fra", "--listen", c.addr(1))
	node := program(t, c.home, "run", "--data", data, "--log-level", "error", "--files", bucket, "--files-endpoint", endpoint)
	cli.Must(node.Start())
	waitFor(t, "the node", func() bool { return c.try("members", "--data", data) == nil })
	return c, data
}

func TestErasureInVersionedBucket(t *testing.T) {
	s3, endpoint := startMinIO(t)
	checkErasureInBucket(t, s3, endpoint)
}

func checkErasureInBucket(t *testing.T, s3 *minio.Client, endpoint string) {
	cli.Must(s3.EnableVersioning(t.Context(), "bucket"))
	c, data := startWithBucket(t, "s3://bucket/mesh", endpoint)
	put := func(user, name, content string) string {
		file := filepath.Join(t.TempDir(), name)
		cli.Must(os.WriteFile(file, []byte(content), 0o600))
		return strings.TrimSpace(output(t, c.home, "", "files", "put", "lobby", file, "--as", user, "--data", data))
	}
	stored := func() string { return strings.Join(allVersions(t, s3), "\n") }
	shared := ""
	waitFor(t, "feature level 2", func() bool {
		shared = put("alice", "shared.txt", "for everyone")
		return strings.Contains(stored(), `"uploads"`)
	})
	put("bob", "private-1.txt", "private content")
	put("bob", "private-2.txt", "private content")
	put("bob", "private-3.txt", "for everyone")
	if !strings.Contains(stored(), "private content") {
		t.Fatal("the file is not in the bucket")
	}

	output(t, c.home, "", "users", "erase", "bob", "--app", "demo", "--yes", "--data", data)
	for _, version := range allVersions(t, s3) {
		if strings.Contains(version, "private") || strings.Contains(version, `"bob"`) || version == "marker" {
			t.Errorf("the bucket still has %q", version)
		}
	}
	to := filepath.Join(t.TempDir(), "copy")
	output(t, c.home, "", "files", "get", "lobby", shared, "--to", to, "--as", "alice", "--data", data)
	if got, err := os.ReadFile(to); err != nil || string(got) != "for everyone" {
		t.Errorf("alice's file: got %q, %v", got, err)
	}
}

// Delete leaves nothing, whenever versioning was enabled or suspended. Backups rely on it too.
func TestDeleteInRealBucket(t *testing.T) {
	s3, endpoint := startMinIO(t)
	ctx := t.Context()
	store, err := blob.NewBucket("s3://bucket/x", endpoint)
	cli.Must(err)
	put := func(names ...string) {
		for _, name := range names {
			cli.Must(store.Put(ctx, name, []byte(name)))
		}
	}
	put("never", "before", "always")
	cli.Must(store.Delete(ctx, "never"))
	cli.Must(s3.EnableVersioning(ctx, "bucket"))
	put("always", "always", "always-kept")
	cli.Must(store.Delete(ctx, "before"))
	cli.Must(store.Delete(ctx, "missing"))
	cli.Must(s3.SuspendVersioning(ctx, "bucket"))
	put("always")
	cli.Must(store.Delete(ctx, "always"))
	if got := strings.Join(allVersions(t, s3), " "); got != "always-kept" {
		t.Errorf("the bucket has %q", got)
	}

	// The server verifies the signature of an endpoint with a path. It takes that path for the bucket.
	below, err := blob.NewBucket("s3://inner", endpoint+"/bucket")
	cli.Must(err)
	cli.Must(below.Put(ctx, "a b+c", []byte("signed")))
	if got, err := below.Get(ctx, "a b+c"); err != nil || string(got) != "signed" {
		t.Errorf("below a path: got %q, %v", got, err)
	}
}
