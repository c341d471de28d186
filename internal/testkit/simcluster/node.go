package simcluster

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"hash/fnv"
	"net"
	"net/http"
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
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/internal/testkit/egress"
	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/testhook"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// TestNode is a node with methods that inspect and drive it. Only this file and
// node_peer.go depend on the internals of a node.
type TestNode struct {
	*starling.Node
	id    string
	Parts testhook.Parts
}

// NewTestNode returns a node that is not running yet. It resolves no name, and reaches only the
// simulated network and the mocks or servers that the test has put into env.
func NewTestNode(cfg starling.Config, env starling.Env) (*TestNode, error) {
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
	n := &TestNode{id: cfg.Node}
	var hooks testhook.Hooks
	if env.Hooks != nil {
		hooks = *env.Hooks
	}
	hooks.IndexDelay = cmp.Or(hooks.IndexDelay, 4*time.Second) // so that short tests use the index too
	if hooks.OpenBucket == nil {
		hooks.OpenBucket = refuseBucket
	}
	if _, confined := env.Transport.(*egress.Allowlist); hooks.DialMail == nil && !confined {
		hooks.DialMail = refuseMail
	}
	assembled := hooks.OnAssembled
	hooks.OnAssembled = func(parts testhook.Parts) {
		n.Parts = parts
		if assembled != nil {
			assembled(parts)
		}
	}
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
func (n *TestNode) ID() string { return n.id }

// Operate runs a query as an operator.
func (n *TestNode) Operate(ctx context.Context, what string, args ...string) ([]byte, error) {
	return n.Asked(ctx, relay.Peer{App: directory.SystemApp, User: "op", Operator: true}, &wire.Query{What: what, Args: args})
}

// Change submits a directory change as an operator.
func (n *TestNode) Change(ctx context.Context, id string, c directory.Change) error {
	<-n.Parts.Ready
	return n.Parts.Directory.Change(ctx, id, "operator", c)
}

// Store returns the node's access to the stored values of apps.
func (n *TestNode) Store() *appstore.Store {
	<-n.Parts.Ready
	return n.Parts.Store
}

// ClientRetries repeats a call into a node after a temporary error, such as a change of leader, as the SDKs do.
var ClientRetries = retry.Policy{Delay: 100 * time.Millisecond, Timeout: 30 * time.Second}

// ContentsOf returns the decrypted contents that remain in a room, whoever may read it.
func (n *TestNode) ContentsOf(t *testing.T, id room.ID) (contents []string) {
	t.Helper()
	for after, more := uint64(0), true; more; {
		var page *wire.Page
		OK(t, ClientRetries.Do(t.Context(), func() (err error) {
			page, err = n.Parts.Router.Read(t.Context(), id, &wire.History{AfterSeq: after, Linearizable: true}, wire.PageBytes)
			return err
		}))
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
func (n *TestNode) NearestHead(t *testing.T, name string) uint64 {
	page, _ := n.Parts.Router.Read(t.Context(), room.ID{App: "demo", Room: name}, &wire.History{Limit: 1}, wire.PageBytes)
	return page.GetHeadSeq()
}

// Directory returns the node's copy of the directory.
func (n *TestNode) Directory() *directory.State { return n.Parts.Cluster.State() }

// Clock returns the node's source of time.
func (n *TestNode) Clock() *clock.Source { return n.Parts.Cluster.Clock }

// FirstRoot returns the initial voters of the directory group.
func (n *TestNode) FirstRoot() []string { return n.Parts.Cluster.InitialDirectoryVoters() }

// Asked runs a query on behalf of any peer.
func (n *TestNode) Asked(ctx context.Context, p relay.Peer, q *wire.Query) ([]byte, error) {
	<-n.Parts.Ready
	return n.Parts.Registry.Serve(ctx, p, q)
}

// MayCarry returns the regions of the nodes that may be the upstream for a room of a group.
func (n *TestNode) MayCarry(app, name string, group uint32) (regions []string) {
	<-n.Parts.Ready
	hop, _ := n.Parts.Upstream.Hop(room.ID{App: app, Room: name}, group, 0)
	for _, s := range hop.Alive {
		regions = append(regions, s.Region)
	}
	return regions
}

// LivesIn returns the local groups in which a room accepts events, and those that hold
// a record of its departure or arrival.
func (n *TestNode) LivesIn(app, name string) (groups, rest []uint32) {
	<-n.Parts.Ready
	for _, s := range n.Parts.Replicas.Host().Status() {
		_ = n.Parts.Replicas.Host().Read(s.ID, func(r consensus.Reader) {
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
func (n *TestNode) KeysOf(app string) (keys int, hash [sha256.Size]byte) {
	<-n.Parts.Ready
	h, name := sha256.New(), append([]byte(app), 0)
	held, _ := n.Parts.Replicas.Host().Held()
	slices.Sort(held)
	for _, group := range held {
		_ = n.Parts.Replicas.Host().Read(group, func(r consensus.Reader) {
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
func (n *TestNode) EachStored(t *testing.T, visit func(place, data string)) {
	t.Helper()
	host := n.Parts.Replicas.Host()
	var rooms []room.Info
	for _, s := range host.Status() {
		OK(t, host.Read(s.ID, func(r consensus.Reader) {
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
			events, _, _ := n.Parts.Hub.Tail(info.ID, after, 1)
			visit("cache "+info.ID.Room, string(bytes.Join(events, nil)))
		}
	}
	for _, app := range n.Directory().Apps() {
		for _, info := range n.Store().List(app.Name, "") {
			value, _, _ := n.Store().Get(app.Name, info.Name)
			visit("store settings", string(value))
		}
	}
	OK(t, host.Notes(nil, func(note consensus.Note) error {
		visit("store notes", string(note.Key)+string(note.Value))
		return nil
	}))
}

// Believe puts a room's group into the node's location cache.
func (n *TestNode) Believe(app, name string, group uint32) {
	n.Parts.Router.Remember(room.ID{App: app, Room: name}, router.Location{Group: group, Exists: true})
}

// KeepTwice stores the same pending message to a room of the app demo twice. The node
// finds both when it restarts.
func (n *TestNode) KeepTwice(name, content string) error {
	c := room.Command{ID: room.ID{App: "demo", Room: name}, User: "alice", ClientMsgID: "twice", Kind: room.Message, Content: content}
	record, err := (&wire.PendingRecord{SinceMs: time.Now().UnixMilli(), Command: c.Append(nil)}).MarshalVT()
	if err != nil {
		return err
	}
	value := append([]byte{1}, record...)
	return n.Parts.Replicas.Host().Keep(consensus.Note{Key: []byte("p\x00\x00\x00\x00\x00\x00\x00\x01"), Value: value}, consensus.Note{Key: []byte("p\x00\x00\x00\x00\x00\x00\x00\x02"), Value: value})
}

// Entries returns the index of the last entry of a group that the node has applied.
func (n *TestNode) Entries(group uint32) uint64 {
	for _, s := range n.Parts.Replicas.Host().Status() {
		if s.ID == group {
			return s.Applied
		}
	}
	return 0
}

// Signals returns the counters of presence and typing signals.
func (n *TestNode) Signals() relay.SignalStats { return n.Parts.Signals.Stats() }

// Metrics returns the handler of GET /metrics.
func (n *TestNode) Metrics() http.Handler { return n.Parts.Metrics }

// Traffic returns the counters of the links to other nodes.
func (n *TestNode) Traffic() []mesh.Traffic { return n.Parts.Mesh.Stats().Traffic }

// Serve runs a client session over conn, with the subscription limits of a link.
func (n *TestNode) Serve(ctx context.Context, conn net.Conn, app, user string) error {
	<-n.Parts.Ready
	return relay.NewSession(relay.SessionConfig{
		Peer: relay.Peer{App: app, User: user}, Frames: wire.NewReader(conn, wire.ClientFrame), Replies: conn,
		Hub: n.Parts.Hub, Backend: n.Parts.Backend, Limits: relay.Limits{Follows: peer.LinkLimits().Follows, Asks: peer.LinkLimits().Asks},
	}).Run(ctx)
}

// Histories returns the number of open history sessions.
func (n *TestNode) Histories() int { return n.Parts.Peers.BulkSessions() }

// CopyRooms exports rooms for a backup, as an operator.
func (n *TestNode) CopyRooms(ctx context.Context, c *wire.Copy) (*wire.Parts, error) {
	<-n.Parts.Ready
	return n.Parts.Backend.Copy(ctx, relay.Peer{Operator: true}, c)
}

// Copies returns the number of exports in progress.
func (n *TestNode) Copies() int { return n.Parts.OpenExports() }

// AdoptRooms imports rooms from a backup.
func (n *TestNode) AdoptRooms(ctx context.Context, p *wire.Parts) (*wire.Parts, error) {
	<-n.Parts.Ready
	return n.Parts.Backend.Adopt(ctx, p)
}

// Holds returns the local groups that have a replica of a room, each with its known leader.
func (n *TestNode) Holds(app, name string) map[uint32]string {
	leaders := map[uint32]string{}
	<-n.Parts.Ready
	for _, s := range n.Parts.Replicas.Host().Status() {
		_ = n.Parts.Replicas.Host().Read(s.ID, func(r consensus.Reader) {
			if _, ok := room.Load(r, room.ID{App: app, Room: name}); ok {
				leaders[s.ID] = s.Leader
			}
		})
	}
	return leaders
}

// AppsWithBacklog returns the apps in which a named consumer has a backlog record on this node.
func (n *TestNode) AppsWithBacklog(consumer string) map[string]bool {
	apps := map[string]bool{}
	for _, s := range n.Parts.Replicas.Host().Status() {
		_ = n.Parts.Replicas.Host().Read(s.ID, func(r consensus.Reader) {
			for _, backlog := range room.BacklogsAfter(r, consumer, room.ID{}, 1000) {
				apps[backlog.ID.App] = true
			}
		})
	}
	return apps
}

// GroupOf returns the group of a room according to the node's directory.
func (n *TestNode) GroupOf(app, name string) (uint32, error) {
	return n.Parts.Router.Home(room.ID{App: app, Room: name})
}

// VotersOf returns the voters of a group. Group 0 is the directory group.
func (n *TestNode) VotersOf(group uint32) []string { return n.Parts.Cluster.Replicas(group).Voters }

// States returns a hash of each local replica. No entry may be applied during the call.
func (n *TestNode) States() (states []oracle.State) {
	<-n.Parts.Ready
	for _, s := range n.Parts.Replicas.Host().Status() {
		h := fnv.New64a()
		err := n.Parts.Replicas.Host().Read(s.ID, func(r consensus.Reader) {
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

// QueryNames returns the names of all queries that a node serves.
func QueryNames(t testing.TB) (all []string) {
	t.Helper()
	for _, spec := range admin.Specs() {
		all = append(all, spec.Name)
	}
	if len(all) < 50 {
		t.Fatalf("only %d queries: %v", len(all), all)
	}
	return all
}

// ReplicatesUploads reports whether the node must now copy an upload to a room before its ack.
func (n *TestNode) ReplicatesUploads(id room.ID) bool {
	voters, reachable := n.VotersOf(n.Parts.Router.LikelyGroup(id)), 0
	for _, voter := range voters {
		if n.Parts.Cluster.Reachable(voter) {
			reachable++
		}
	}
	return n.Parts.Cluster.Supports(directory.LevelLifecycle) && reachable > max(1, len(voters)/2)
}
