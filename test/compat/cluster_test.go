//go:build compat

package compat

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

const (
	// waitTimeout bounds each wait for a cluster. It is generous because CI machines are shared.
	waitTimeout  = 90 * time.Second
	pollInterval = 200 * time.Millisecond
	// logTail is how many bytes of each node's log a failed test prints.
	logTail = 2000
	// hookNetwork lets nodes call the tests' webhook backend.
	hookNetwork = "127.0.0.0/8"
)

// A cluster is a set of edge-node processes on the loopback interface, set up as an operator
// would: with "cluster init" and join tokens. Its first node is fra-1.
type cluster struct {
	t      *testing.T
	dir    string // working directory of all processes; each node's data folder is named by its ID
	cli    build  // runs the commands
	nodes  map[string]*node
	newest string   // the node that joined last
	env    []string // of the nodes that start from now on
}

// nodeAttributes apply to every node process.
var nodeAttributes *syscall.SysProcAttr

type node struct {
	addr    string
	process *exec.Cmd // nil while the node is stopped
}

// newCluster starts fra-1 from b. contentKeys is the text of the nodes' content key file.
func newCluster(t *testing.T, b build, regions, contentKeys string, initFlags ...string) *cluster {
	t.Helper()
	c := emptyCluster(t, b, freeAddr(t))
	c.initialize(regions, contentKeys, initFlags...)
	return c
}

// emptyCluster returns a cluster with an empty folder, whose fra-1 will listen at addr.
func emptyCluster(t *testing.T, cli build, addr string) *cluster {
	t.Helper()
	dir, err := os.MkdirTemp("", "compat") // t.TempDir can be too long for the admin socket's path
	must(t, err)
	c := &cluster{t: t, dir: dir, cli: cli, nodes: map[string]*node{"fra-1": {addr: addr}}}
	t.Cleanup(c.close)
	return c
}

// initialize creates fra-1 and starts it from the build of the CLI.
func (c *cluster) initialize(regions, contentKeys string, initFlags ...string) {
	t, dir, b := c.t, c.dir, c.cli
	t.Helper()
	writeFile(t, filepath.Join(dir, "content-keys"), contentKeys)
	if strings.Contains(helpOf(t, b, "cluster init"), "--open-app") { // up to 0.7.0, the first app is always open
		initFlags = append(initFlags, "--open-app")
	}
	run(t, dir, b.binary, append([]string{"cluster", "init", "fra-1", "--regions", regions, "--listen", c.nodes["fra-1"].addr}, initFlags...)...)
	// Release 0.1.0 reads hook_networks from the file only.
	config := strings.Replace(readFile(t, dir, "fra-1", "node.yaml"), "hook_networks: []\n", "", 1)
	writeFile(t, filepath.Join(dir, "fra-1", "node.yaml"), config+"hook_networks: ["+hookNetwork+"]\n")
	c.start("fra-1", b, "--groups-per-region", "1") // fewer groups are placed sooner
	c.waitReady("fra-1")
}

// join adds a node whose ID begins with its region, such as iad-1.
func (c *cluster) join(id string, b build) {
	c.t.Helper()
	region, _, _ := strings.Cut(id, "-")
	token := c.retry("join-token create --region " + region)
	c.nodes[id], c.newest = &node{addr: freeAddr(c.t)}, id
	c.start(id, b, "--node", id, "--listen", c.nodes[id].addr, "--token", strings.TrimSpace(token))
	c.waitReady(id)
}

// start runs a stopped node from b, without waiting for it.
func (c *cluster) start(id string, b build, args ...string) {
	c.t.Helper()
	log, err := os.OpenFile(filepath.Join(c.dir, id+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must(c.t, err)
	defer log.Close()
	cmd := command(c.dir, b.binary, append([]string{
		"run", "--data", id, "--limits", "bench", "--content-keys", filepath.Join(c.dir, "content-keys"),
	}, args...)...)
	cmd.Env = append(slices.Concat(cmd.Env, c.env), "STARLING_HOOK_NETWORKS="+hookNetwork)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, nodeAttributes
	must(c.t, cmd.Start())
	c.nodes[id].process = cmd
}

// restart kills a node, runs it from b and waits for it.
func (c *cluster) restart(id string, b build, args ...string) {
	c.t.Helper()
	c.kill(id)
	c.start(id, b, args...)
	c.waitReady(id)
}

func (c *cluster) waitReady(id string) {
	c.t.Helper()
	eventually(c.t, id+" to be ready", func() error {
		_, err := output(command(c.dir, c.cli.binary, "members", "--home", "home", "--data", id)) // 0.1.0 has no "health"
		return err
	})
}

// waitPlaced waits until every group has the voters and learners that its policy asks for.
// In clusters this small, the newest node gets a replica of every group.
func (c *cluster) waitPlaced() {
	c.t.Helper()
	eventually(c.t, "replicas to be placed", func() error {
		var groups []struct{ ID int }
		if err := c.query("groups", &groups); err != nil {
			return err
		}
		for _, g := range groups {
			var e struct {
				Voters, Learners []string
				WantVoters       []string `json:"want_voters"`
				WantLearners     []string `json:"want_learners"`
			}
			if err := c.query(fmt.Sprint("groups explain ", g.ID), &e); err != nil {
				return err
			}
			same := func(a, b []string) bool {
				return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
			}
			if !same(e.Voters, e.WantVoters) || !same(e.Learners, e.WantLearners) || !slices.Contains(slices.Concat(e.Voters, e.Learners), c.newest) {
				return fmt.Errorf("group %d has %+v", g.ID, e)
			}
		}
		return nil
	})
}

// kill ends a node without warning, so that its next start has to recover from the logs.
func (c *cluster) kill(id string) {
	if n := c.nodes[id]; n.process != nil {
		_ = n.process.Process.Kill() // a drained node has exited already
		_ = n.process.Wait()
		n.process = nil
	}
}

func (c *cluster) close() {
	for id := range c.nodes {
		c.kill(id)
		if log, err := os.ReadFile(filepath.Join(c.dir, id+".log")); err == nil && c.t.Failed() {
			c.t.Logf("end of the log of %s:\n%s", id, log[max(0, len(log)-logTail):])
		}
	}
	must(c.t, os.RemoveAll(c.dir))
}

// try runs a CLI command against fra-1, with one line of text as its input.
// Arguments are separated by spaces.
func (c *cluster) try(line string) (string, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), waitTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, c.cli.binary, append([]string{"--home", "home", "--data", "fra-1"}, strings.Fields(line)...)...)
	cmd.Dir, cmd.Env, cmd.Stdin = c.dir, environ(), strings.NewReader("hello\n")
	return output(cmd)
}

// do runs a CLI command once and requires it to succeed.
func (c *cluster) do(line string) string {
	c.t.Helper()
	out, err := c.try(line)
	must(c.t, err)
	return out
}

// retry repeats a CLI command until it succeeds.
func (c *cluster) retry(line string) (out string) {
	c.t.Helper()
	eventually(c.t, line, func() (err error) {
		out, err = c.try(line)
		return err
	})
	return out
}

// query runs a CLI command with --json and decodes its output into result.
func (c *cluster) query(line string, result any) error {
	out, err := c.try(line + " --json")
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(out), result)
}

// scrape returns a node's metrics in the Prometheus text format.
func (c *cluster) scrape(id string) string {
	c.t.Helper()
	// The certificate names the mesh rather than a host: see docs/reference/metrics.md.
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	resp, err := (&http.Client{Transport: transport, Timeout: waitTimeout}).Get("https://" + c.nodes[id].addr + "/metrics")
	must(c.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(c.t, err)
	if resp.StatusCode != http.StatusOK {
		c.t.Fatalf("metrics of %s: %s: %s", id, resp.Status, body)
	}
	return string(body)
}

// eventually polls check until it returns nil. Processes run on the real clock.
func eventually(t *testing.T, what string, check func() error) {
	t.Helper()
	deadline := time.Now().Add(waitTimeout)
	for tick := time.Tick(pollInterval); ; <-tick {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("waited %v for %s: %v", waitTimeout, what, err)
		}
	}
}

// Node ports lie below the ephemeral range, so no outgoing connection takes one during a restart.
const firstPort, portCount = 12000, 8000

var portsTried atomic.Int32

// freeAddr returns a loopback address whose port is free for both TCP and UDP.
func freeAddr(t *testing.T) string {
	t.Helper()
	for range portCount {
		port := firstPort + (os.Getpid()*64+int(portsTried.Add(1)))%portCount
		addr := fmt.Sprintf("127.0.0.1:%d", port)
		tcp, err := net.Listen("tcp", addr)
		if err != nil {
			continue
		}
		udp, err := net.ListenPacket("udp", addr)
		if err != nil {
			must(t, tcp.Close())
			continue
		}
		must(t, errors.Join(tcp.Close(), udp.Close()))
		return addr
	}
	t.Fatalf("no free port from %d to %d", firstPort, firstPort+portCount-1)
	return ""
}
