package mesh_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"hash/fnv"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/clock"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/testkit/egress"
	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/testhook"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// testNode is a node with methods that inspect and drive it. Only this file and
// node_peer_test.go depend on the internals of a node.
type testNode struct {
	*starling.Node
	id    string
	parts testhook.Parts
}

// newTestNode returns a node that is not running yet. It resolves no name, and reaches only the
// simulated network and the mocks or servers that the test has put into env.
func newTestNode(cfg starling.Config, env starling.Env) (*testNode, error) {
	switch { // these two take no dialer or resolver
	case len(cfg.ACME.Names) > 0:
		return nil, fmt.Errorf("refused to use the ACME authority %s: %w", cfg.ACME.Authority, egress.ErrRefused)
	case cfg.WAN:
		return nil, fmt.Errorf("refused to emulate a WAN, which resolves the peers' names: %w", egress.ErrRefused)
	}
	env.Conn = egress.NoDNS{PacketConn: env.Conn}
	if env.Transport == nil {
		env.Transport = egress.Allow()
	}
	n := &testNode{id: cfg.Node}
	var hooks testhook.Hooks
	if env.Hooks != nil {
		hooks = *env.Hooks
	}
	if hooks.OpenBucket == nil {
		hooks.OpenBucket = refuseBucket
	}
	hooks.OnAssembled = func(parts testhook.Parts) { n.parts = parts }
	env.Hooks = &hooks
	var err error
	n.Node, err = starling.New(cfg, env)
	return n, err
}

// refuseBucket stands in for the S3 client, which would also look for credentials in this machine's
// files, processes and metadata services.
func refuseBucket(address, endpoint string) (blob.Store, error) {
	return nil, fmt.Errorf("refused to open %s at endpoint %q: %w; set OpenBucket to a mock", address, endpoint, egress.ErrRefused)
}

// ID returns the node's ID.
func (n *testNode) ID() string { return n.id }

// Operate runs a query as an operator.
func (n *testNode) Operate(ctx context.Context, what string, args ...string) ([]byte, error) {
	return n.Asked(ctx, relay.Peer{App: directory.SystemApp, User: "op", Operator: true}, &wire.Query{What: what, Args: args})
}

// Change submits a directory change as an operator.
func (n *testNode) Change(ctx context.Context, id string, c directory.Change) error {
	<-n.parts.Ready
	return n.parts.Directory.Change(ctx, id, "operator", c)
}

// Store returns the node's access to the stored values of apps.
func (n *testNode) Store() *appstore.Store {
	<-n.parts.Ready
	return n.parts.Store
}

// ContentsOf returns the decrypted contents that remain in a room, whoever may read it.
func (n *testNode) ContentsOf(t *testing.T, id room.ID) (contents []string) {
	t.Helper()
	for after, more := uint64(0), true; more; {
		page, err := n.parts.Router.Read(t.Context(), id, &wire.History{AfterSeq: after, Linearizable: true}, wire.PageBytes)
		ok(t, err)
		for _, e := range page.Events {
			if after = e.Seq; e.Content != "" {
				contents = append(contents, e.Content)
			}
		}
		more = page.HasMore
	}
	return contents
}

// NearestHead returns the head of a room of the app demo in the nearest replica, or 0.
func (n *testNode) NearestHead(t *testing.T, name string) uint64 {
	page, _ := n.parts.Router.Read(t.Context(), room.ID{App: "demo", Room: name}, &wire.History{Limit: 1}, wire.PageBytes)
	return page.GetHeadSeq()
}

// Directory returns the node's copy of the directory.
func (n *testNode) Directory() *directory.State { return n.parts.Cluster.State() }

// Clock returns the node's source of time.
func (n *testNode) Clock() *clock.Source { return n.parts.Cluster.Clock }

// FirstRoot returns the initial voters of the directory group.
func (n *testNode) FirstRoot() []string { return n.parts.Cluster.InitialDirectoryVoters() }

// Asked runs a query on behalf of any peer.
func (n *testNode) Asked(ctx context.Context, p relay.Peer, q *wire.Query) ([]byte, error) {
	<-n.parts.Ready
	return n.parts.Registry.Serve(ctx, p, q)
}

// MayCarry returns the regions of the nodes that may be the upstream for a room of a group.
func (n *testNode) MayCarry(app, name string, group uint32) (regions []string) {
	<-n.parts.Ready
	hop, _ := n.parts.Upstream.Hop(room.ID{App: app, Room: name}, group, 0)
	for _, s := range hop.Alive {
		regions = append(regions, s.Region)
	}
	return regions
}

// LivesIn returns the local groups in which a room accepts events, and those that hold
// a record of its departure or arrival.
func (n *testNode) LivesIn(app, name string) (groups, rest []uint32) {
	<-n.parts.Ready
	for _, s := range n.parts.Replicas.Host().Status() {
		_ = n.parts.Replicas.Host().Read(s.ID, func(r consensus.Reader) {
			id := room.ID{App: app, Room: name}
			if _, ok := room.Load(r, id); ok {
				groups = append(groups, s.ID)
			}
			if _, ok := room.Left(r, id); ok || room.Arriving(r, id) {
				rest = append(rest, s.ID)
			}
		})
	}
	return groups, rest
}

// KeysOf returns the number of stored room keys that name an app, and a hash of those
// keys and their values.
func (n *testNode) KeysOf(app string) (keys int, hash [sha256.Size]byte) {
	<-n.parts.Ready
	h, name := sha256.New(), append([]byte(app), 0)
	held, _ := n.parts.Replicas.Host().Held()
	slices.Sort(held)
	for _, group := range held {
		_ = n.parts.Replicas.Host().Read(group, func(r consensus.Reader) {
			r.Scan([]byte{0}, []byte{255}, func(key, value []byte) bool {
				if bytes.Contains(key, name) {
					keys++
					fmt.Fprintf(h, "%d %q %q\n", group, key, value)
				}
				return true
			})
		})
	}
	return keys, [sha256.Size]byte(h.Sum(nil))
}

// EachStored visits the node's live data, with events decrypted: the replicas as "store ROOM", the
// node-local records as "store notes", and the events kept for subscribers as "cache ROOM".
func (n *testNode) EachStored(t *testing.T, visit func(place, data string)) {
	t.Helper()
	host := n.parts.Replicas.Host()
	var rooms []room.Info
	for _, s := range host.Status() {
		ok(t, host.Read(s.ID, func(r consensus.Reader) {
			r.Scan(nil, nil, func(key, value []byte) bool {
				_, rest, _ := bytes.Cut(key, []byte{0})
				name, _, _ := bytes.Cut(rest, []byte{0})
				visit("store "+string(name), string(key)+string(value))
				return true
			})
			rooms = append(rooms, room.ListAll(r, room.ID{}, room.CountRooms(r))...)
		}))
	}
	for _, info := range rooms {
		if room.NodesOnly(info.ID.Room) { // these are always encrypted
			visit("store "+info.ID.Room, fmt.Sprint(n.ContentsOf(t, info.ID)))
		}
		for after := range info.State.Head {
			events, _, _ := n.parts.Hub.Tail(info.ID, after, 1)
			visit("cache "+info.ID.Room, string(bytes.Join(events, nil)))
		}
	}
	for _, app := range n.Directory().Apps() {
		for _, info := range n.Store().List(app.Name, "") {
			value, _, _ := n.Store().Get(app.Name, info.Name)
			visit("store settings", string(value))
		}
	}
	ok(t, host.Notes(nil, func(note consensus.Note) error {
		visit("store notes", string(note.Key)+string(note.Value))
		return nil
	}))
}

// Believe puts a room's group into the node's location cache.
func (n *testNode) Believe(app, name string, group uint32) {
	n.parts.Router.Remember(room.ID{App: app, Room: name}, router.Location{Group: group, Exists: true})
}

// KeepTwice stores the same pending message to a room of the app demo twice. The node
// finds both when it restarts.
func (n *testNode) KeepTwice(name, content string) error {
	c := room.Command{ID: room.ID{App: "demo", Room: name}, User: "alice", ClientMsgID: "twice", Kind: room.Message, Content: content}
	record, err := (&wire.PendingRecord{SinceMs: time.Now().UnixMilli(), Command: c.Append(nil)}).MarshalVT()
	if err != nil {
		return err
	}
	value := append([]byte{1}, record...)
	return n.parts.Replicas.Host().Keep(consensus.Note{Key: []byte("p\x00\x00\x00\x00\x00\x00\x00\x01"), Value: value}, consensus.Note{Key: []byte("p\x00\x00\x00\x00\x00\x00\x00\x02"), Value: value})
}

// Entries returns the index of the last entry of a group that the node has applied.
func (n *testNode) Entries(group uint32) uint64 {
	for _, s := range n.parts.Replicas.Host().Status() {
		if s.ID == group {
			return s.Applied
		}
	}
	return 0
}

// Signals returns the counters of presence and typing signals.
func (n *testNode) Signals() relay.SignalStats { return n.parts.Signals.Stats() }

// Metrics returns the handler of GET /metrics.
func (n *testNode) Metrics() http.Handler { return n.parts.Metrics }

// Traffic returns the counters of the links to other nodes.
func (n *testNode) Traffic() []mesh.Traffic { return n.parts.Mesh.Stats().Traffic }

// Serve runs a client session over conn, with the subscription limits of a link.
func (n *testNode) Serve(ctx context.Context, conn net.Conn, app, user string) error {
	<-n.parts.Ready
	return relay.NewSession(relay.SessionConfig{
		Peer: relay.Peer{App: app, User: user}, Frames: wire.NewReader(conn, wire.ClientFrame), Replies: conn,
		Hub: n.parts.Hub, Backend: n.parts.Backend, Limits: relay.Limits{Follows: peer.LinkLimits().Follows, Asks: peer.LinkLimits().Asks},
	}).Run(ctx)
}

// Histories returns the number of open history sessions.
func (n *testNode) Histories() int { return n.parts.Peers.BulkSessions() }

// CopyRooms exports rooms for a backup, as an operator.
func (n *testNode) CopyRooms(ctx context.Context, c *wire.Copy) (*wire.Parts, error) {
	<-n.parts.Ready
	return n.parts.Backend.Copy(ctx, relay.Peer{Operator: true}, c)
}

// Copies returns the number of exports in progress.
func (n *testNode) Copies() int { return n.parts.OpenExports() }

// AdoptRooms imports rooms from a backup.
func (n *testNode) AdoptRooms(ctx context.Context, p *wire.Parts) (*wire.Parts, error) {
	<-n.parts.Ready
	return n.parts.Backend.Adopt(ctx, p)
}

// Holds returns the local groups that have a replica of a room, each with its known leader.
func (n *testNode) Holds(app, name string) map[uint32]string {
	leaders := map[uint32]string{}
	<-n.parts.Ready
	for _, s := range n.parts.Replicas.Host().Status() {
		_ = n.parts.Replicas.Host().Read(s.ID, func(r consensus.Reader) {
			if _, ok := room.Load(r, room.ID{App: app, Room: name}); ok {
				leaders[s.ID] = s.Leader
			}
		})
	}
	return leaders
}

// appsWithBacklog returns the apps in which a named consumer has a backlog record on this node.
func (n *testNode) appsWithBacklog(consumer string) map[string]bool {
	apps := map[string]bool{}
	for _, s := range n.parts.Replicas.Host().Status() {
		_ = n.parts.Replicas.Host().Read(s.ID, func(r consensus.Reader) {
			for _, backlog := range room.BacklogsAfter(r, consumer, room.ID{}, 1000) {
				apps[backlog.ID.App] = true
			}
		})
	}
	return apps
}

// GroupOf returns the group of a room according to the node's directory.
func (n *testNode) GroupOf(app, name string) (uint32, error) {
	return n.parts.Router.Home(room.ID{App: app, Room: name})
}

// VotersOf returns the voters of a group. Group 0 is the directory group.
func (n *testNode) VotersOf(group uint32) []string { return n.parts.Cluster.Replicas(group).Voters }

// States returns a hash of each local replica. No entry may be applied during the call.
func (n *testNode) States() (states []oracle.State) {
	<-n.parts.Ready
	for _, s := range n.parts.Replicas.Host().Status() {
		h := fnv.New64a()
		err := n.parts.Replicas.Host().Read(s.ID, func(r consensus.Reader) {
			r.Scan(nil, nil, func(key, value []byte) bool {
				_, _ = h.Write(append(append([]byte{byte(len(key))}, key...), value...))
				return true
			})
		})
		if err != nil {
			continue
		}
		states = append(states, oracle.State{Node: n.id, Group: s.ID, Applied: s.Applied, Hash: h.Sum64()})
	}
	return states
}

// queryNames returns the names of all queries that a node serves.
func queryNames(t testing.TB) (all []string) {
	t.Helper()
	for _, spec := range admin.Specs() {
		all = append(all, spec.Name)
	}
	if len(all) < 50 {
		t.Fatalf("only %d queries: %v", len(all), all)
	}
	return all
}

// adminRoutes returns the names of the privileged routes of the admin socket.
func adminRoutes(t *testing.T) (all []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repoRoot, "internal/gateway/httpserver/admin.go"))
	ok(t, err)
	for _, m := range regexp.MustCompile(`audited\("(\w+)"`).FindAllStringSubmatch(string(text), -1) {
		all = append(all, m[1])
	}
	return all
}

// ReplicatesUploads reports whether the node must now copy an upload to a room before its ack.
func (n *testNode) ReplicatesUploads(id room.ID) bool {
	voters, reachable := n.VotersOf(n.parts.Router.LikelyGroup(id)), 0
	for _, voter := range voters {
		if n.parts.Cluster.Reachable(voter) {
			reachable++
		}
	}
	return n.parts.Cluster.Supports(directory.LevelLifecycle) && reachable > max(1, len(voters)/2)
}
