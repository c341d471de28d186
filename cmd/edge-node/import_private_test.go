//go:build e2e

package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestImportKeepsGroupsPrivate(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	startMesh(t, home, t.TempDir(), "--regions", "fra", "--limits", "production")
	const (
		create = `{"room":"ROOM","kind":"create","access":"group","user":"ann","ts":1101000000000}` + "\n"
		hello  = `{"room":"ROOM","user":"ann","text":"hello","ts":1101000000000}` + "\n"
		secret = `{"room":"ROOM","user":"ann","text":"salaries","ts":1101000000001}` + "\n"
	)
	var many strings.Builder // more than a session's limit of concurrent requests
	for i := range 500 {
		many.WriteString(strings.ReplaceAll(create, "ROOM", fmt.Sprint("group-", i)))
	}
	for _, step := range []struct{ room, file, refusal string }{
		{"public", hello, "the file does not create it"},
		{"public", strings.Replace(hello, "{", `{"access":"open",`, 1), ""},
		{"public", hello, ""},
		{"dm/3/ann/bob", hello, ""},
		{"public", create + secret, "exists with the type open"},
		{"late", hello + create + secret, "cannot become a private group"},
		{"private", create + hello, ""},
		{"private", create + hello + secret + many.String(), ""},
	} {
		for _, dryRun := range []string{"--dry-run=true", "--dry-run=false"} {
			var out strings.Builder
			status := run(t.Context(), []string{"--home", home, "import", "-", dryRun}, strings.NewReader(strings.ReplaceAll(step.file, "ROOM", step.room)), &out, &out)
			if (status == exitOK) != (step.refusal == "") || !strings.Contains(out.String(), step.refusal) {
				t.Errorf("%s %s: status %d and %q, want the refusal %q", step.room, dryRun, status, &out, step.refusal)
			}
		}
	}
	for room, want := range map[string]bool{"public": false, "private": true} {
		if got := strings.Contains(output(t, home, "", "export", room, "--json"), "salaries"); got != want {
			t.Errorf("%s has the private message: %t", room, got)
		}
	}
}
