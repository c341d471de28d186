package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func TestSuggestions(t *testing.T) {
	for args, want := range map[string]string{
		"stauts":                       `did you mean "status"?`,
		"send lobby hi":                `did you mean "messages send"?`,
		"nodes lsit":                   `did you mean "list"?`,
		"members lsit":                 `did you mean "list"?`,
		"apps keys crate":              `did you mean "create"?`,
		"messages sned lobby --as bob": `unknown command "sned" for "edge-node messages"; did you mean "send"?`,
		"status --jsno":                "unknown flag: --jsno; did you mean --json?",
		"status -json":                 "did you mean --json?",
		"dev --region=fra":             "did you mean --regions?",
		"dev --page 1":                 "did you mean --page-port?",
		"status --xyzzy":               "unknown flag: --xyzzy\n",
		"rooms xyzzy":                  "for \"edge-node rooms\"\n",
	} {
		if out, status := runHere(t, "", words(args)...); status != exitUsage || !strings.Contains(out, want) {
			t.Errorf("%s: status %d, output %q; want %q", args, status, out, want)
		}
	}
}

func TestMisspelledVariableWarns(t *testing.T) {
	t.Setenv("STARLING_LISTNE", "127.0.0.1:1")
	if out, status := runHere(t, "", "version"); status != exitOK || !strings.Contains(out, "STARLING_LISTNE is ignored; did you mean STARLING_LISTEN?") {
		t.Errorf("status %d, output %q", status, out)
	}
}

func TestPagePortIsChecked(t *testing.T) {
	for _, args := range []string{"dev --page-port -1", "dev --page-port 65534", "dev --port 7400 --page-port 7402"} {
		if out, status := runHere(t, "", words(args)...); status != exitUsage || !strings.Contains(out, "--page-port") {
			t.Errorf("%s: status %d, output %q", args, status, out)
		}
	}
}

// TestEveryNounHasList covers each command with subcommands, so a new noun needs a list too.
func TestEveryNounHasList(t *testing.T) {
	notCollections := map[string]bool{"bench": true, "clock": true, "cluster": true, "completion": true, "config": true, "console": true, "debug": true, "forecast": true, "pod": true, "secret": true}
	var visit func(*cobra.Command)
	visit = func(parent *cobra.Command) {
		seen := map[string]bool{}
		for _, cmd := range parent.Commands() {
			for _, name := range append([]string{cmd.Name()}, cmd.Aliases...) {
				if seen[name] {
					t.Errorf("%s has two commands named %s", parent.CommandPath(), name)
				}
				seen[name] = true
			}
			visit(cmd)
		}
		if parent.HasParent() && len(seen) > 0 && !seen["list"] && !notCollections[parent.Name()] {
			t.Errorf("%s has no list command", parent.CommandPath())
		}
	}
	visit((&app{new(cli.App)}).root())
}
