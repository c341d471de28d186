//go:build e2e

package main

import (
	"bufio"
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/cmd/edge-node/internal/datacmd"
)

// A mesh is backed up twice, encrypted, and restored into another one in which somebody has
// made one of its rooms anew: that stays, all else is as it was, byte for byte.
func TestBackup(t *testing.T) {
	t.Parallel()
	home, archive := t.TempDir(), t.TempDir()
	key, metrics := filepath.Join(home, "backup.key"), filepath.Join(home, "starling.prom")
	if err := os.WriteFile(key, []byte(output(t, home, "", "backup", "key")), 0o600); err != nil {
		t.Fatal(err)
	}
	m := startMesh(t, home, t.TempDir(), "--regions", "fra")
	output(t, home, "", "replay", sample, "--json", "--sessions", "4")
	output(t, home, "hello\n", "chat", "lobby", "--as", "alice")
	rooms := lines[[]struct{ Room string }](t, output(t, home, "", "rooms", "--json"))[0]
	first := lines[datacmd.BackupInfo](t, output(t, home, "", "backup", "create", "--to", archive, "--key", key, "--json"))[0]
	output(t, home, "one more\n", "chat", "lobby", "--as", "alice")
	second := lines[datacmd.BackupInfo](t, output(t, home, "", "backup", "create", "--to", archive, "--key", key, "--keep", "1", "--metrics", metrics, "--json"))[0]
	if first.Rooms != len(rooms) || first.Events != 301 || second.AddedEvents != 1 || second.Events != 302 || second.Added >= first.Added/4 {
		t.Errorf("of %d rooms: %+v, then %+v", len(rooms), first, second)
	}
	if text, err := os.ReadFile(metrics); err != nil || !bytes.Contains(text, []byte("\nstarling_backup_events{app=\"\"} 302\n")) {
		t.Errorf("metrics are %s, %v", text, err)
	}
	if all := lines[[]datacmd.BackupInfo](t, output(t, home, "", "backup", "list", "--from", archive, "--json"))[0]; len(all) != 1 || all[0].Name != second.Name {
		t.Errorf("the archive has %+v", all)
	}
	scheduled(t, home, t.TempDir())
	chosen(t, home, t.TempDir())
	barred(t, home, t.TempDir())
	was := map[string]string{}
	for _, r := range rooms {
		was[r.Room] = output(t, home, "", "export", r.Room, "--json")
	}
	m.stop(t)

	m = startMesh(t, home, t.TempDir(), "--regions", "iad")
	taken := rooms[0].Room
	output(t, home, "I was here first\n", "chat", taken, "--as", "mallory")
	out, said, err := tried(t, home, "backup", "restore", "--from", archive, "--key", key)
	if err == nil || !strings.Contains(out, "not restored: room "+taken+" of app demo: the room already exists") || !strings.Contains(said, "1 room is not restored") {
		t.Errorf("restore says %q and %q, %v", out, said, err)
	}
	for _, r := range rooms[1:] {
		if now := output(t, home, "", "export", r.Room, "--json"); now != was[r.Room] {
			t.Errorf("room %s is not what it was:\n%s\n%s", r.Room, now, was[r.Room])
		}
	}
	if now := output(t, home, "", "export", taken, "--json"); strings.Count(now, "\n") != 1 {
		t.Errorf("room %s is overwritten: %s", taken, now)
	}
	m.stop(t)
	damaged(t, home, archive, key)
}

// barred backs up a mesh in which some rooms must not be kept everywhere: who makes a backup has
// to say where it is, and has those rooms only where they may be.
func barred(t *testing.T, home, archive string) {
	t.Helper()
	output(t, home, "", "groups", "add", "--region", "fra", "--allow", "fra")
	output(t, home, "", "apps", "rules", "put", "demo", "eu/*", "fra", "--allow", "fra")
	output(t, home, "secret\n", "chat", "eu/lobby", "--as", "alice")
	if _, said, err := tried(t, home, "backup", "create", "--to", archive); err == nil || !strings.Contains(said, "--region") {
		t.Errorf("without a region it says %q, %v", said, err)
	}
	there := lines[datacmd.BackupInfo](t, output(t, home, "", "backup", "create", "--to", archive, "--region", "iad", "--json"))[0]
	here := lines[datacmd.BackupInfo](t, output(t, home, "", "backup", "create", "--to", archive, "--region", "fra", "--json"))[0]
	if here.AddedRooms != 1 || here.AddedEvents != 1 || here.Rooms != there.Rooms+1 || len(there.Lacks) > 0 {
		t.Errorf("the backup in iad has %+v, that in fra %+v", there, here)
	}
}

// A closed region has no groups, but its archive may still hold the rooms that allow it.
func TestBackupInAClosedRegion(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	m := startMesh(t, home, t.TempDir(), "--regions", "fra,iad")
	output(t, home, "", "groups", "add", "--region", "fra", "--allow", "fra,iad")
	output(t, home, "", "apps", "rules", "put", "demo", "eu/*", "fra", "--allow", "fra,iad")
	output(t, home, "secret\n", "chat", "eu/lobby", "--as", "alice")
	output(t, home, "", "regions", "close", "iad")
	rooms := func(region string) int {
		return lines[datacmd.BackupInfo](t, output(t, home, "", "backup", "create", "--to", t.TempDir(), "--region", region, "--json"))[0].Rooms
	}
	if closed, mistyped := rooms("iad"), rooms("ida"); closed != mistyped+1 {
		t.Errorf("the backup has %d rooms in the closed region, and %d in an unknown one", closed, mistyped)
	}
	m.stop(t)
}

// scheduled lets backups be made every so often, of which some are kept, until it is stopped.
func scheduled(t *testing.T, home, archive string) {
	t.Helper()
	cmd := program(t, home, "backup", "create", "--to", archive, "--every", "100ms", "--keep", "2", "--json")
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	made := bufio.NewScanner(out)
	for n := range 4 {
		if !made.Scan() {
			t.Fatalf("%d backups are made, and then none", n)
		}
	}
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Error(err)
	}
	for made.Scan() { // those that were made before it was stopped
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("stopped by a signal it ends with %v", err)
	}
	if all := lines[[]datacmd.BackupInfo](t, output(t, home, "", "backup", "list", "--from", archive, "--json"))[0]; len(all) < 2 || len(all) > 3 {
		t.Errorf("of the backups %d are kept", len(all))
	}
}

// chosen looks at which backup is taken where none is named: one of an app is not taken for
// all, and none instead of a newer one that is damaged.
func chosen(t *testing.T, home, archive string) {
	t.Helper()
	refused := func(want string, args ...string) {
		t.Helper()
		if _, said, err := tried(t, home, append(args, "--from", archive)...); err == nil || !strings.Contains(said, want) {
			t.Errorf("%q says %q, %v, not %q", args, said, err, want)
		}
	}
	output(t, home, "", "backup", "create", "--to", archive, "--app", "demo")
	refused("select an app with --app", "backup", "restore")
	whole := lines[datacmd.BackupInfo](t, output(t, home, "", "backup", "create", "--to", archive, "--json"))[0].Name
	output(t, home, "", "backup", "create", "--to", archive, "--app", "demo")
	if out := output(t, home, "", "backup", "restore", "--from", archive, "--json"); !strings.Contains(out, `"present":`) {
		t.Errorf("restored is %s", out)
	}
	newest, err := filepath.Glob(filepath.Join(archive, "backups", "*"))
	if err == nil {
		err = os.WriteFile(newest[len(newest)-1], []byte("{}"), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	refused("to use the previous backup, specify "+whole, "backup", "restore")
	refused("its hash does not match", "backup", "verify")
	output(t, home, "", "backup", "verify", whole, "--from", archive)
}

// damaged flips a byte in each object of an archive, which verify must find.
func damaged(t *testing.T, home, archive, key string) {
	t.Helper()
	if out := output(t, home, "", "backup", "verify", "--from", archive, "--key", key); !strings.Contains(out, "is intact") {
		t.Errorf("verify says %q", out)
	}
	for _, x := range []struct{ args, want string }{
		{"verify --from " + archive, backup.ErrNoKey.Error()},
		{"verify --from " + archive + " 2001", "backup 2001 not found in "},
		{"restore --from " + archive + " --at 2999-01-31T12:00:00Z", "started after 2999-01-31T12:00:00Z"},
		{"restore --from " + archive + "/none", "no backups found in "},
		{"verify --from s3://", "must be s3://BUCKET"},
		{"verify", `"from" not set`},
	} {
		if _, said, err := tried(t, home, append([]string{"backup"}, strings.Fields(x.args)...)...); err == nil || !strings.Contains(said, x.want) {
			t.Errorf("backup %s says %q, %v", x.args, said, err)
		}
	}
	files, err := filepath.Glob(filepath.Join(archive, "objects", "*"))
	if err != nil || len(files) < 5 {
		t.Fatalf("objects are %q, %v", files, err)
	}
	found, harmed := 0, 0
	for _, f := range files {
		whole, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		flipped := bytes.Clone(whole)
		flipped[len(flipped)/2] ^= 1
		if err := os.WriteFile(f, flipped, 0o600); err != nil {
			t.Fatal(err)
		}
		out, _, err := tried(t, home, "backup", "verify", "--from", archive, "--key", key)
		if err != nil && strings.Contains(out, filepath.Base(f)+": its hash does not match") {
			found++
		}
		harmed += strings.Count(out, "  affects room ")
		if err := os.WriteFile(f, whole, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if found != 5 || harmed != 3 { // two objects of events, two indexes, the apps; of the backup before only these
		t.Errorf("a flipped byte is found in %d of %d objects, and harms %d rooms", found, len(files), harmed)
	}
}

// tried runs edge-node to its end, whatever that is.
func tried(t *testing.T, home string, args ...string) (out, said string, err error) {
	t.Helper()
	cmd := program(t, home, args...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err = cmd.Run()
	return stdout.String(), stderr.String(), err
}
