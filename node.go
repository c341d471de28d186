package starling

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/clock"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/space"
	"github.com/starling-im/starling/internal/feature/home/localstore"
	"github.com/starling-im/starling/internal/ops/catchup"
	"github.com/starling-im/starling/internal/ops/confine"
	"github.com/starling-im/starling/internal/ops/drain"
	"github.com/starling-im/starling/internal/ops/growth"
	"github.com/starling-im/starling/internal/ops/health"
	"github.com/starling-im/starling/internal/ops/locality"
	"github.com/starling-im/starling/internal/ops/migration"
	"github.com/starling-im/starling/internal/ops/nearest"
	"github.com/starling-im/starling/internal/ops/pki"
	"github.com/starling-im/starling/internal/ops/placement"
	"github.com/starling-im/starling/internal/ops/predict"
	"github.com/starling-im/starling/internal/ops/recovery"
	"github.com/starling-im/starling/internal/ops/regions"
	"github.com/starling-im/starling/internal/ops/rotation"
	"github.com/starling-im/starling/internal/ops/sealing"
	"github.com/starling-im/starling/internal/ops/site"
	"github.com/starling-im/starling/internal/ops/status"
	"github.com/starling-im/starling/internal/ops/timesync"
	"github.com/starling-im/starling/internal/ops/webcert"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/room"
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
		Node: a.cfg.Node, Dir: a.cfg.Data, FS: a.env.FS, NoSync: a.cfg.NoSync, Files: a.env.storeFiles(),
		SnapshotEvery: a.hooks.SnapshotEvery, TrailingLogs: a.hooks.SnapshotEvery / 2, RetainedBytes: a.hooks.SnapshotEvery * 256,
		Machine: a.replicas.NewMachine, Left: a.replicas.Left, Dial: a.peers.DialRaft, Nodes: a.cluster.NodeNames,
		Admit: a.space.AdmitReplication, Lazy: a.cluster.IsSiteCopy, Reachable: a.cluster.Reachable, DiskReservePercent: a.cfg.DiskReservePercent,
		Trust: a.gate, RTT: a.mesh.LeastRTT, Metered: a.cluster.BeyondUplink, Now: a.cluster.Clock.Stamp, Log: a.log,
		CommitWindow: a.pressure.CommitWindow, Deferrable: replica.IsReceipt,
		Upgraded: func() bool { return a.cluster.Level() >= directory.LevelRelease08 },
		Diverged: func(group uint32, node string) { a.recovery.Diverged(group, node) },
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
	return errors.Join(n.parts.webCerts.Reload(), n.parts.pki.Reload(), n.parts.keys.Load(ctx))
}

func (a *assembly) buildSpace() {
	cfg := space.Config{
		Cluster: a.cluster, Log: a.log, Measure: consensus.Config{FS: a.env.FS, Dir: a.cfg.Data}.DiskSpace, ReservePercent: a.cfg.DiskReservePercent,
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

func (a *assembly) buildWebCertificates() {
	cfg := a.cfg
	a.webCerts = add(a, webcert.New(webcert.Config{
		Cluster: a.cluster, Registry: a.registry, Store: a.store, Keyring: a.keyring, Log: a.log,
		DataDir: cfg.Data, Listen: cfg.Listen, Addr: cfg.addr(),
		PublicAddress: cfg.PublicAddress, SharedAddress: cfg.SharedAddress, ClientAddr: cfg.clientAddr(),
		Direct:   !cfg.onlyThroughProxy() && cfg.Reachability == ReachFull,
		CertFile: cfg.Web.Cert, KeyFile: cfg.Web.Key, ACMENames: cfg.ACME.Names, ACMEAuthority: cfg.ACME.Authority, ACMEEmail: cfg.ACME.Email,
	}))
}

func (a *assembly) buildPKI() {
	cfg := a.cfg
	var static []mesh.Member
	for _, p := range cfg.Peers {
		static = append(static, mesh.Member{ID: p.ID, Region: p.Region, Addr: p.Addr})
	}
	a.pki = add(a, pki.New(pki.Config{
		Cluster: a.cluster, Peers: a.peers, Registry: a.registry, Directory: a.directory, Log: a.log,
		ClusterName: cfg.Cluster, DataDir: cfg.Data, Addr: cfg.addr(), Seeds: cfg.Seeds, StaticMembers: static, Secret: a.secret,
		CAFile: cfg.TLS.CA, CertFile: cfg.TLS.Cert, KeyFile: cfg.TLS.Key, CertLife: cfg.CertLife, ReplaceAfter: cfg.ReplaceAfter, AutoGroups: cfg.GroupsPerRegion == 0,
		Web: a.webCerts.Expiring, Mesh: a.getMesh, Ready: a.ready, Stop: a.stop,
		NodeKeys: func(ctx context.Context, region string) ([]byte, []byte, error) {
			return a.rotation.Enroll(ctx, region)
		},
	}))
}

func (a *assembly) buildOps() {
	cfg := a.cfg
	reconciler := add(a, placement.New(placement.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Router: a.router, Directory: a.directory, Log: a.log,
		WritingSince: a.streams.WritingSince,
	}))
	a.buildMoves(reconciler)
	a.recovery = add(a, recovery.New(recovery.Config{
		Cluster: a.cluster, Peers: a.peers, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Directory: a.directory,
		Store: a.store, Tasks: &a.tasks, Log: a.log, DataDir: cfg.Data, CheckAppNameFree: a.retention.CheckAppNameFree, BeforeRecovery: a.moves.BeforeRecovery,
		ExportSignIn: a.signIns.Export, ErasedSince: a.retention.ErasedSince,
	}))
	a.retention.BeforeConfirmingPurge(a.recovery.PurgeSaved)
	a.drain = add(a, drain.New(drain.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Directory: a.directory, Log: a.log,
		DataDir: cfg.Data, AdvertiseClients: cfg.AdvertiseClients, Outbound: cfg.Reachability == ReachOutbound,
		Mesh: a.getMesh, LowMemory: a.env.Short, Successor: reconciler.Successor, Wanted: reconciler.Wanted, HandOffFiles: a.attachments.HandOff,
		Clients:      func() int { return a.door.Sessions() },
		PendingSends: func() int { return a.router.Pending().Stats().Sends + len(a.local.Keys(localstore.ProfileChanges)) },
	}))
	a.nearest = add(a, nearest.New(nearest.Config{
		Cluster: a.cluster, Registry: a.registry, Log: a.log, Addr: cfg.addr(), PublicAddress: cfg.PublicAddress, Proxied: cfg.onlyThroughProxy(),
		Outbound: cfg.Reachability == ReachOutbound, Closed: a.drain.Closed, Settled: a.locality.Connected, Lookup: nearest.ResolverFor(a.env.Conn),
	}))
	a.buildCatchUp(reconciler)
	a.buildRotation()
	add(a, sealing.New(sealing.Config{Cluster: a.cluster, Keys: a.keys, Directory: a.directory, Log: a.log}))
	a.buildPredict()
	a.buildHealth(reconciler)
	status.ServeTraces(a.registry, a.tracer)
	if a.env.Traces != nil {
		a.runs = append(a.runs, func(ctx context.Context) error { return a.tracer.Export(ctx, a.env.Traces, a.log) })
	}
}

// buildMoves builds the components that move rooms.
func (a *assembly) buildMoves(reconciler *placement.Reconciler) {
	a.moves = add(a, migration.New(migration.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Router: a.router, Upstream: a.upstream, Directory: a.directory,
		Hub: a.hub, Log: a.log, ExplainGroup: reconciler.Explain, MovesPerHour: a.cfg.MovesPerHour,
		HomeRegion: a.homes.RegionOf, CarryErasures: a.retention.CarryErasures, PauseConsumers: a.consumers.Pause,
		ScheduleScrub: a.retention.ScheduleScrub, ServedDuringCut: a.retention.ServedDuringCut,
		ExplainLocality: func(ctx context.Context, id room.ID, group uint32) (string, error) {
			return a.locality.Explain(ctx, id, group)
		},
		SaveDeparted: func(ctx context.Context, group uint32, id room.ID) error {
			return a.recovery.SaveDeparted(ctx, group, id)
		},
		FastHoming: a.hooks.FastHoming, DropArrival: a.hooks.DropArrival, ShortOfCPU: a.pressure.High,
	}))
	a.locality = add(a, locality.New(locality.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Log: a.log,
		Move: a.moves.Move, HomeRegion: a.homes.RegionOf, Streaming: a.streams.Streaming, IsBot: a.bots.Has, Restless: a.hooks.RestlessRooms,
		Handling: a.consumers.Handling, Directory: a.directory, ShortOfCPU: a.pressure.High,
	}))
	add(a, confine.New(confine.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Router: a.router, Directory: a.directory,
		Log: a.log, AddGroups: reconciler.AddGroups, Rules: reconciler,
	}))
	add(a, placement.NewBalancer(reconciler))
	add(a, growth.NewRegions(growth.RegionsConfig{
		Cluster: a.cluster, Replicas: a.replicas, Log: a.log, AddGroups: reconciler.Grow, GroupsPerRegion: a.cfg.GroupsPerRegion,
		Settle: a.moves.Settle, GroupCutOff: a.router.GroupCutOff,
	}))
	if a.cfg.GroupsPerRegion == 0 {
		add(a, growth.New(growth.Config{
			Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Router: a.router, Log: a.log, AddGroups: reconciler.Grow, Settle: a.moves.Settle,
		}))
	}
}

func (a *assembly) buildRotation() {
	a.rotation = add(a, rotation.New(rotation.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Directory: a.directory, Keyring: a.keyring, Log: a.log,
		Gossip: a.pki, Reencrypt: a.retention.ReencryptStores,
	}))
}

func (a *assembly) buildPredict() {
	a.predict = add(a, predict.New(predict.Config{
		Cluster: a.cluster, Registry: a.registry, Log: a.log,
		Settings: predict.Settings{SessionsPerNode: a.cfg.ScalingSessionsPerNode, MinNodes: a.cfg.ScalingMinNodes, Lead: a.cfg.scalingLead()},
		Store:    func() predict.Store { return a.replicas.Host() },
		Sessions: func() int { return a.door.Sessions() },
		Measure: func() predict.Measurement {
			disk := a.replicas.Host().Disk()
			m := predict.Measurement{Messages: a.admission.Stats().Admitted, Deliveries: a.hub.Stats().Events, Disk: disk.Size - min(disk.Free, disk.Size)}
			if a.env.Usage != nil {
				m.CPU, m.Memory = a.env.Usage()
			}
			return m
		},
	}))
}

func (a *assembly) buildHealth(reconciler *placement.Reconciler) {
	sites := add(a, site.New(site.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Directory: a.directory, Store: a.store, PKI: a.pki, Log: a.log,
	}))
	pops := add(a, regions.New(regions.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Router: a.router, Directory: a.directory, Log: a.log,
		BucketRegion: a.cfg.FilesRegion, ExplainGroup: reconciler.Explain, WebSource: a.webCerts.Source, Bots: a.bots.Bots,
	}))
	add(a, health.New(health.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Failures: &a.failures, Log: a.log,
		Settings: a.cfg.sharedSettings(), Proxied: a.cfg.Proxy != "", ShiftLeaders: a.cfg.ShiftLeaders,
		Mesh: a.getMesh, Pending: a.router.Pending, Certificates: a.pki.Certificates, Signs: a.pki.Signs, Web: a.webCerts.Health,
		Ambiguous: a.nearest.Ambiguous, Regions: pops.Health, Erasures: a.retention.Unfinished,
		LocalityPreviews: a.moves.LocalityPreviews, Plan: reconciler.LastPlan, Avoid: reconciler.Avoid, Avoided: reconciler.Avoided, LowMemory: a.env.Short,
		FunctionChecks: a.functions.Checks,
		ProcessUsage:   a.env.Usage, QuickRelease: a.hooks.QuickShiftRelease, Files: a.attachments.Health, Sites: sites.Describe,
		Refusals: a.refusals, Unindexed: a.index.Backlog, NoCallAddress: a.cfg.lacksCallAddress(), DiskReservePercent: a.cfg.DiskReservePercent,
		LoginWithoutRule: a.sso.LoginWithoutRule, Bots: a.bots.Bots,
		LoadAnomalies: func() (list []peerop.Anomaly) {
			for _, x := range a.predict.Anomalies() {
				list = append(list, peerop.Anomaly{Region: x.Region, Series: x.Series, Value: x.Value, Low: x.Low, High: x.High})
			}
			return list
		},
	}))
}

func (a *assembly) buildCatchUp(reconciler *placement.Reconciler) {
	a.catchUp = add(a, catchup.New(catchup.Config{
		Cluster: a.cluster, Registry: a.registry, Log: a.log, DataDir: a.cfg.Data, Explain: reconciler.Explain, Wanted: reconciler.Wanted,
	}))
}
