//go:build e2e && unix

package main

import (
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// TestNotify has a node tell systemd that it is ready, alive, busy and on its way out.
func TestNotify(t *testing.T) {
	t.Parallel()
	c, systemd := newJoiner(t), newManager(t)
	output(t, c.home, "", "cluster", "init", c.data("fra-1"), "--open-app", "--regions", "fra", "--listen", c.addr(1))
	node := program(t, c.home, "run", "--data", c.data("fra-1"))
	node.Env = append(node.Env, "NOTIFY_SOCKET="+systemd.path, "WATCHDOG_USEC=3000000")
	node.Stderr = testLog{t, "fra-1"}
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	systemd.hears("READY=1\nSTATUS=serving 0 clients")
	if out := output(t, c.home, "hello\n/quit\n", "chat", "lobby", "--as", "bob", "--data", c.data("fra-1")); !strings.Contains(out, "hello") {
		t.Errorf("it is ready, and bob sees %q", out)
	}
	systemd.hears("WATCHDOG=1")
	if err := node.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	systemd.hears("STOPPING=1")
	if err := node.Wait(); err != nil {
		t.Errorf("it was stopped: %v", err)
	}
}

// hears waits for something, and returns what came before.
func (m *manager) hears(want string) (before []string) {
	m.t.Helper()
	for {
		said := m.next()
		if strings.HasPrefix(said, want) {
			return before
		}
		before = append(before, said)
	}
}

// next is what it hears next.
func (m *manager) next() string {
	m.t.Helper()
	b := make([]byte, 1<<10)
	n, err := m.conn.Read(b)
	if err != nil {
		m.t.Fatal(err)
	}
	return string(b[:n])
}

// manager hears what a process tells systemd.
type manager struct {
	t    *testing.T
	conn *net.UnixConn
	path string
}

func newManager(t *testing.T) *manager {
	t.Helper()
	path := filepath.Join(t.TempDir(), "notify")
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return &manager{t, conn, path}
}
