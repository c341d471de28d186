//go:build e2e

package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/importer"
	"github.com/starling-im/starling/room"
)

// After an import, each user reads exactly the private rooms that they could read before.
func TestImportExports(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	startMesh(t, home, t.TempDir(), "--regions", "fra", "--limits", "production")
	const domain, samples = "@example.org", "internal/importer/testdata/"
	do := func(args ...string) string { return output(t, home, "", args...) }
	try := func(args ...string) (string, bool) {
		var out strings.Builder
		status := run(t.Context(), append([]string{"--home", home}, args...), strings.NewReader(""), &out, testLog{t, args[0]})
		return out.String(), status == exitOK
	}
	do("import", samples+"slack", "--user-id", "id", "--dry-run") // must not record these user IDs
	for _, c := range []struct {
		path, board string
		readers     []string // of each room, in the plan's order
	}{
		// Bob created the board and wrote in it, but has left. Dee is deactivated. Cy is a guest outside general.
		{"slack", "board", []string{"ann bob", "ann", "ann bob dee", "ann bob cy", ""}},
		{"mattermost/import.jsonl", "all/board", []string{"ann", "bob cy", "ann", "bob", "ann bob cy dee", "cy"}},
	} {
		args := []string{"import", samples + c.path, "--user-id", "email", "--public-teams", "none", "--json"}
		plan := lines[importer.Plan](t, do(append(args, "--dry-run")...))[0]
		result := do(args...)
		if first := lines[importer.Result](t, result)[0]; first.Events != plan.Events || first.Rooms != len(c.readers) {
			t.Fatalf("%s: planned %d events, got %+v", c.path, plan.Events, first)
		}
		// Cy is a guest in the first export, and a full member in the second.
		if stays := strings.Contains(result, "stay external users"); stays != (c.path != "slack") {
			t.Errorf("%s: the import reports %s", c.path, result)
		} else if stays {
			do("apps", "external", "promote", "demo", "cy"+domain)
		}
		for i, r := range plan.Access {
			for _, user := range []string{"ann", "bob", "cy", "dee"} {
				out, _ := try("messages", "list", r.ID, "--as", user+domain, "--json")
				if reads := strings.Contains(out, `"kind":"message"`); reads != strings.Contains(c.readers[i], user) {
					t.Errorf("%s: %s reads %s: %v", c.path, user, r.ID, reads)
				}
			}
		}
		download := func(user string) string {
			to := filepath.Join(t.TempDir(), "file")
			try("files", "get", c.board, fmt.Sprintf("%x", sha256.Sum256([]byte("the plan\n"))), "--to", to, "--as", user+domain)
			content, _ := os.ReadFile(to)
			return string(content)
		}
		if member, other := download("ann"), download("cy"); member != "the plan\n" || other != "" {
			t.Errorf("%s: a member downloads %q, and an outsider %q", c.path, member, other)
		}
		if again := lines[importer.Plan](t, do(append(args, "--dry-run")...))[0]; strings.Contains(fmt.Sprint(plan.Warnings, again.Warnings), "conflicts") {
			t.Errorf("%s: the dry runs warn of %q and %q", c.path, plan.Warnings, again.Warnings)
		}
		do("messages", "recall", c.board, "3")
		if second := lines[importer.Result](t, do(args...))[0]; second.Events != 0 || second.Present != plan.Events || download("ann") != "" {
			t.Errorf("%s: the second run added events or a deleted file: %+v", c.path, second)
		}
	}
	if out := do("users", "show", "ann"+domain); !strings.Contains(out, "Ann A") {
		t.Errorf("the first import's name is missing: %s", out)
	}
	checkImportConflicts(t, home, samples+"slack", do, try)
}

// checkImportConflicts needs an export that was imported with --user-id email.
func checkImportConflicts(t *testing.T, home, export string, do func(...string) string, try func(...string) (string, bool)) {
	// This public room is old enough to accept the private channel's history.
	output(t, home, `{"room":"x-board","kind":"create","access":"members","user":"eve","ts":1500000000}`, "import", "-")
	output(t, home, `{"room":"w-board","access":"open","user":"eve","text":"hi","ts":1500000000}`, "import", "-")
	do("rooms", "delete", "w-board", "--yes")
	for _, c := range []struct{ flags, want, absent string }{
		{"--user-id email --room-prefix x-", `room "x-board" exists`, "x-general"},
		{"--user-id email --room-prefix w-", `room "w-board" exists`, "w-general"},
		{"--user-id username", "may have other readers", room.DirectID("ann", "bob")},
		{"--user-id id --room-prefix y-", "other user IDs", room.DirectID("U1", "U2")},
	} {
		for _, flags := range []string{c.flags + " --dry-run", c.flags} {
			var out, problem strings.Builder
			args := append([]string{"--home", home, "import", export}, strings.Fields(flags)...)
			if run(t.Context(), args, strings.NewReader(""), &out, &problem) == exitOK || !strings.Contains(problem.String(), c.want) {
				t.Errorf("%s: got %q, want %q", flags, problem.String(), c.want)
			}
		}
		if events, _ := try("export", c.absent, "--json"); strings.Contains(events, `"kind"`) {
			t.Errorf("%s: the import wrote to %s", c.flags, c.absent)
		}
	}
	for _, user := range []string{"ann", "U1"} {
		if out, _ := try("users", "show", user); strings.Contains(out, "Ann A") {
			t.Errorf("a refused import named %s", user)
		}
	}
	if events := do("export", "x-board", "--json"); strings.Count(events, "\n") != 1 {
		t.Errorf("an import into an existing room left %s", events)
	}
	do("import", export, "--user-id", "email", "--room-prefix", "z-")
}
