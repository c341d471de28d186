package drain

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/wire"
)

const (
	// pollInterval is how often a drain checks its progress.
	pollInterval = 50 * time.Millisecond
	// transferTimeout bounds the handover of leaderships. Raft elects new leaders
	// anyway once the node is gone.
	transferTimeout = 20 * time.Second
	// startupGrace is how long a new process may need to link to all other nodes,
	// some of which are behind firewalls.
	startupGrace      = 10 * time.Second
	startupRetryDelay = 500 * time.Millisecond
	// clientGrace is how long after the end of the window a client may still be
	// connected before its connection is closed.
	clientGrace = 3 * time.Second
	// minWindow, windowPerClient and maxWindow determine the time over which clients
	// reconnect. One core admits about 1,300 clients a second, and the clients of a
	// drained node go to only a few others.
	minWindow       = time.Second
	windowPerClient = 2 * time.Millisecond
	maxWindow       = time.Minute
	// linkLinger is how long a node without clients keeps its links. In that time,
	// nodes that subscribe to rooms here learn of the drain and subscribe elsewhere.
	linkLinger = time.Second
	// memoryRetryDelay is when a client that was refused for lack of memory may retry.
	memoryRetryDelay = 5 * time.Second
)

// ErrDrained is returned by Run when the drain is complete. It is a clean stop.
var ErrDrained = errors.New("the node has drained")

// Config configures a Drainer.
type Config struct {
	Cluster   *cluster.Cluster
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Directory *dirsync.Directory
	Log       *slog.Logger

	// DataDir is the node's data folder.
	DataDir string
	// AdvertiseClients, if not empty, are load balancers. Clients get their addresses
	// instead of those of nodes.
	AdvertiseClients []string
	// Outbound is true if this node cannot be dialed.
	Outbound bool

	// Mesh returns the node's mesh.
	Mesh func() *mesh.Mesh
	// Clients returns the number of connected clients: edge.Door.Sessions.
	Clients func() int
	// PendingSends returns the number of sends that the node has accepted and not yet
	// committed: the Sends of its pending.Queue's Stats.
	PendingSends func() int
	// LowMemory reports whether memory is short. It may be nil.
	LowMemory func() bool
	// Successor returns the voter that should lead a group after this node, or "" if
	// none can. Package placement provides it.
	Successor func(group uint32) string
	// Wanted returns the placement that a group with the configuration now should
	// have on the given nodes. Package placement provides it.
	Wanted func(g directory.Group, nodes []geo.NodeState, now geo.Config) geo.Placement
	// HandOffFiles copies the attachments on this node's disk to other nodes.
	// Package attachment provides it.
	HandOffFiles func(context.Context) error
}

// Drainer drains and decommissions this node, and sheds its surplus clients.
type Drainer struct {
	cfg      Config
	cluster  *cluster.Cluster
	log      *slog.Logger
	sessions sessionSet
	failover failoverSet
	balanced atomic.Uint64 // clients asked to move to a node that has fewer
	started  chan struct{} // closed when the drain starts

	mu     sync.Mutex
	stage  string
	window time.Duration // over which clients reconnect; 0 until requested or computed
	forced bool          // drain even if groups lose their quorum or replicas stay behind
}

// New returns a Drainer and registers its operations.
func New(cfg Config) *Drainer {
	d := &Drainer{cfg: cfg, cluster: cfg.Cluster, log: cfg.Log, stage: admin.StageServing, started: make(chan struct{})}
	d.register()
	return d
}

// Run balances clients and waits for a request to drain. It returns ErrDrained when
// the node has drained, or nil when ctx ends.
func (d *Drainer) Run(ctx context.Context) error {
	var workers sync.WaitGroup
	defer workers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	workers.Go(func() { d.balance(ctx) })
	workers.Go(func() { d.watchRegions(ctx) })
	workers.Go(func() { d.failBack(ctx) })
	workers.Go(func() { d.drainWhenVacated(ctx) })

	select {
	case <-d.started:
	case <-ctx.Done():
		return nil
	}
	transferred := make(chan struct{})
	workers.Go(func() { d.transferLeaderships(ctx, transferred) })
	select {
	case <-transferred:
	case <-time.After(transferTimeout):
		d.log.Warn("not all leaderships could be transferred; new leaders will be elected when the node stops", "groups", d.cfg.Replicas.Leading())
	case <-ctx.Done():
		return nil
	}
	d.awaitQuorums(ctx)
	d.awaitLinks(ctx)
	d.setStage(admin.StageClients)
	d.sessions.redirectAll(d.goaway)
	d.awaitClients(ctx)
	d.setStage(admin.StageLinks)
	backoff.Sleep(ctx, linkLinger)
	d.awaitQuorums(ctx)
	d.awaitPendingSends(ctx)
	if err := d.deregister(ctx); err != nil {
		d.log.Warn("the directory has not confirmed that this node has left; run edge-node nodes list on another node to see whether it is still listed", "err", err)
	}
	if ctx.Err() != nil {
		return nil
	}
	return ErrDrained
}

// Draining reports whether a drain has started. A leaving node does not drain until
// its replicas have moved.
func (d *Drainer) Draining() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.stage != admin.StageServing
}

// Closed returns the reason why the node refuses new clients other than operators, or
// nil if it accepts them.
func (d *Drainer) Closed() error {
	if d.Draining() {
		return wire.Errorf(wire.CodeShuttingDown, "the node is shutting down")
	}
	if d.cfg.LowMemory != nil && d.cfg.LowMemory() {
		return wire.Errorf(wire.CodeOverloaded, "the node is short of memory").After(memoryRetryDelay)
	}
	return nil
}

// Progress reports how far this node has drained.
func (d *Drainer) Progress() admin.DrainInfo {
	d.mu.Lock()
	defer d.mu.Unlock()
	info := admin.DrainInfo{Node: d.cluster.Node, Stage: d.stage, Leads: len(d.cfg.Replicas.Leading()), Clients: d.cfg.Clients()}
	if d.leaving() {
		info.Leaving, info.Replicas, info.Pending = true, d.assignedGroups(), d.cfg.PendingSends()
		if info.Stage == admin.StageServing {
			info.Stage = admin.StageReplicas
		}
	}
	return info
}

// start starts the drain. Calling it again has no effect, except that it can force a
// drain that is in progress.
func (d *Drainer) start(ctx context.Context, user string, window time.Duration, force bool) error {
	if !force && !d.Draining() {
		if err := d.checkDrain(ctx); err != nil {
			return err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.forced = d.forced || force; d.stage != admin.StageServing {
		return nil
	}
	d.log.Warn("audit: draining the node", "by", user, "forced", d.forced)
	d.stage, d.window = admin.StageLeads, window
	d.cfg.Mesh().SetDraining(true)
	close(d.started)
	return nil
}

func (d *Drainer) isForced() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.forced
}

func (d *Drainer) setStage(stage string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stage = stage
}

// transferLeaderships hands over every group that this node leads. It continues until
// ctx ends, because a leader that has not yet heard of the drain may hand a group back.
// It closes transferred the first time that nothing is left to hand over.
func (d *Drainer) transferLeaderships(ctx context.Context, transferred chan<- struct{}) {
	notify := sync.OnceFunc(func() { close(transferred) })
	for ctx.Err() == nil {
		remaining := 0
		for _, group := range d.cfg.Replicas.Leading() {
			to := d.cfg.Successor(group)
			if to == "" {
				continue // no voter can take over; the operator accepted that by forcing the drain
			}
			remaining++
			if _, err := d.cfg.Replicas.Host().Transfer(ctx, group, to); err != nil {
				d.log.Debug("leadership transfer failed", "group", group, "to", to, "err", err)
			}
		}
		if remaining == 0 {
			notify()
		}
		backoff.Sleep(ctx, pollInterval)
	}
}

// awaitQuorums waits until no group needs this node for its quorum, or the drain is
// forced. A leader that had not yet heard of the drain may have made this node a voter
// since it started; that leader will give the vote to another node next.
func (d *Drainer) awaitQuorums(ctx context.Context) {
	for logged := false; ctx.Err() == nil && !d.isForced(); logged = true {
		err := d.checkDrain(ctx)
		if err == nil {
			return
		}
		if !logged {
			d.log.Warn("the drain is waiting because some groups now need this node for their quorum", "err", err)
		}
		backoff.Sleep(ctx, pollInterval)
	}
}

// awaitPendingSends waits until the sends that a leaving node has accepted are committed,
// unless the drain is forced. Clients may have sent them after the drain started.
func (d *Drainer) awaitPendingSends(ctx context.Context) {
	for ctx.Err() == nil && d.cfg.PendingSends() > 0 && d.leaving() && !d.isForced() {
		backoff.Sleep(ctx, pollInterval)
	}
}

// awaitClients waits until the last client has disconnected, or should have.
func (d *Drainer) awaitClients(ctx context.Context) {
	deadline := time.NewTimer(d.reconnectWindow() + clientGrace)
	defer deadline.Stop()
	for d.cfg.Clients() > 0 {
		select {
		case <-deadline.C:
			d.log.Warn("clients that were asked to reconnect elsewhere are still connected", "clients", d.cfg.Clients())
			return
		case <-ctx.Done():
			return
		case <-time.After(pollInterval):
		}
	}
}

// reconnectWindow returns the time over which clients reconnect. Unless the operator
// chose one, the first call derives it from the number of clients.
func (d *Drainer) reconnectWindow() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.window == 0 {
		d.window = min(maxWindow, max(minWindow, time.Duration(d.cfg.Clients())*windowPerClient))
	}
	return d.window
}

// goaway tells one client where to reconnect, and by when.
func (d *Drainer) goaway() Redirect {
	return Redirect{Nodes: d.Alternates(), Balancers: d.cfg.AdvertiseClients, Window: d.reconnectWindow()}
}
