//go:build e2e

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// memoryGroup is a cgroup whose processes may have only so much memory.
type memoryGroup struct {
	t      *testing.T
	parent string
	dir    string
}

// newMemoryGroup makes a cgroup; ok is false where none can be made, and in the usual tests:
// who waits for memory in the middle of a write holds up the disk's journal, and with it
// all who run beside it.
func newMemoryGroup(t *testing.T, name string, bytes int) (g memoryGroup, ok bool) {
	t.Helper()
	if os.Getenv("STARLING_LONG") == "" {
		return g, false
	}
	for parent, limit := range map[string]string{"/sys/fs/cgroup/memory": "memory.limit_in_bytes", "/sys/fs/cgroup": "memory.max"} {
		g = memoryGroup{t, parent, filepath.Join(parent, fmt.Sprintf("starling-%s-%d", name, os.Getpid()))}
		if _, err := os.Stat(filepath.Join(parent, "cgroup.procs")); err != nil || os.Mkdir(g.dir, 0o755) != nil {
			continue
		}
		if os.WriteFile(filepath.Join(g.dir, limit), []byte(fmt.Sprint(bytes)), 0o644) == nil {
			t.Cleanup(func() {
				g.free()
				if err := os.Remove(g.dir); err != nil {
					t.Error(err)
				}
			})
			return g, true
		}
		_ = os.Remove(g.dir)
	}
	return g, false
}

// take takes a process in. What it had before does not count.
func (g memoryGroup) take(pid int) error {
	return os.WriteFile(filepath.Join(g.dir, "cgroup.procs"), []byte(fmt.Sprint(pid)), 0o644)
}

// free lets go who is there.
func (g memoryGroup) free() {
	pids, err := os.ReadFile(filepath.Join(g.dir, "cgroup.procs"))
	if err != nil {
		g.t.Error(err)
	}
	for pid := range strings.FieldsSeq(string(pids)) {
		_ = os.WriteFile(filepath.Join(g.parent, "cgroup.procs"), []byte(pid), 0o644) // it may have ended
	}
}
