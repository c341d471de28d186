package health

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/sendcheck"
	"github.com/starling-im/starling/internal/failures"
	"github.com/starling-im/starling/internal/ops/regions"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/pending"
	"github.com/starling-im/starling/relay"
)

// Config lists what a Service needs.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Replicas *replica.Replicas
	Keys     *replica.Keys
	Failures *failures.Tracker
	Log      *slog.Logger

	// Settings are the node's settings that should be equal on all nodes, without secrets.
	Settings map[string]string
	// Proxied is set if the node's links use a proxy.
	Proxied bool
	// NoCallAddress is as in the node's report.
	NoCallAddress bool
	// DiskReservePercent is the setting disk_reserve_percent.
	DiskReservePercent int
	// ShiftLeaders is the setting shift_leaders.
	ShiftLeaders bool
	// QuickRelease is testhook.Hooks.QuickShiftRelease.
	QuickRelease bool

	// Mesh returns the node's mesh, and Pending its queue of pending sends.
	Mesh    func() *mesh.Mesh
	Pending func() *pending.Queue
	// Certificates is pki.Manager.Certificates, and Signs is pki.Manager.Signs.
	Certificates func() []peerop.CertificateHealth
	Signs        func() []string
	// FunctionChecks is function.Service.Checks.
	FunctionChecks func(app string) []sendcheck.Check
	// Erasures is retention.Service.Unfinished.
	Erasures func() []peerop.UnfinishedErasures
	// LoginWithoutRule is sso.Service.LoginWithoutRule.
	LoginWithoutRule func(app string) (admin.SSOSettings, bool)
	// Bots is catalog.Service.Bots.
	Bots func(app string) []admin.Bot
	// Web is webcert.Service.Health.
	Web func() peerop.WebHealth
	// Ambiguous is nearest.Service.Ambiguous.
	Ambiguous func() map[string]string
	// Plan is placement.Reconciler.LastPlan, Avoid is its Avoid and Avoided its Avoided.
	Plan    func(group uint32) admin.GroupPlan
	Avoid   func(node string, delay, lease time.Duration)
	Avoided func() (node string, delay time.Duration)
	// LoadAnomalies returns the current anomalies of the region's load.
	LoadAnomalies func() []peerop.Anomaly
	// LowMemory reports whether the node refuses clients for lack of memory. It may be nil.
	LowMemory func() bool
	// Refusals counts the refusals of each limit since the start, by the keys in rules_limits.go.
	Refusals func() map[string]uint64
	// ProcessUsage returns the process's CPU time and memory. It may be nil.
	ProcessUsage func() (cpu time.Duration, memory uint64)
	// Files is attachment.Service.Health.
	Files func() peerop.FileHealth
	// LocalityPreviews is migration.Service.LocalityPreviews.
	LocalityPreviews func(context.Context) []admin.LocalityPreview
	// Regions is regions.Service.Health.
	Regions func() regions.Health
	// Sites is site.Service.Describe.
	Sites func(ctx context.Context, name string) []admin.SiteInfo
	// Unindexed is index.Index.Backlog.
	Unindexed func() uint64
}

// Service records the node's signals and diagnoses the cluster.
type Service struct {
	cfg      Config
	history  *history
	refusals refusals
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, history: newHistory()}
	query.Handle(cfg.Registry, admin.Doctor, s.doctor)
	query.Handle(cfg.Registry, peerop.Health, func(context.Context, relay.Peer, admin.NoArgs) (peerop.HealthReport, error) {
		return s.report(), nil
	})
	query.Handle(cfg.Registry, peerop.AvoidLeader, func(_ context.Context, _ relay.Peer, a peerop.AvoidLeaderArgs) (struct{}, error) {
		cfg.Avoid(a.Node, time.Duration(a.DelayMillis)*time.Millisecond, shiftLease)
		return struct{}{}, nil
	})
	return s
}

// Run samples the node's signals until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	if s.cfg.ShiftLeaders {
		done := make(chan struct{})
		go func() { defer close(done); s.runShifts(ctx) }()
		defer func() { <-done }()
	}
	s.history.start(s.read())
	tick := time.NewTicker(sampleInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			s.history.add(s.read())
			s.observeRefusals()
		case <-ctx.Done():
			return nil
		}
	}
}

// doctor handles admin.Doctor.
func (s *Service) doctor(ctx context.Context, _ relay.Peer, _ admin.NoArgs) (admin.Diagnosis, error) {
	c := s.examine(ctx, true)
	findings := diagnose(c)
	left := query.MaxListBytes
	d := admin.Diagnosis{Findings: query.FitWithin(findings, &left), Node: c.self, Nodes: len(c.nodes)}
	d.Notes = query.FitWithin(slices.Concat(c.regions.Reasons, secondMachineNotes(c)), &left)
	d.Omitted = len(findings) - len(d.Findings)
	for _, n := range c.nodes {
		if n.responds() {
			d.Responding++
		}
	}
	return d, nil
}
