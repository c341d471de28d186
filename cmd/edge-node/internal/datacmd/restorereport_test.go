package datacmd

import (
	"regexp"
	"strings"
	"testing"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func TestRestoreReportPutsHoldsBeforeErasures(t *testing.T) {
	var out strings.Builder
	a := &app{&cli.App{Stdout: &out}}
	a.printRestored(&backup.Manifest{}, backup.RestoreOptions{}, &backup.Restored{
		UnfinishedErasures: 1,
		LaterHolds:         []backup.LaterHold{{App: "demo", Room: "audit"}}, LaterHoldCount: 3,
		Held: []backup.HeldContent{{App: "demo", Room: "dispute", User: "bob", Unprotected: true}}, HeldCount: 1,
	})
	want := regexp.MustCompile(`room audit.*gets the hold.*\n.*room dispute.*\n.*2 more.*\n.*repeat those.*only after.*holds`)
	if !want.MatchString(out.String()) {
		t.Errorf("the report does not match %s:\n%s", want, &out)
	}
}
