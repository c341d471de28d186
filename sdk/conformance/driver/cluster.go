package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// clusterTimeout limits the start, repair and recovery of the cluster, and stopTimeout a clean exit.
const (
	clusterTimeout = 180 * time.Second
	stopTimeout    = 10 * time.Second
)

// A layout distributes a cluster's nodes.
type layout struct{ regions, nodesPerRegion string }

var oneRegion, threeRegions = layout{"fra", "3"}, layout{"fra,ams,lhr", "1"}

// A cluster is three node processes.
type cluster struct {
	binary, home, data, contextFile string

	app      string
	key      signingKey
	tls      *tls.Config
	nodes    []*node
	children []*exec.Cmd // "edge-node dev", and the nodes that were restarted
}

type node struct {
	ID   string
	Addr string `json:"quic"`
	Page string
	PID  int
}

type groupStatus struct {
	ID       int
	Leader   string
	Epoch    uint64
	Replicas []struct{ Voter bool }
}

func startCluster(ctx context.Context, binary, work string, l layout) (*cluster, error) {
	binary, err := filepath.Abs(binary)
	if err != nil {
		return nil, err
	}
	c := &cluster{binary: binary, home: filepath.Join(work, "home"), data: filepath.Join(work, "data")}
	dev := c.command(context.WithoutCancel(ctx), "dev", "--processes", "--restart-after", "0", "--regions", l.regions, "--nodes", l.nodesPerRegion,
		"--port", "0", "--data", c.data, "--json")
	dev.Stderr = os.Stderr
	out, err := dev.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := dev.Start(); err != nil {
		return nil, err
	}
	c.children = append(c.children, dev)
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = out.Close() })()
	line, err := bufio.NewReader(out).ReadBytes('\n')
	if err == nil {
		err = c.readContext(line)
	}
	if err != nil {
		c.stop()
		return nil, fmt.Errorf("the cluster did not start: %w", err)
	}
	return c, nil
}

// readContext takes the nodes and keys from the first line of "edge-node dev --json".
func (c *cluster) readContext(line []byte) error {
	var ready struct {
		App, Context string
		Nodes        []*node
	}
	if err := json.Unmarshal(line, &ready); err != nil {
		return err
	}
	text, err := os.ReadFile(ready.Context)
	if err != nil {
		return err
	}
	var saved struct {
		CA         string
		ServerName string `json:"server_name"`
		Keys       map[string]signingKey
	}
	if err := json.Unmarshal(text, &saved); err != nil {
		return err
	}
	c.app, c.contextFile, c.nodes, c.key = ready.App, ready.Context, ready.Nodes, saved.Keys[ready.App]
	c.tls = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: saved.ServerName}
	c.tls.RootCAs.AppendCertsFromPEM([]byte(saved.CA))
	return nil
}

// command prepares a call of edge-node. Variables with the prefix STARLING_ would configure a node.
func (c *cluster) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, c.binary, append(args, "--home", c.home)...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "STARLING_") })
	return cmd
}

// cli runs a command of edge-node, and decodes its output into result unless that is nil.
func (c *cluster) cli(ctx context.Context, result any, args ...string) error {
	cmd := c.command(ctx, append(args, "--json")...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("edge-node %s: %w: %s", strings.Join(args, " "), err, stderr.String())
	}
	if result == nil {
		return nil
	}
	return json.Unmarshal(out, result)
}

func (c *cluster) stop() {
	var stopping sync.WaitGroup
	for _, child := range c.children {
		stopping.Go(func() {
			if child.Args[1] != "dev" || child.Process.Signal(os.Interrupt) != nil {
				_ = child.Process.Kill()
			}
			defer time.AfterFunc(stopTimeout, func() { _ = child.Process.Kill() }).Stop()
			_ = child.Wait()
		})
	}
	stopping.Wait()
}

func (n *node) listens() bool {
	conn, err := net.DialTimeout("tcp", n.Addr, stepTimeout)
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}

func (n *node) awaitExit(ctx context.Context) error {
	return until(ctx, n.ID+" still listens", func() bool { return !n.listens() })
}

// kill sends SIGKILL to a running node and waits until it is gone.
func (n *node) kill(ctx context.Context) error {
	if !n.listens() {
		return fmt.Errorf("%s is already down", n.ID)
	}
	process, err := os.FindProcess(n.PID)
	if err != nil {
		return err
	}
	if err := process.Kill(); err != nil {
		return fmt.Errorf("cannot kill %s: %w", n.ID, err)
	}
	return n.awaitExit(ctx)
}

// repair restarts the nodes that are down, and waits until every group has a leader and all its voters.
func (c *cluster) repair(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	return retry(ctx, remotePoll, func() error {
		for _, n := range c.nodes {
			if err := c.restart(ctx, n); err != nil {
				return err
			}
		}
		var groups []groupStatus
		if err := c.cli(ctx, &groups, "groups"); err != nil {
			return err
		}
		for _, g := range groups {
			if g.Leader == "" || len(g.Replicas) < len(c.nodes) {
				return fmt.Errorf("group %d has the leader %q and %d replicas", g.ID, g.Leader, len(g.Replicas))
			}
		}
		return nil
	})
}

// restart starts a node unless it runs. It fails while the previous process still locks the data.
func (c *cluster) restart(ctx context.Context, n *node) error {
	if n.listens() {
		return nil
	}
	cmd := c.command(context.WithoutCancel(ctx), "run", "--config", filepath.Join(c.data, n.ID, "node.yaml"), "--log-level", "error")
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return err
	}
	c.children, n.PID = append(c.children, cmd), cmd.Process.Pid
	running, exited := context.WithCancelCause(ctx)
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			fmt.Fprintf(os.Stderr, "[%s] %s\n", n.ID, lines.Text())
		}
		exited(errors.New("it has exited"))
	}()
	return until(running, n.ID+" does not listen", n.listens)
}

// recover kills all nodes but the first, and forces every group into a new epoch on that node.
func (c *cluster) recover(ctx context.Context) error {
	var groups []groupStatus
	if err := c.cli(ctx, &groups, "groups"); err != nil {
		return err
	}
	for _, n := range c.nodes[1:] {
		if err := n.kill(ctx); err != nil {
			return err
		}
	}
	// The first group holds the directory, which records the recovery of the others.
	if err := c.recoverGroup(ctx, groups[0]); err != nil {
		return err
	}
	errs := make([]error, len(groups))
	var recovering sync.WaitGroup
	for i, g := range groups[1:] {
		recovering.Go(func() { errs[i] = c.recoverGroup(ctx, g) })
	}
	recovering.Wait()
	return errors.Join(errs...)
}

func (c *cluster) recoverGroup(ctx context.Context, g groupStatus) error {
	return retry(ctx, remotePoll, func() error {
		var now struct{ Epoch uint64 }
		err := c.cli(ctx, &now, "groups", "recover", strconv.Itoa(g.ID), "--accept-loss")
		if err == nil && now.Epoch > g.Epoch {
			return nil
		}
		// The command may have failed after it took effect, and then refuses to run again.
		var groups []groupStatus
		if c.cli(ctx, &groups, "groups") == nil && slices.ContainsFunc(groups, func(is groupStatus) bool { return is.ID == g.ID && is.Epoch > g.Epoch }) {
			return nil
		}
		return errors.Join(fmt.Errorf("group %d has no new epoch", g.ID), err)
	})
}
