package main

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/datacmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/devcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/meshcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
)

// freeAddr returns a loopback address whose UDP and TCP ports were free a moment ago.
func freeAddr(t *testing.T) string {
	t.Helper()
	bound, err := nodecmd.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer bound.Close()
	return bound.Addr()
}

// background runs a command in this process until the test ends or stop is called.
func background(t *testing.T, home string, args ...string) (stdout *bufio.Reader, stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	out, in := io.Pipe()
	var running sync.WaitGroup
	running.Go(func() {
		run(ctx, append([]string{"--home", home}, args...), nil, in, testLog{t, args[0]})
		in.Close()
	})
	stop = func() { cancel(); out.Close(); running.Wait() }
	t.Cleanup(stop)
	return bufio.NewReader(out), stop
}

// attempt runs a command that may fail, and returns both of its output streams.
func attempt(t *testing.T, home, args string) (out string, status int) {
	var b strings.Builder
	status = run(t.Context(), append([]string{"--home", home}, words(args)...), nil, &b, &b)
	return b.String(), status
}

// expectOutputs runs each command line in turn. A wanted text that begins with "!" is that
// of a failure.
func expectOutputs(t *testing.T, home string, steps [][2]string) {
	t.Helper()
	for _, step := range steps {
		want, fails := strings.CutPrefix(step[1], "!")
		if out, status := attempt(t, home, step[0]); (status != exitOK) != fails || !strings.Contains(out, want) {
			t.Errorf("%s: status %d, output %q; want %q", step[0], status, out, step[1])
		}
	}
}

func TestStandardVerbs(t *testing.T) {
	t.Parallel()
	home, page := t.TempDir(), freeAddr(t)
	_, port, _ := net.SplitHostPort(page)
	out, _ := background(t, home, "dev", "--json", "--regions", "fra", "--no-sync", "--page-port", port)
	line, err := out.ReadString('\n')
	if err != nil || !lines[devcmd.ReadyInfo](t, line)[0].Ready {
		t.Fatalf("dev printed %q: %v", line, err)
	}
	response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get("http://" + page + devcmd.ServersPath)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("the page at --page-port: %v, %v", response, err)
	}
	response.Body.Close()

	s := lines[meshcmd.Status](t, output(t, home, "", "status", "--json"))[0]
	if len(s.Nodes) != 1 || s.Groups != 2 || s.Leaders != 2 || s.Nodes[0].Leaders != 2 || len(s.Regions) != 1 || s.Regions[0].Groups != 2 {
		t.Errorf("status = %+v", s)
	}
	expectOutputs(t, home, [][2]string{
		{"status", "nodes: 1 of 1 alive"}, {"cluster status", "2 of 2 with a leader"},
		{"nodes list", "fra-1"}, {"members list --json", `"id":"fra-1"`}, {"nodes show fra-1", "alive"},
		{"groups list", "LEADER"}, {"groups show 1", "fra-1"}, {"links list", "FROM"}, {"pending list --json", "[]"},
		{"apps list", "demo"}, {"apps list demo", "!demo"},
		{"apps keys create demo indexer --scopes read", "indexer"}, {"apps keys show demo indexer", "scopes  read\n"},
		{"apps keys show demo other", `!key "other" does not exist`},
		{"apps rules create demo eu/* fra", "eu/*"}, {"apps rules show demo eu/* --json", `"homes":["fra"]`},
		{"apps filters create demo spam --words casino", "spam"}, {"apps filters show demo spam", "casino"},
		{"webhooks show demo spam", "!does not exist"}, {"apps issuers show demo https://id.example.org", "!does not exist"},
		{"context list", "default"}, {"context show", `"cluster":"dev"`}, {"context delete other", "!does not exist"},
	})
	messageVerbs(t, home)
	fileVerbs(t, home)
	backupVerbs(t, home)
	profileVerbs(t, home)
	expectOutputs(t, home, [][2]string{{"context delete default", ""}, {"context list --json", "[]"}})
}

func messageVerbs(t *testing.T, home string) {
	expectOutputs(t, home, [][2]string{
		{"messages create lobby frist --as alice", "seq 1"}, {"messages send lobby reply --thread 1 --as bob", "seq 2"},
		{"messages edit lobby 1 first --as alice", "seq 3"},
		{"messages show lobby 1", "first"}, {"messages show lobby 2", "reply"}, {"messages show lobby 9", "!no message with seq 9"},
		{"rooms list --all", "lobby"},
		{"reports create lobby 1 spam --as bob --json", `"id":2`}, {"reports show 2", "spam"}, {"reports show 7", "!does not exist"},
		{"messages delete lobby 1 --upto 2", "seq 4"},
		{"messages send " + client.DirectRoom("alice", "bob") + " hello --as alice", "seq"},
		{"users show bob --json", `{"user":"bob","sessions":`},
	})
	if got := output(t, home, "", "export", "lobby"); strings.Contains(got, "frist") || strings.Contains(got, "reply") {
		t.Errorf("history after messages delete:\n%s", got)
	}
	waitFor(t, "inbox of each user", func() bool { return output(t, home, "", "users", "list") == "alice\nbob\n" })
}

func fileVerbs(t *testing.T, home string) {
	path := filepath.Join(t.TempDir(), "notes.txt")
	if err := os.WriteFile(path, []byte("hello"), 0o600); err != nil {
		t.Fatal(err)
	}
	id := strings.TrimSpace(output(t, home, "", "files", "create", "docs", path))
	expectOutputs(t, home, [][2]string{
		{"files list docs", id}, {"files list docs --json", `"seq":1`}, {"files show docs " + id, "notes.txt"},
		{"files list nowhere", "!does not exist"}, {"messages delete docs 1", "seq 2"},
	})
	if got := output(t, home, "", "files", "list", "docs"); got != "" {
		t.Errorf("files after deletion: %q", got)
	}
}

func backupVerbs(t *testing.T, home string) {
	archive := t.TempDir()
	output(t, home, "", "backup", "create", "--to", archive)
	output(t, home, "", "messages", "send", "lobby", "more")
	output(t, home, "", "backup", "create", "--to", archive)
	all := lines[[]datacmd.BackupInfo](t, output(t, home, "", "backups", "list", "--from", archive, "--json"))[0]
	from := " --from " + archive
	expectOutputs(t, home, [][2]string{
		{"backup show" + from, all[1].Name}, {"backup show " + all[0].Name + from, all[0].Name},
		{"backup delete " + all[1].Name + from, "!it is the newest"}, {"backup delete " + all[0].Name[:4] + from, "!does not exist"},
		{"backup delete " + all[0].Name + from, "deleted"}, {"backup show " + all[0].Name + from, "!"}, {"backup verify" + from, ""},
	})
}

// TestOtherListenPortAndRefusal runs a node on another port than cluster init was given, and
// then stops it.
func TestOtherListenPortAndRefusal(t *testing.T) {
	t.Parallel()
	home, data := t.TempDir(), filepath.Join(t.TempDir(), "n")
	advertised, err := nodecmd.Listen("127.0.0.1:0") // held, so that the next port differs
	if err != nil {
		t.Fatal(err)
	}
	listen := freeAddr(t)
	advertised.Close()
	output(t, home, "", "cluster", "init", data, "--open-app", "--regions", "fra", "--listen", advertised.Addr())
	_, stop := background(t, home, "run", "--data", data, "--listen", listen)
	waitFor(t, "ready node", func() bool { _, status := attempt(t, home, "health --data "+data); return status == exitOK })
	token := lines[admin.TokenInfo](t, output(t, home, "", "join-tokens", "create", "--data", data, "--region", "fra", "--json"))[0]
	expectOutputs(t, home, [][2]string{
		{"nodes list --data " + data, "alive"}, {"nodes list --transport websocket --data " + data, "alive"},
		{"join-token show " + token.ID + " --data " + data, token.ID}, {"keys list --json --data " + data, "version"},
		{"messages send lobby hello --data " + data, "seq 1"}, {"status --data " + data, "under_replicated"},
	})
	file := filepath.Join(home, "stopped.json")
	if err := os.WriteFile(file, []byte(output(t, home, "", "context", "--data", data, "--addr", listen)), 0o600); err != nil {
		t.Fatal(err)
	}
	stop()
	expectOutputs(t, home, [][2]string{ // the timeout has another message
		{"status --context " + file, "!connection refused at " + listen},
		{"rooms list --transport websocket --context " + file, "!connection refused at " + listen},
	})
}
