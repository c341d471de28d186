package datacmd

import (
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func TestListMarksIncompleteBackups(t *testing.T) {
	var out strings.Builder
	a := &app{&cli.App{Stdout: &out}}
	m := &backup.Manifest{Files: &backup.Files{}, Lacks: []string{"new events in group 1"}}
	if err := a.showBackups([]BackupInfo{infoOf(m)}); err != nil || !strings.HasSuffix(out.String(), " incomplete\n") {
		t.Errorf("got %q, %v", out.String(), err)
	}
}

func TestProgressText(t *testing.T) {
	for done, want := range map[uint64]string{0: "0 %, ", 1: "0 %, about 2h47m0s left, ", 250: "25 %, about 30s left, ", 1000: "100 %, "} {
		if got := progressText(done, 1000, 10*time.Second); got != want {
			t.Errorf("%d of 1000 in 10 s: %q, want %q", done, got, want)
		}
	}
}
