//go:build e2e && compat

package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// .ci/measure-upgrade runs this test.
func TestFilesGainCopies(t *testing.T) {
	t.Parallel()
	previous := os.Getenv("STARLING_PREVIOUS")
	if previous == "" {
		t.Fatal("STARLING_PREVIOUS must name the binary of an earlier release")
	}
	c := startFileCluster(t, previous)
	c.uploadThroughEachNode()
	c.binary = ""
	for n := 1; n <= 3; n++ {
		c.kill(n)
		c.start(n, "--data", c.folder(n))
		c.waitAlive(fmt.Sprint("fra-", n), 3)
		c.waitAlive("fra-3", 3)
		c.awaitHolders(n)
		c.awaitHolders(3)
		c.downloadAll(n)
		c.downloadAll(3)
	}
	c.awaitCopies(1, 2, 3)
	c.kill(3)
	c.downloadAll(1)
}

// awaitHolders waits until a node reaches the nodes that hold the files. After a restart, gossip
// reports a node as alive before the link to it is up. Any other failure is left to downloadAll.
func (c *fileCluster) awaitHolders(n int) {
	for id := range c.files {
		waitFor(c.t, "a link to the holder of "+id, func() bool {
			var said strings.Builder
			args := []string{"files", "get", "lobby", id, "--to", filepath.Join(c.dir, "download"), "--as", "bob", "--home", c.home, "--data", c.folder(n)}
			run(c.t.Context(), args, nil, io.Discard, &said)
			return !strings.Contains(said.String(), "cannot read from node")
		})
	}
}
