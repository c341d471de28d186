//go:build e2e && unix

package main

import (
	"bytes"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func TestHangupReloads(t *testing.T) {
	t.Parallel()
	c := newJoiner(t)
	output(t, c.home, "", "cluster", "init", c.data("fra-1"), "--open-app", "--regions", "fra", "--listen", c.addr(1))
	log, err := os.Create(c.data("log"))
	cli.Must(err)
	defer log.Close()
	node := program(t, c.home, "run", "--data", c.data("fra-1"))
	node.Stderr = log
	cli.Must(node.Start())
	c.waitAlive("fra-1", 1)
	cli.Must(node.Process.Signal(syscall.SIGHUP))
	waitFor(t, "the reload", func() bool {
		text, _ := os.ReadFile(log.Name())
		return bytes.Contains(text, []byte("reloaded the certificates and keys"))
	})
	c.waitAlive("fra-1", 1)
}

// With one of three nodes dead, the operator names the wrong one.
func TestRevokeKeepsTheQuorum(t *testing.T) {
	t.Parallel()
	c := startFileCluster(t, "")
	c.kill(3)
	var out bytes.Buffer
	status := run(t.Context(), []string{"node", "revoke", "fra-2", "--home", c.home, "--data", c.folder(1)}, nil, &out, &out)
	if status != exitFailed || !strings.Contains(out.String(), "would have no quorum without it") {
		t.Fatalf("status %d: %s", status, &out)
	}
	c.at(1, "node", "revoke", "fra-3")
	if got := c.at(1, "node", "revoke", "fra-2", "--force"); !strings.Contains(got, "revoked") {
		t.Error(got)
	}
}
