package starling

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/clock"
	"github.com/starling-im/starling/internal/core/space"
	"github.com/starling-im/starling/internal/ops/drain"
	"github.com/starling-im/starling/internal/ops/pki"
	"github.com/starling-im/starling/internal/ops/timesync"
)

// Node is one member of the cluster. Use New, then Run.
type Node struct{ parts *assembly }

// New checks the configuration and returns a node that is not running yet.
func New(cfg Config, env Env) (*Node, error) {
	if err := cfg.Check(); err != nil {
		return nil, err
	}
	if env.Log == nil {
		env.Log = slog.New(slog.DiscardHandler)
	}
	if env.Now == nil {
		env.Now = time.Now
	}
	parts, err := assemble(cfg, env)
	if err != nil {
		return nil, err
	}
	return &Node{parts}, nil
}

// Run runs the node. It returns nil when ctx ends or the node has drained, and
// otherwise the error that stopped the node.
func (n *Node) Run(ctx context.Context) error {
	a := n.parts
	ctx, a.cancel = context.WithCancelCause(ctx)
	defer a.stop(nil)
	defer a.conn.Close()
	defer a.outbound.CloseIdleConnections()
	defer a.pushSender.Close()
	if a.env.PlainHTTP != nil {
		defer a.env.PlainHTTP.Close()
	}
	if a.env.HTTP != nil {
		defer a.env.HTTP.Close()
	}
	if err := pki.CheckNotRefused(a.cfg.Data); err != nil {
		return err
	}
	a.tasks.Start(ctx)
	host, err := n.openStore()
	if err != nil {
		return err
	}
	a.replicas.Attach(host)
	for _, open := range a.opens {
		if err := open(); err != nil {
			return errors.Join(err, host.Close())
		}
	}
	close(a.ready)

	var running sync.WaitGroup
	for _, run := range a.runs {
		running.Go(func() {
			if err := run(ctx); err != nil && ctx.Err() == nil {
				a.stop(err)
			}
		})
	}
	<-ctx.Done()
	a.hub.Close()
	running.Wait() // all clients are gone, so no new reads or proposals start
	a.tasks.Wait()
	err = host.Close()
	if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) && !errors.Is(cause, drain.ErrDrained) {
		return pki.RecordRefusal(a.cfg.Data, cause)
	}
	return err
}

func (n *Node) openStore() (*consensus.Host, error) {
	a := n.parts
	return consensus.Open(consensus.Config{
		Node: a.cfg.Node, Dir: a.cfg.Data, FS: a.env.FS, NoSync: a.cfg.NoSync, Files: min(a.env.Files/8, 1000),
		SnapshotEvery: a.hooks.SnapshotEvery, TrailingLogs: a.hooks.SnapshotEvery / 2,
		Machine: a.replicas.NewMachine, Left: a.replicas.Left, Dial: a.peers.DialRaft, Nodes: a.cluster.NodeNames,
		Admit: a.space.AdmitReplication, Lazy: a.cluster.IsSiteCopy,
		Trust: a.gate, RTT: a.mesh.LeastRTT, Metered: a.cluster.BeyondUplink, Now: a.cluster.Clock.Stamp, Log: a.log,
		Join: func(group uint32) (consensus.Group, bool) {
			_, known := a.cluster.State().Group(group)
			if known && !a.recovery.Salvage(a.tasks.Context(), group) {
				return consensus.Group{}, false // the leader retries
			}
			return consensus.Group{ID: group, Heartbeat: a.cluster.Heartbeat(group)}, known || group == 0
		},
		Fatal: func(err error) {
			err = fmt.Errorf("the disk failed, so the node stops to protect its Raft log: %w", err)
			a.stop(err)
			if a.env.Broken != nil {
				a.env.Broken(err)
			}
		},
	})
}

// Reload reads the node's certificates, signer keys and content keys again, without closing any
// connection. Those that are invalid keep their previous versions, and the error names them.
func (n *Node) Reload(ctx context.Context) error {
	return errors.Join(n.parts.pki.Reload(), n.parts.keys.Load(ctx))
}

func (a *assembly) buildSpace() {
	cfg := space.Config{
		Cluster: a.cluster, Log: a.log, Measure: consensus.Config{FS: a.env.FS, Dir: a.cfg.Data}.DiskSpace,
		Announce: func(level uint8) { a.mesh.SetDiskLevel(level) }, Store: func() space.Store { return a.replicas.Host() },
	}
	if a.env.FS == nil {
		cfg.BallastDir = a.cfg.Data
	}
	a.space = add(a, space.New(cfg))
}

// Stats returns the node's current statistics.
func (n *Node) Stats() Stats { return n.parts.status.Stats() }

// Check verifies the in-memory invariants of all components. An error is a bug,
// and names each component at fault. It is cheap enough for a node under load.
func (n *Node) Check() error { return n.parts.status.Check() }

func (a *assembly) newClock() *clock.Source {
	if a.hooks.ReadClocks != nil {
		return clock.New(a.hooks.ReadClocks)
	}
	return clock.New(func() (system, monotonic time.Time) { return a.env.Now(), time.Now() })
}

func (a *assembly) buildTimeSync() {
	a.timeSync = add(a, timesync.New(timesync.Config{
		Cluster: a.cluster, Log: a.log, Mesh: a.getMesh, DataDir: a.cfg.Data, NoSync: a.cfg.NoSync || a.env.FS != nil,
		Founded: func() time.Time { return a.pki.Root().NotBefore },
	}))
}

// systemClock is what this node answers when another asks for its clock.
func (a *assembly) systemClock() (time.Time, string) {
	now, doubt := a.cluster.Clock.System()
	return now, string(doubt)
}
