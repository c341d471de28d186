//go:build e2e

package main

import (
	"path/filepath"
	"testing"
)

func TestConfineCommand(t *testing.T) {
	t.Parallel()
	home, dir := t.TempDir(), t.TempDir()
	data, archive := filepath.Join(dir, "node"), filepath.Join(dir, "archive")
	expect := func(command, want string) {
		t.Helper()
		expectOutputs(t, home, [][2]string{{command + " --data " + data, want}})
	}
	expect("setup --domain 127.0.0.1 --app shop --region fra --listen "+freeAddr(t), "closed app shop")
	_, stop := background(t, home, "run", "--data", data)
	defer stop()
	waitFor(t, "the node", func() bool {
		_, status := attempt(t, home, "apps create local --homes fra --data "+data)
		return status == exitOK
	})
	expect("rooms create team --app local --as alice", "")
	expect("apps confine local --homes --dry-run", `"team"]`)
	expect("apps confine local --homes", "Their old copies are purged")
	expect("apps confine local --homes", "Moved 0 rooms.")
	expect("apps rules list local", "allow=fra transit")
	expect("apps confine shop --homes", "!may use any region")
	expect("backup create --to "+archive, "")
	expect("backup list --from "+archive, " complete\n")
	expect("apps delete local --yes", "")
	waitFor(t, "backup after the confined app is deleted", func() bool {
		_, status := attempt(t, home, "backup create --to "+archive+" --data "+data)
		return status == exitOK
	})

	expect("rooms create eu/team --app shop --as alice", "")
	expect("apps rules put shop eu/* fra --allow fra --dry-run", `["eu/team"]`)
	expect("apps rules put shop eu/* fra --allow fra", "Their old copies are purged")
	expect("apps confine shop --json", `"rooms":0`)
	expect("apps rules put shop eu/jobs fra --first", "!--exception")
	expect("messages send eu/team hello --app shop --as alice", "seq")
	expect("backup create --to "+archive, "!set --region")

	expect("regions lenders fra", "!LENDER")
	expect("regions lenders fra iad", "!not found")
	expect("regions lenders fra --none", "No replica needs to move")
	expect("regions list", "chosen lenders: none")
}
