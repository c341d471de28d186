//go:build e2e

package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// fileCluster is a cluster of processes in one region, without a bucket.
type fileCluster struct {
	*joiner
	binary string // of the nodes that start from now on; "" is this one
	nodes  map[int]*exec.Cmd
	files  map[string][]byte // by ID
}

func startFileCluster(t *testing.T, binary string) *fileCluster {
	c := &fileCluster{joiner: newJoiner(t), binary: binary, nodes: map[int]*exec.Cmd{}, files: map[string][]byte{}}
	cli.Must(c.command("cluster", "init", c.folder(1), "--open-app", "--regions", "fra", "--listen", c.addr(1)).Run())
	c.start(1, "--data", c.folder(1))
	c.waitAlive("fra-1", 1)
	c.join(2, 2)
	c.join(3, 3)
	c.awaitVoters(3)
	return c
}

func (c *fileCluster) folder(n int) string { return c.data(fmt.Sprint("fra-", n)) }

func (c *fileCluster) command(args ...string) *exec.Cmd {
	cmd := program(c.t, c.home, args...)
	if c.binary != "" {
		cmd.Path = c.binary
	}
	return cmd
}

func (c *fileCluster) start(n int, args ...string) {
	c.nodes[n] = c.command(append([]string{"run", "--log-level", "error"}, args...)...)
	cli.Must(c.nodes[n].Start())
}

func (c *fileCluster) kill(n int) {
	cli.Must(c.nodes[n].Process.Kill())
	_ = c.nodes[n].Wait() // it reports the signal
}

func (c *fileCluster) join(n, alive int) {
	c.start(n, c.joining(fmt.Sprint("fra-", n), n, 1, "fra", c.token("fra-1", "fra"))...)
	c.waitAlive("fra-1", alive)
}

// at runs a command with a node's data folder, and returns its output.
func (c *fileCluster) at(n int, args ...string) string {
	c.t.Helper()
	var out, errs bytes.Buffer
	if run(c.t.Context(), append(args, "--home", c.home, "--data", c.folder(n)), nil, &out, &errs) != exitOK {
		c.t.Fatalf("%v: %s", args, &errs)
	}
	return strings.TrimSpace(out.String())
}

// awaitVoters waits until every group has three voters, among them node n.
func (c *fileCluster) awaitVoters(n int) {
	waitWithin(c.t, 3*time.Minute, "three voters in each group", func() bool {
		for _, node := range []int{1, 2, n} {
			voter := lines[admin.NodeInfo](c.t, c.at(1, "node", "show", fmt.Sprint("fra-", node), "--json"))[0].Voter
			if len(voter) < len(lines[[]admin.GroupInfo](c.t, c.at(1, "groups", "--json"))[0]) {
				passes(c.t.Context(), time.Second)
				return false
			}
		}
		return true
	})
}

func (c *fileCluster) uploadThroughEachNode() {
	for n := 1; n <= 3; n++ {
		content, name := bytes.Repeat([]byte{byte(n)}, 3<<20), filepath.Join(c.dir, "upload")
		cli.Must(os.WriteFile(name, content, 0o600))
		c.files[c.at(n, "files", "put", "lobby", name, "--as", "alice")] = content
	}
}

func (c *fileCluster) downloadAll(n int) {
	c.t.Helper()
	for id, want := range c.files {
		name := filepath.Join(c.dir, "download")
		c.at(n, "files", "get", "lobby", id, "--to", name, "--as", "bob")
		if got, err := os.ReadFile(name); !bytes.Equal(got, want) {
			c.t.Errorf("node %d serves %d of %d bytes, %v", n, len(got), len(want), err)
		}
	}
}

// awaitCopies waits until the nodes have all files on their disks, and the status says so.
func (c *fileCluster) awaitCopies(nodes ...int) {
	waitWithin(c.t, 2*time.Minute, "all copies", func() bool {
		for _, n := range nodes {
			if records, _ := filepath.Glob(filepath.Join(c.folder(n), "files/*/files/*/*/[0-9a-f]*")); len(records) != len(c.files) {
				return false
			}
		}
		s := lines[admin.FileStatusInfo](c.t, c.at(1, "files", "status", "--json"))[0]
		return s.Files == len(c.files) && s.UnderReplicated+s.Unreachable+s.Lost+s.Missing == 0
	})
	c.t.Log("\n" + c.at(1, "files", "status"))
}

func TestFilesSurviveALostNode(t *testing.T) {
	t.Parallel()
	c := startFileCluster(t, "")
	c.uploadThroughEachNode()
	c.kill(3)
	cli.Must(os.RemoveAll(c.folder(3)))
	killed := time.Now()
	c.downloadAll(1)
	c.downloadAll(2)
	t.Logf("both survivors served all files within %v of the kill", time.Since(killed).Round(time.Millisecond))
	c.at(1, "node", "revoke", "fra-3")
	c.join(4, 3)
	c.awaitVoters(4)
	c.awaitCopies(1, 2, 4)
	c.downloadAll(4)
}
