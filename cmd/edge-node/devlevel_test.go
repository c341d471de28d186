package main

import (
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/devcmd"
	"github.com/starling-im/starling/directory"
)

// The first command after "ready" can use every feature.
func TestDevIsReadyAtHighestFeatureLevel(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	out, _ := background(t, home, "dev", "--json", "--no-sync")
	if line, err := out.ReadString('\n'); err != nil || !lines[devcmd.ReadyInfo](t, line)[0].Ready {
		t.Fatalf("dev printed %q: %v", line, err)
	}
	if got := lines[admin.LevelInfo](t, output(t, home, "", "level", "--json"))[0].Level; got != directory.MaxLevel {
		t.Errorf("the level is %d, want %d", got, directory.MaxLevel)
	}
}
