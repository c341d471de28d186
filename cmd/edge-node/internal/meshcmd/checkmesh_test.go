package meshcmd

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func TestChecksAreShownAndJudged(t *testing.T) {
	well := admin.CheckInfo{Node: "fra-1", Answers: true}
	silent := admin.CheckInfo{Node: "iad-1"}
	harmed := admin.CheckInfo{Node: "sin-1", Answers: true, Problems: []string{"relay: a", "edge: b\x1b[2J"}}
	for _, c := range []struct {
		nodes        []admin.CheckInfo
		shown, judge string
	}{
		{[]admin.CheckInfo{well}, "fra-1 ok", ""},
		{[]admin.CheckInfo{well, {Node: "iad-1", Older: true}}, "fra-1 ok iad-1 not supported by this node's release", ""},
		{[]admin.CheckInfo{well, silent}, "fra-1 ok iad-1 not responding", "1 of 2 nodes did not respond"},
		{[]admin.CheckInfo{well, silent, harmed}, "fra-1 ok iad-1 not responding sin-1 relay: a sin-1 edge: b�[2J", "1 of 3 nodes failed the consistency check"},
	} {
		var b strings.Builder
		if err := (&app{&cli.App{Stdout: &b}}).showChecks(nil, c.nodes); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(strings.Fields(b.String()), " "); got != "NODE STATUS "+c.shown {
			t.Errorf("shown as %q, not %q", got, c.shown)
		}
		if err := checkError(c.nodes); (err == nil) != (c.judge == "") || err != nil && !strings.HasPrefix(err.Error(), c.judge) {
			t.Errorf("%v, want %q", err, c.judge)
		}
	}
}
