package peer

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// redialDelay is the pause after a failed attempt to open a link.
const redialDelay = 100 * time.Millisecond

// Config holds the dependencies of Peers.
type Config struct {
	Cluster *cluster.Cluster
	Tasks   *tasks.Group
	Log     *slog.Logger
	Gate    Gate
	// Outbound reports that the node accepts no connections.
	Outbound bool

	// Session returns the Hub, Backend and Signals with which another node's
	// session is served. It blocks until this node is ready.
	Session func() relay.SessionConfig
	// Host returns the consensus host. It blocks until this node is ready.
	Host func() RaftHost
	// OnAggregate receives the signals that an upstream node sends over its link.
	OnAggregate func(node string, a *wire.Aggregate)
	// OnConnect, if set, runs in its own goroutine for each new link. Its
	// context ends with the link.
	OnConnect func(ctx context.Context, node string)

	// OnEventsWritten, if set, is called for each write of events to another
	// node, with the size of the write plus the bytes queued before it. For tests.
	OnEventsWritten func(to string, bytes int)
	// NoHistorySessions makes the node refuse bulk sessions, as older releases
	// do. For tests.
	NoHistorySessions bool
}

// Peers holds this node's sessions to the other nodes.
type Peers struct {
	mesh Network
	cfg  Config

	mu    sync.Mutex
	links map[string]*Link

	bulkMu      sync.Mutex
	bulk        map[string]*bulkSession
	bulkRefused map[string]time.Time // when each node last refused a bulk session

	sentMu sync.Mutex
	sent   map[string]uint64 // events sent, by receiving node

	uplink     uplink
	siteProbes sync.Map // *siteProbe by node

	received sync.Map // see receivedFrom
}

// New registers the handlers for relay, bulk and Raft streams with the mesh.
func New(cfg Config) *Peers {
	return &Peers{
		cfg:         cfg,
		links:       make(map[string]*Link),
		bulk:        make(map[string]*bulkSession),
		bulkRefused: make(map[string]time.Time),
		uplink:      uplink{packets: make(map[string]uint64)},
		sent:        make(map[string]uint64),
	}
}

// Attach serves the streams that other nodes open on m. Call it once, before Run.
func (p *Peers) Attach(m Network) {
	p.mesh = m
	m.Handle(mesh.StreamRaft, p.raftHandler(RaftHost.Serve))
	m.Handle(mesh.StreamSnapshot, p.raftHandler(RaftHost.ServeSnapshot))
	m.Handle(mesh.StreamRelay, p.sessionHandler(LinkLimits()))
	if !p.cfg.NoHistorySessions {
		m.Handle(mesh.StreamHistory, p.sessionHandler(bulkLimits()))
	}
}

// Link returns the current link to a node, or nil if there is none.
func (p *Peers) Link(node string) *Link {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.links[node]
}

// Connected reports whether there is a link to a node.
func (p *Peers) Connected(node string) bool { return p.Link(node) != nil }

// Ask sends a request over the link to a node and waits for the response. A
// missing link and the end of ctx both yield a retryable unavailable error.
func (p *Peers) Ask(ctx context.Context, node string, f *wire.Frame) (*wire.Frame, error) {
	return p.unlessOffline(ctx, node, f, p.askLink)
}

func (p *Peers) askLink(ctx context.Context, node string, f *wire.Frame) (*wire.Frame, error) {
	link := p.AwaitLink(ctx, node)
	if link == nil {
		return nil, p.errNoLink(node)
	}
	p.stamp(f)
	return p.ask(ctx, node, link.Session, f)
}

func errUnreachable(node string) error {
	return wire.Errorf(wire.CodeUnavailable, "node %q is unreachable", node).After(cluster.RetryDelay)
}

func errNoResponse(node string) error {
	return wire.Errorf(wire.CodeUnavailable, "node %q did not respond in time", node).After(cluster.RetryDelay)
}

// Run maintains a link to every mesh member until ctx ends.
func (p *Peers) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	p.uplink.mu.Lock()
	p.uplink.started = time.Now()
	p.uplink.mu.Unlock()
	known := map[string]bool{p.cfg.Cluster.Node: true}
	for {
		view := p.mesh.View()
		for _, m := range view.Members {
			if !known[m.ID] {
				known[m.ID] = true
				wg.Go(func() { p.maintainLink(ctx, m.ID) })
			}
		}
		select {
		case <-view.Next():
		case <-ctx.Done():
			return nil
		}
	}
}

// maintainLink reopens the link to a node whenever it ends.
func (p *Peers) maintainLink(ctx context.Context, node string) {
	for ctx.Err() == nil {
		s, err := p.mesh.Open(ctx, node, mesh.StreamRelay)
		if err != nil {
			backoff.Sleep(ctx, redialDelay)
			continue
		}
		p.runLink(ctx, node, s)
		_ = s.Close()
	}
}

func (p *Peers) runLink(ctx context.Context, node string, s consensus.Stream) {
	link := &Link{Node: node, peers: p, subscriptions: make(map[uint64]*subscription), gone: make(chan struct{})}
	link.Session = client.NewSession(client.SessionConfig{
		Commands: p.watched(node, s), MaxFrame: wire.NodeFrame, MaxUnsent: maxUnsentBytes, Packer: p.packer(node),
		OnEvents: link.deliver, OnError: link.endSubscription,
		OnSignals: func(f *wire.Frame) {
			if early := f.GetPending(); early.GetEarly() {
				link.deliverEarly(early)
			} else if p.admit(node, f) == nil {
				p.cfg.OnAggregate(node, f.GetAggregate())
			}
		},
	})
	p.mu.Lock()
	p.links[node] = link
	p.mu.Unlock()

	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	if p.cfg.OnConnect != nil {
		wg.Go(func() { p.cfg.OnConnect(ctx, node) })
	}
	err := link.Run(ctx)
	close(link.gone)
	p.mu.Lock()
	delete(p.links, node)
	p.mu.Unlock()
	p.cfg.Log.Debug("relay session ended", "peer", node, "err", err)
}

func (p *Peers) packer(node string) *wire.Packer {
	return &wire.Packer{RTT: func() time.Duration { return p.mesh.LeastRTT(node) }}
}
