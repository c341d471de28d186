package mesh_test

import (
	"context"
	"crypto/sha256"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/oracle"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// testNode is a node with methods that inspect and drive it. This is the only file of the
// package that depends on the internals of a node.
type testNode struct {
	*starling.Node
	id    string
	probe starling.Probe
}

// newTestNode returns a node that is not running yet.
func newTestNode(cfg starling.Config, env starling.Env) (*testNode, error) {
	n, err := starling.New(cfg, env)
	if err != nil {
		return nil, err
	}
	return &testNode{Node: n, id: cfg.Node, probe: starling.Probe{Node: n}}, nil
}

// ID returns the node's ID.
func (n *testNode) ID() string { return n.id }

// Operate runs a query as an operator.
func (n *testNode) Operate(ctx context.Context, what string, args ...string) ([]byte, error) {
	return n.Asked(ctx, relay.Peer{App: directory.SystemApp, User: "op", Operator: true}, &wire.Query{What: what, Args: args})
}

// Change submits a directory change as an operator.
func (n *testNode) Change(ctx context.Context, id string, c directory.Change) error {
	return n.probe.Change(ctx, id, c)
}

// Directory returns the node's copy of the directory.
func (n *testNode) Directory() *directory.State {
	return n.probe.Directory()
}

// FirstRoot returns the initial voters of the directory group.
func (n *testNode) FirstRoot() []string {
	return n.probe.FirstRoot()
}

// Asked runs a query on behalf of any peer.
func (n *testNode) Asked(ctx context.Context, p relay.Peer, q *wire.Query) ([]byte, error) {
	return n.probe.Asked(ctx, p, q)
}

// MayCarry returns the regions of the nodes that may be the upstream for a room of a group.
func (n *testNode) MayCarry(app, name string, group uint32) (regions []string) {
	return n.probe.MayCarry(app, name, group)
}

// LivesIn returns the local groups in which a room accepts events, and those that hold
// a record of its departure or arrival.
func (n *testNode) LivesIn(app, name string) (groups, rest []uint32) {
	return n.probe.LivesIn(app, name)
}

// KeysOf returns the number of stored room keys that name an app, and a hash of those
// keys and their values.
func (n *testNode) KeysOf(app string) (keys int, hash [sha256.Size]byte) {
	return n.probe.KeysOf(app)
}

// Believe puts a room's group into the node's location cache.
func (n *testNode) Believe(app, name string, group uint32) {
	n.probe.Believe(app, name, group)
}

// KeepTwice stores the same pending message to a room of the app demo twice. The node
// finds both when it restarts.
func (n *testNode) KeepTwice(name, content string) error {
	return n.probe.KeepTwice(name, content)
}

// Entries returns the index of the last entry of a group that the node has applied.
func (n *testNode) Entries(group uint32) uint64 {
	return n.probe.Entries(group)
}

// Signals returns the counters of presence and typing signals.
func (n *testNode) Signals() relay.SignalStats {
	return n.probe.Signals()
}

// Metrics returns the handler of GET /metrics.
func (n *testNode) Metrics() http.Handler {
	return n.probe.Metrics()
}

// Traffic returns the counters of the links to other nodes.
func (n *testNode) Traffic() []mesh.Traffic {
	return n.probe.Traffic()
}

// Serve runs a client session over conn, with the subscription limits of a link.
func (n *testNode) Serve(ctx context.Context, conn net.Conn, app, user string) error {
	return n.probe.Serve(ctx, conn, app, user)
}

// Histories returns the number of open history sessions.
func (n *testNode) Histories() int {
	return n.probe.Histories()
}

// CopyRooms exports rooms for a backup, as an operator.
func (n *testNode) CopyRooms(ctx context.Context, c *wire.Copy) (*wire.Parts, error) {
	return n.probe.CopyRooms(ctx, c)
}

// Copies returns the number of exports in progress.
func (n *testNode) Copies() int {
	return n.probe.Copies()
}

// AdoptRooms imports rooms from a backup.
func (n *testNode) AdoptRooms(ctx context.Context, p *wire.Parts) (*wire.Parts, error) {
	return n.probe.AdoptRooms(ctx, p)
}

// Holds returns the local groups that have a replica of a room, each with its known leader.
func (n *testNode) Holds(app, name string) map[uint32]string { return n.probe.Holds(app, name) }

// GroupOf returns the group of a room according to the node's directory.
func (n *testNode) GroupOf(app, name string) (uint32, error) { return n.probe.GroupOf(app, name) }

// VotersOf returns the voters of a group. Group 0 is the directory group.
func (n *testNode) VotersOf(group uint32) []string { return n.probe.VotersOf(group) }

// States returns a hash of each local replica. No entry may be applied during the call.
func (n *testNode) States() (states []oracle.State) {
	n.probe.States(func(group uint32, applied, hash uint64) {
		states = append(states, oracle.State{Node: n.id, Group: group, Applied: applied, Hash: hash})
	})
	return states
}

// queryNames returns the names of all queries that a node serves.
func queryNames(t testing.TB) (all []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(repoRoot, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	named := regexp.MustCompile(`\bquery\w+ += "([a-z.-]+)"`)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range named.FindAllStringSubmatch(string(text), -1) {
			all = append(all, m[1])
		}
	}
	if len(all) < 50 {
		t.Fatalf("only %d queries: %v", len(all), all)
	}
	return all
}

// adminRoutes returns the names of the privileged routes of the admin socket.
func adminRoutes(t *testing.T) (all []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repoRoot, "admin.go"))
	ok(t, err)
	for _, m := range regexp.MustCompile(`n\.admin\("(\w+)"`).FindAllStringSubmatch(string(text), -1) {
		all = append(all, m[1])
	}
	return all
}
