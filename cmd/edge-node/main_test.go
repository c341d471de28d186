package main

import (
	"bytes"
	"net"
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
	"github.com/starling-im/starling/identity"
)

// runHere runs a command in this process and returns all that it writes.
func runHere(t *testing.T, stdin string, args ...string) (out string, status int) {
	t.Helper()
	t.Setenv("STARLING_HOME", t.TempDir())
	var b bytes.Buffer
	status = run(t.Context(), args, strings.NewReader(stdin), &b, &b)
	return b.String(), status
}

func TestExitStatuses(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	someToken := identity.NewToken("starling", "fra", identity.Pin{}).String()
	for _, tt := range []struct {
		args   string
		status int
		says   string
	}{
		{"version", exitOK, "edge-node "},
		{"version --json", exitOK, `"go":`},
		{"--version", exitOK, "edge-node "},
		{"__complete version --log-level ", exitOK, "debug\ninfo\nwarn\nerror\n"},
		{"__complete dev --limits ", exitOK, "bench\nproduction\n"},
		{"__complete run --survive ", exitOK, "region\nnode\nnone\n"},
		{"__complete replay ", exitOK, "jsonl\ngz\n"},
		{"__complete config check ", exitOK, "yaml\nyml\n"},
		{"__complete groups explain ", exitOK, ":4\n"}, // no files
		{"__complete groups replace 1 a ", exitOK, ":4\n"},
		{"__complete monitor --level ", exitOK, "debug\ninfo\nwarn\nerror\n"},
		{"__complete token ", exitOK, ":4\n"},
		{"nosuch", exitUsage, "edge-node: unknown command"},
		{"version --nosuch", exitUsage, "edge-node: unknown flag"},
		{"chta", exitUsage, `unknown command "chta" for "edge-node"; did you mean "chat"?`},
		{"config nosuch", exitUsage, `unknown command "nosuch" for "edge-node config"`},
		{"version extra", exitUsage, `unexpected argument "extra"; usage: edge-node version`},
		{"apps rules put demo x", exitUsage, "missing REGION; usage: edge-node apps rules put APP PATTERN"},
		{"apps rules delete demo x y", exitUsage, `unexpected argument "y"`},
		{"groups add", exitUsage, "missing --region"},
		{"groups add --region fra --count 0", exitUsage, "invalid --count 0: must be between 1 and 64"},
		{"groups add --region fra --count 65", exitUsage, "invalid --count 65"},
		{"groups add --region fra --survive all", exitUsage, `invalid --survive "all": must be one of node, region, none`},
		{"apps rules put demo x fra --survive all", exitUsage, "--survive"},
		{"apps rules put demo  fra", exitUsage, `invalid PATTERN "": must not be empty`},
		{"groups explain x", exitUsage, `invalid GROUP "x": must be a number, such as 3; usage: edge-node groups explain GROUP`},
		{"groups recover -- -1", exitUsage, "GROUP"},
		{"groups move-leader 1", exitUsage, "missing NODE"},
		{"groups replace 1 a", exitUsage, "missing NEW; usage: edge-node groups replace GROUP {OLD NEW | --cancel}"},
		{"groups replace 1 a b --cancel", exitUsage, `unexpected argument "a"`},
		{"groups replace 1 a b --within -1s", exitUsage, "invalid --within -1s"},
		{"groups move-leader 1 a", exitFailed, `start a cluster with "edge-node dev"`},
		{"groups replace 1 a b", exitFailed, "start a cluster"},
		{"apps issuers put demo https://i", exitUsage, "missing KEYSET; usage: edge-node apps issuers put APP ISSUER KEYSET"},
		{"__complete apps issuers list demo ", exitOK, ":4\n"},
		{"apps rules list nosuch", exitFailed, "start a cluster"},
		{"members", exitFailed, "start a cluster"},
		{"links", exitFailed, "start a cluster"},
		{"health", exitUsage, "missing --data: specify the data folder"},
		{"mcp --app shop", exitUsage, "missing --as, --token or --operator"},
		{"run --data nowhere --init fra --listen :7400", exitUsage, "missing --advertise"},
		{"run --data nowhere --init fra --join 10.0.0.1:7400", exitUsage, "cannot use --init with --join"},
		{"monitor", exitUsage, "missing --data: specify the data folder"},
		{"monitor --data nowhere --level loud", exitUsage, `invalid --level "loud": must be one of debug, info, warn, error`},
		{"monitor --data nowhere", exitFailed, "no node is running in nowhere"},
		{"check", exitFailed, "start a cluster"},
		{"check x", exitUsage, "unexpected argument"},
		{"links x", exitUsage, "unexpected argument"},
		{"completion tcsh", exitUsage, `unknown command "tcsh" for "edge-node completion"`},
		{"export", exitUsage, "missing ROOM; usage: edge-node export ROOM"},
		{"chat lobby --log-level loud", exitUsage, "--log-level"},
		{"replay f --window 0", exitUsage, "--window"},
		{"replay f --rate 1 --speed 1", exitUsage, "cannot use --rate with --speed"},
		{"dev --regions fra,fra", exitUsage, "duplicate region"},
		{"dev --regions atlantis --wan", exitUsage, "atlantis"},
		{"dev --limits none", exitUsage, "--limits"},
		{"token", exitUsage, "missing USER"},
		{"token alice --as bob", exitUsage, "conflicting users"},
		{"token alice --expires 25h", exitUsage, "invalid --expires 25h0m0s"},
		{"token alice --expires -1s", exitUsage, "invalid --expires -1s"},
		{"rooms", exitFailed, `start a cluster with "edge-node dev"`},
		{"run --config nowhere.yaml", exitFailed, "nowhere.yaml"},
		{"run", exitFailed, "no node found in folder data: create a cluster with"},
		{"run --data nowhere --token x", exitUsage, "the join token contains no address: specify a cluster node with --join"},
		{"run --data nowhere --token x --join 127.0.0.1", exitUsage, `invalid --join "127.0.0.1": must be host:port`},
		{"run --data nowhere --token " + someToken + " --join 10.0.0.1:7400", exitUsage, "other machines cannot reach this node at 127.0.0.1:7400"},
		{"run --data nowhere --token " + someToken + " --join 10.0.0.1:7400 --listen 127.0.0.1:1x", exitFailed, "must be host:port"},
		{"run --data nowhere --token " + someToken + " --join 127.0.0.1:1 --listen " + taken.Addr().String(), exitFailed, "port in use"},
		{"cluster init nowhere --regions fra --listen 127.0.0.1:99999", exitUsage, "must be host:port"},
		{"trace", exitUsage, "missing ROOM; usage: edge-node trace {ROOM | --id HEX}"},
		{"trace lobby --within 0s", exitUsage, "invalid --within 0s"},
		{"trace lobby --otlp collector:4318", exitUsage, "--otlp"},
		{"trace lobby --as ", exitUsage, `invalid --as ""`},
		{"trace lobby --id 0af7651916cd43dd8448eb211c80319c", exitUsage, "unexpected argument"},
		{"trace --id 0af7", exitUsage, `invalid --id "0af7": must be 32 hex digits`},
		{"trace --id 0af7651916cd43dd8448eb211c80319c --from sin", exitUsage, "cannot use --id with --from"},
		{"chat lobby --as ", exitUsage, `invalid --as ""`},
		{"messages list lobby --as=", exitUsage, `invalid --as ""`},
		{"console --app=", exitUsage, `invalid --app ""`},
		{"backup restore --app=", exitUsage, `invalid --app ""`},
		{"files prune demo --uploader=", exitUsage, `invalid --uploader ""`},
		{"files prune demo --room=", exitUsage, `invalid --room ""`},
		{"apps keys create demo reader --scopes=", exitUsage, "invalid --scopes"},
		{"chat lobby --transport ws", exitUsage, `invalid --transport "ws": must be one of quic, websocket`},
		{"trace lobby", exitFailed, "start a cluster"},
		{"netcheck 127.0.0.1:99999", exitUsage, "must be host:port"},
	} {
		out, status := runHere(t, "", words(tt.args)...)
		if status != tt.status || !strings.Contains(out, tt.says) {
			t.Errorf("%q: status %d, output %q; want %d, %q", tt.args, status, out, tt.status, tt.says)
		}
	}
}

func TestRunOnATakenFolder(t *testing.T) {
	dir := t.TempDir()
	l, err := nodecmd.ListenAdmin(dir)
	if err != nil {
		t.Fatal(err)
	}
	out, status := runHere(t, "", "run", "--data", dir, "--node", "fra-1")
	if want := "a node is already running in folder " + dir + ":"; status != exitFailed || !strings.Contains(out, want) {
		t.Errorf("status %d, output %q; want %q", status, out, want)
	}
	_ = l.Close()
	if out, _ := runHere(t, "", "run", "--data", dir, "--node", "fra-1"); strings.Contains(out, "already") {
		t.Errorf("after it has ended: %q", out)
	}
}

// words splits a command line at its spaces; a space at the end is before an
// empty word, as when a shell asks for completions.
func words(line string) []string { return strings.Split(line, " ") }

func TestEveryCommandHelps(t *testing.T) {
	for _, c := range (&app{new(cli.App)}).root().Commands() {
		if c.Hidden || c.Name() == "help" {
			continue
		}
		if c.Long == "" || c.Example == "" {
			t.Errorf("%s has no long help or no examples", c.Name())
		}
	}
}
