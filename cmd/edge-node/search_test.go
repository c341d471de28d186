package main

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func TestSearchArguments(t *testing.T) {
	for args, want := range map[string]string{
		"messages search -from:bob --as -x -a -h --json -b": "messages search  -from:bob --as -x  -a -h --json  -b",
		"--json message search --home -x -- -a":             "--json message search --home -x -- -a",
		"messages send lobby -a":                            "messages send lobby -a",
	} {
		if got := strings.Join(cli.ProtectDashArgs((&app{new(cli.App)}).root(), words(args)), " "); got != want {
			t.Errorf("%q becomes %q, want %q", args, got, want)
		}
	}
	for args, want := range map[string]string{
		"messages search": "missing QUERY", "messages search -has:wings": `unknown filter "has:wings"`, "messages search a --limit 0": "invalid --limit 0",
	} {
		if out, status := runHere(t, "", words(args)...); status != exitUsage || !strings.Contains(out, want) {
			t.Errorf("%s exits with %d and prints %q, want %q", args, status, out, want)
		}
	}
}
