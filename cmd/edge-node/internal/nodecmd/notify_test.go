//go:build unix

package nodecmd

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/starling-im/starling"
)

// manager receives a process's notifications to systemd.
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

// next returns the next notification.
func (m *manager) next() string {
	m.t.Helper()
	b := make([]byte, 1<<10)
	n, err := m.conn.Read(b)
	if err != nil {
		m.t.Fatal(err)
	}
	return string(b[:n])
}

// hears waits for a notification, and returns the earlier ones.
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

// illness fakes a node whose consistency check starts to fail after a while.
type illness struct {
	checks int
	end    context.CancelFunc
}

func (i *illness) Stats() starling.Stats { return starling.Stats{Ready: true} }

func (i *illness) Check() error {
	i.checks++
	if i.checks == 5 {
		i.end()
	}
	if i.checks > 2 {
		return errors.New("ill")
	}
	return nil
}

// TestNoSignOfLife checks the watchdog notifications of an unhealthy node.
func TestNoSignOfLife(t *testing.T) {
	systemd := newManager(t)
	t.Setenv("NOTIFY_SOCKET", systemd.path)
	t.Setenv("WATCHDOG_USEC", "3000")
	ctx, end := context.WithCancel(t.Context())
	notify(ctx, &illness{end: end}, slog.New(slog.DiscardHandler))
	want := []string{"READY=1\nSTATUS=serving 0 clients", "WATCHDOG=1", "WATCHDOG=1"}
	if said := systemd.hears("STOPPING=1"); !slices.Equal(said, want) {
		t.Errorf("systemd hears %q", said)
	}
}
