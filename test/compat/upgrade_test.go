//go:build compat

package compat

import (
	"path/filepath"
	"testing"
)

// TestRollingUpgrade upgrades a cluster under load one node at a time, and rolls it back while
// the feature level is held. The load and its history checker are TestFault18RollingUpgrade's.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	released(t) // the script finds both builds ready, instead of racing with other tests
	first(t)
	root := current(t).source
	for _, commit := range []string{releasedCommit, firstCommit} {
		t.Run(commit[:7], func(t *testing.T) {
			t.Log(run(t, root, filepath.Join(root, ".ci", "measure-upgrade"), commit))
		})
	}
}
