//go:build e2e

package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// startSeaweedFS is like startMinIO.
func startSeaweedFS(t *testing.T) (s3 *minio.Client, endpoint string) {
	dir := t.TempDir()
	server := exec.Command("weed", "server", "-dir="+dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.peers=none",
		"-master.volumeSizeLimitMB=16", "-volume.max=32", "-volume.minFreeSpace=0", "-s3", "-s3.port.iceberg=0",
		"-filer.localSocket="+filepath.Join(dir, "filer.sock"), "-s3.localSocket="+filepath.Join(dir, "s3.sock"))
	server.Dir, server.Env = dir, []string{"HOME=" + dir, "AWS_ACCESS_KEY_ID=" + s3User, "AWS_SECRET_ACCESS_KEY=" + s3Password}
	var reserved []net.Listener
	for _, flag := range strings.Fields("s3.port s3.port.grpc master.port master.port.grpc volume.port volume.port.grpc filer.port filer.port.grpc") {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		cli.Must(err)
		port := l.Addr().(*net.TCPAddr).Port
		if service, ok := strings.CutSuffix(flag, ".port.grpc"); ok { // no flag moves these sockets
			t.Cleanup(func() { _ = os.Remove(fmt.Sprintf("%s/seaweedfs-%s-grpc-%d.sock", os.TempDir(), service, port)) })
		}
		reserved, server.Args = append(reserved, l), append(server.Args, fmt.Sprintf("-%s=%d", flag, port))
	}
	for _, l := range reserved {
		cli.Must(l.Close())
	}
	return startS3(t, server, reserved[0].Addr().String())
}

func TestErasureInSeaweedFS(t *testing.T) {
	s3, endpoint := startSeaweedFS(t)
	store, err := blob.NewBucket("s3://bucket/x", endpoint)
	cli.Must(err)
	prober := store.(interface {
		Probe(context.Context, string) map[string]error
	})
	if failed := prober.Probe(t.Context(), "probe/a"); len(failed) > 0 {
		t.Errorf("without versioning: %v", failed)
	}
	checkErasureInBucket(t, s3, endpoint)
}

// A bucket with Object Lock takes backups. As the store for attachments, the doctor reports it.
func TestLockedBucket(t *testing.T) {
	s3, endpoint := startMinIO(t)
	cli.Must(s3.MakeBucket(t.Context(), "locked", minio.MakeBucketOptions{ObjectLocking: true}))
	cli.Must(s3.SetObjectLockConfig(t.Context(), "locked", new(minio.Compliance), new(uint(1)), new(minio.Days)))
	c, data := startWithBucket(t, "s3://locked/mesh", endpoint)
	waitFor(t, "the finding", func() bool {
		var out strings.Builder
		run(t.Context(), []string{"--home", c.home, "doctor", "--data", data}, nil, &out, io.Discard)
		return strings.Contains(out.String(), "bucket_probe_failed") && strings.Contains(out.String(), "delete failed on fra-1")
	})
	output(t, c.home, "", "messages", "send", "lobby", "hello", "--as", "alice", "--data", data)
	output(t, c.home, "", "backup", "create", "--to", "s3://locked/backups", "--endpoint", endpoint, "--data", data)
	output(t, c.home, "", "backup", "verify", "--from", "s3://locked/backups", "--endpoint", endpoint)
}
