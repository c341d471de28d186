//go:build e2e

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// An encrypted app with a webhook is backed up and restored with as few flags as possible.
func TestBackupAndRestoreNeedChoices(t *testing.T) {
	t.Parallel()
	home, dir := t.TempDir(), t.TempDir()
	data, keys := filepath.Join(dir, "node"), filepath.Join(dir, "keys")
	key := output(t, home, "", "apps", "content-key", "shop", "--in", "0s")
	if err := os.WriteFile(keys, []byte(key), 0o600); err != nil {
		t.Fatal(err)
	}
	expand := strings.NewReplacer("ARCHIVE", filepath.Join(dir, "archive"),
		"SETUP", "setup --domain 127.0.0.1 --content-keys "+keys+" --listen "+freeAddr(t))
	expect := func(command, want string) {
		t.Helper()
		expectOutputs(t, home, [][2]string{{expand.Replace(command) + " --data " + data, want}})
	}
	start := func() (lose func()) {
		_, stop := background(t, home, "run", "--data", data)
		waitFor(t, "the app to require encryption", func() bool {
			out, _ := attempt(t, home, "apps show shop --json --data "+data)
			return strings.Contains(out, `"sealed":true`)
		})
		return func() {
			stop()
			if err := os.RemoveAll(data); err != nil {
				t.Fatal(err)
			}
		}
	}
	expect("SETUP --app shop --region fra", "closed app shop")
	lose := start()
	expect("rooms create team --as alice", "")
	expect("webhooks put shop crm https://"+freeAddr(t)+"/crm", "")
	expect("backup create --to ARCHIVE", "!pass --key")
	expect("backup create --to ARCHIVE --unencrypted", "backup ")
	expect("backup create --to ARCHIVE", "backup ")
	expect("backup restore --from ARCHIVE", "already present")
	lose()

	expect("SETUP --restore ARCHIVE", "!would start 1 webhook")
	expect("SETUP --app shop --region fra", "closed app shop")
	lose = start()
	expect("backup restore --from ARCHIVE", "!would start 1 webhook")
	expect("backup restore --from ARCHIVE --live --rehearse", "!cannot be used together")
	expect("backup restore --from ARCHIVE --live", "takes the backup's identity")
	lose()
	expect("SETUP --restore ARCHIVE --live", "with the restored app shop")
}
