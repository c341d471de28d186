package starling

import (
	"context"

	"github.com/starling-im/starling/internal/feature/home/localstore"
	"github.com/starling-im/starling/internal/ops/catchup"
	"github.com/starling-im/starling/internal/ops/drain"
	"github.com/starling-im/starling/internal/ops/growth"
	"github.com/starling-im/starling/internal/ops/health"
	"github.com/starling-im/starling/internal/ops/migration"
	"github.com/starling-im/starling/internal/ops/pki"
	"github.com/starling-im/starling/internal/ops/placement"
	"github.com/starling-im/starling/internal/ops/predict"
	"github.com/starling-im/starling/internal/ops/recovery"
	"github.com/starling-im/starling/internal/ops/rotation"
	"github.com/starling-im/starling/internal/ops/site"
	"github.com/starling-im/starling/internal/ops/status"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/room"
)

func (a *assembly) buildPKI() {
	cfg := a.cfg
	var static []mesh.Member
	for _, p := range cfg.Peers {
		static = append(static, mesh.Member{ID: p.ID, Region: p.Region, Addr: p.Addr})
	}
	a.pki = add(a, pki.New(pki.Config{
		Cluster: a.cluster, Peers: a.peers, Registry: a.registry, Directory: a.directory, Log: a.log,
		ClusterName: cfg.Cluster, DataDir: cfg.Data, Listen: cfg.Listen, Addr: cfg.addr(), Seeds: cfg.Seeds, StaticMembers: static, Secret: a.secret,
		CAFile: cfg.TLS.CA, CertFile: cfg.TLS.Cert, KeyFile: cfg.TLS.Key, CertLife: cfg.CertLife, ReplaceAfter: cfg.ReplaceAfter, AutoGroups: cfg.GroupsPerRegion == 0,
		WebCertFile: cfg.Web.Cert, WebKeyFile: cfg.Web.Key, ACMENames: cfg.ACME.Names, ACMEAuthority: cfg.ACME.Authority, ACMEEmail: cfg.ACME.Email,
		Mesh: a.getMesh, Ready: a.ready, Stop: a.stop,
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
	moves := add(a, migration.New(migration.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Router: a.router, Upstream: a.upstream, Directory: a.directory,
		Hub: a.hub, Log: a.log, ExplainGroup: reconciler.Explain, MovesPerHour: cfg.MovesPerHour,
		HomeRegion: func(ctx context.Context, id room.ID) (string, error) { return a.homes.RegionOf(ctx, id) },
		FastHoming: a.hooks.FastHoming, DropArrival: a.hooks.DropArrival,
	}))
	if cfg.GroupsPerRegion == 0 {
		add(a, growth.New(growth.Config{
			Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Router: a.router, Log: a.log, AddGroups: reconciler.Grow, Settle: moves.Settle,
		}))
	}
	a.recovery = add(a, recovery.New(recovery.Config{
		Cluster: a.cluster, Peers: a.peers, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Directory: a.directory,
		Store: a.store, Tasks: &a.tasks, Log: a.log, DataDir: cfg.Data, CheckAppNameFree: a.retention.CheckAppNameFree,
	}))
	a.drain = add(a, drain.New(drain.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Directory: a.directory, Log: a.log,
		DataDir: cfg.Data, Addr: cfg.addr(), AdvertiseClients: cfg.AdvertiseClients, Outbound: cfg.Reachability == ReachOutbound,
		Mesh: a.getMesh, LowMemory: a.env.Short, Successor: reconciler.Successor, Wanted: reconciler.Wanted, HandOffFiles: a.attachments.HandOff,
		Clients:      func() int { return a.door.Sessions() },
		PendingSends: func() int { return a.router.Pending().Stats().Sends + len(a.local.Keys(localstore.ProfileChanges)) },
	}))
	a.buildCatchUp(reconciler)
	a.buildRotation()
	a.buildPredict()
	a.buildHealth(reconciler)
	status.ServeTraces(a.registry, a.tracer)
	if a.env.Traces != nil {
		a.runs = append(a.runs, func(ctx context.Context) error { return a.tracer.Export(ctx, a.env.Traces, a.log) })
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
	add(a, health.New(health.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Failures: &a.failures, Log: a.log,
		Settings: a.cfg.sharedSettings(), Proxied: a.cfg.Proxy != "", ShiftLeaders: a.cfg.ShiftLeaders,
		Mesh: a.getMesh, Pending: a.router.Pending, Certificates: a.pki.Certificates, Signs: a.pki.Signs,
		Plan: reconciler.LastPlan, Avoid: reconciler.Avoid, Avoided: reconciler.Avoided, LowMemory: a.env.Short,
		ProcessUsage: a.env.Usage, QuickRelease: a.hooks.QuickShiftRelease, Files: a.attachments.Health, Sites: sites.Describe,
		Refusals: a.refusals,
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
