//go:build e2e

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// A block list is in its owner's export only, and an import of the direct conversation restores it.
func TestBlockListExportAndImport(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	startMesh(t, home, t.TempDir(), "--regions", "fra")
	do := func(args ...string) string { return output(t, home, "", args...) }
	if got := do("users", "block", "bob", "--as", "alice", "--json"); got != `{"user":"bob","blocked":true,"changed":true}`+"\n" {
		t.Errorf("users block prints %q", got)
	}
	if got := do("users", "block", "bob", "--as", "alice"); got != "bob was already blocked\n" {
		t.Errorf("a repeated block prints %q", got)
	}
	if got := do("users", "export", "alice", "--json"); !strings.Contains(got, `"kind":"record"`) {
		t.Errorf("alice's export lacks her block list: %s", got)
	}
	if got := do("users", "export", "bob", "--json"); strings.Contains(got, "inbox/alice") {
		t.Errorf("bob's export has alice's inbox: %s", got)
	}

	file := filepath.Join(t.TempDir(), "direct.jsonl")
	renamed := strings.ReplaceAll(do("export", "dm/5/alice/bob", "--json"), "alice", "annie")
	cli.Must(os.WriteFile(file, []byte(renamed), 0o600))
	do("import", file)
	if got := lines[admin.BlockInfo](t, do("users", "blocks", "--as", "annie", "--json")); len(got) != 1 || got[0].User != "bob" || got[0].Since == 0 {
		t.Errorf("after the import, the block list is %+v", got)
	}
	if got := do("users", "unblock", "bob", "--as", "annie") + do("users", "blocks", "--as", "annie", "--json"); got != "unblocked bob\n" {
		t.Errorf("unblocking and listing print %q", got)
	}
}
