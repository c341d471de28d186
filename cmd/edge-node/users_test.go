//go:build e2e

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// All that is known of a user is exported, and nothing of others; then what they have said goes.
func TestUser(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	startMesh(t, home, t.TempDir(), "--regions", "fra")
	do := func(args ...string) string { return output(t, home, "", args...) }
	do("messages", "send", "lobby", "hello", "--as", "alice")
	do("messages", "send", "lobby", "good morning", "--as", "bob")
	do("messages", "react", "lobby", "1", "wave", "--as", "bob")
	do("messages", "send", "lobby", "good night", "--in", "2h", "--as", "bob")
	do("reports", "add", "lobby", "1", "spam", "--note", "it is loud", "--as", "bob")
	do("reports", "add", "lobby", "2", "noise", "--as", "alice")
	known := do("users", "export", "bob", "--json")
	var kinds []string
	for _, e := range lines[cli.ExportedEvent](t, known) {
		if e.Kind != "news" && e.Kind != "enter" {
			kinds = append(kinds, e.Room[:5]+" "+e.Kind)
		}
	}
	if is := strings.Join(kinds, ", "); is != "dm/16 message, inbox later, lobby message, lobby react" || !strings.Contains(known, "it is loud") || strings.Contains(known, "noise") {
		t.Errorf("known is %s: %s", is, known)
	}
	if parts := strings.Split(do("users", "export", "bob"), "\nroom lobby\n"); len(parts) != 2 || !strings.Contains(parts[1], "good morning") {
		t.Errorf("the text must name the room once, before its events: %q", parts)
	}
	do("rooms", "create", "team", "--access", "members", "--as", "bob")
	output(t, home, "/join\n", "chat", "team", "--as", "alice")
	do("rooms", "set", "team", "topic", "plans")
	do("rooms", "set", "team", "topic", "good plans", "--as", "bob")
	do("messages", "send", "dm/5/alice/bob", "good evening", "--as", "bob")
	if is := do("users", "erase", "bob", "--yes"); !strings.Contains(is, "deleted and purged from all disks\n") || !strings.Contains(is, "backups started before 2") {
		t.Errorf("erasing says %q", is)
	}
	if known = do("users", "export", "bob", "--json"); strings.Contains(known, "good") || strings.Contains(known, "loud") || strings.Contains(known, "wave") {
		t.Errorf("then there is still %s", known)
	}
	// What is left can be taken elsewhere, and is the same there.
	left := strings.ReplaceAll(do("export", "lobby", "--json")+do("export", "team", "--json"), `"room":"`, `"room":"new-`)
	left += strings.ReplaceAll(do("export", "dm/5/alice/bob", "--json"), "alice", "annie")
	file := filepath.Join(t.TempDir(), "left.jsonl")
	cli.Must(os.WriteFile(file, []byte(left), 0o600))
	do("import", file)
	if is := do("rooms", "show", "new-team", "--json"); strings.Contains(is, "plans") {
		t.Errorf("elsewhere the room is %s", is)
	}
}
