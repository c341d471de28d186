//go:build compat

package compat

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/starling-im/starling/directory"
)

// TestRollingUpgrade upgrades a cluster under load one node at a time, and rolls it back while
// the feature level is held. The load and its history checker are TestFault18RollingUpgrade's.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	released(t) // so that the script does not build it a second time
	cmd := exec.Command(filepath.Join(current(t).source, ".ci", "measure-upgrade"), baseline.commit)
	cmd.Env = append(cmd.Environ(), "STARLING_BIN="+current(t).binary)
	out, err := output(cmd)
	must(t, err)
	t.Log(out)
}

// TestRollback has the new binary write data while the feature level is held, and reads that
// data with each release from 0.2.0 on.
func TestRollback(t *testing.T) {
	forReleases(t, directory.LevelConsumers, func(t *testing.T, r release) {
		s := newScenario(t, r.build(t), r.level, "fra")
		s.restart("fra-1", current(t), "--max-feature-level", strconv.Itoa(r.level))
		s.fill()
		stored := append(s.readSettled(), s.play("unarchived")...)
		s.restart("fra-1", r.build(t))
		s.requireData(stored)
	})
}
