package appcmd

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/feature/retention/erase"
)

func TestEraseSaysPurgedOnlyWhenTrue(t *testing.T) {
	for _, c := range []struct {
		report         erase.Report
		failed, purged bool
		want           string
	}{
		{erase.Report{Ranges: 1}, false, true, "users erase --help"},
		{erase.Report{}, false, true, "check --app"},
		{erase.Report{Held: []string{"court"}}, false, true, "all other messages"},
		{erase.Report{Ranges: 1, Continues: true}, true, false, "the cluster continues"},
		{erase.Report{Ranges: 1}, true, false, "run the command again"},
		{erase.Report{Ranges: 1, Active: true}, false, false, "still arriving"},
		{erase.Report{Leaving: []string{"yard"}}, false, false, "deleted room yard"},
		{erase.Report{Left: erase.Left{Waiting: []erase.Replica{{Group: 1, Node: "box"}}}}, false, false, "node box"},
		{erase.Report{Left: erase.Left{Waiting: []erase.Replica{{Node: "box"}}}}, false, false, "box, former replicas"},
		{erase.Report{Left: erase.Left{Outdated: []string{"box"}}}, false, false, "once it is upgraded"},
		{erase.Report{Left: erase.Left{Revoked: []string{"box"}}}, false, true, "wipe its disk"},
	} {
		var out strings.Builder
		(&app{&cli.App{Stdout: &out}}).printErasedUser(&c.report, c.failed, "demo", "bob")
		if got := out.String(); strings.Contains(got, "purged from all disks") != c.purged || !strings.Contains(got, c.want) {
			t.Errorf("for %+v, the output is:\n%s", c, got)
		}
	}
}

func TestSealKeepsKeysThatANodeNeeds(t *testing.T) {
	var out strings.Builder
	err := (&app{&cli.App{Stdout: &out}}).printSealed(&erase.Sealed{Remaining: map[string]string{"box": "has pending sends"}})
	if got := out.String(); err != nil || strings.Contains(got, "no longer needed") || !strings.Contains(got, "node box: has pending sends") {
		t.Errorf("got %v and:\n%s", err, got)
	}
}
