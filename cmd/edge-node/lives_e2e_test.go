//go:build e2e

package main

import (
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/devcmd"
)

// pid is the process of a node, 0 while it does not run.
func (m *devMesh) pid(node string) int {
	m.lives.mu.Lock()
	defer m.lives.mu.Unlock()
	if pid, again := m.pids[node]; again {
		return pid
	}
	return m.Nodes[slices.IndexFunc(m.Nodes, func(n devcmd.ReadyNode) bool { return n.ID == node })].PID
}

// names are the ids of the nodes.
func (m *devMesh) names() (ids []string) {
	for _, n := range m.Nodes {
		ids = append(ids, n.ID)
	}
	return ids
}

// strike sends nodes that run a signal that ends them.
func (m *devMesh) strike(t *testing.T, sig os.Signal, nodes ...string) {
	t.Helper()
	for _, node := range nodes {
		pid := m.pid(node)
		p, err := os.FindProcess(pid)
		if err != nil || pid == 0 {
			t.Fatalf("%s has ended by itself: %v", node, err)
		}
		m.lives.mu.Lock()
		if m.struck == nil {
			m.struck = map[string]int{}
		}
		m.struck[node]++
		m.lives.mu.Unlock()
		if err := p.Signal(sig); err != nil {
			t.Fatalf("%s has ended by itself: %v", node, err)
		}
	}
}

// back waits until all that was struck runs again.
func (m *devMesh) back(t *testing.T) {
	t.Helper()
	waitFor(t, "process of a node that was killed", func() bool {
		m.lives.mu.Lock()
		defer m.lives.mu.Unlock()
		for node, n := range m.struck {
			if m.begun[node] < n {
				return false
			}
		}
		return true
	})
}

// pardon forgets who has ended until now: from now on nobody may end by itself.
func (l *lives) pardon() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.struck, l.mayEnd = maps.Clone(l.ended), nil
}

// diedOnly fails if a node has ended that nobody had struck, or by a panic.
func (m *devMesh) diedOnly(t *testing.T) {
	t.Helper()
	m.lives.mu.Lock()
	defer m.lives.mu.Unlock()
	for _, p := range m.panics {
		t.Error(p)
	}
	for node, n := range m.ended {
		if n != m.struck[node] && !m.mayEnd[node] {
			t.Errorf("%s ended %d times, and was struck %d times", node, n, m.struck[node])
		}
	}
}
