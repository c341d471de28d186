package status

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/pending"
	"github.com/starling-im/starling/relay"
)

// Config configures a Reporter.
type Config struct {
	Cluster   *cluster.Cluster
	Peers     *peer.Peers
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Mesh      *mesh.Mesh
	Door      *edge.Door
	Hub       *relay.Hub
	Admission *relay.Admission
	Signals   *relay.Signals
	Logs      *Logs
	Log       *slog.Logger

	// Zone is the node's configured zone.
	Zone string
	// Ready is closed once all components are open. Until then, Check runs no checks.
	Ready <-chan struct{}
	// Checks are the consistency checks of the node's components, in reporting order.
	Checks []Check
	// Warnings returns the settings that cannot work on this node; may be nil.
	Warnings func(context.Context) []string
	// Collectors are the Collect methods of the components that have their own metrics.
	Collectors []func(metric.Sink)

	// RegionSends is locality.Service.Sends.
	RegionSends func() (local, remote uint64)
	// Pending is router.Router.Pending.
	Pending func() *pending.Queue
	// Draining is drain.Drainer.Draining.
	Draining func() bool
	// Closed is drain.Drainer.Closed.
	Closed func() error
	// AdvertiseClients are the load balancers in front of the node.
	AdvertiseClients []string
	// PublicAddress and Direct are as in admin.NodeHere.
	PublicAddress string
	Direct        bool
	// DrainProgress is drain.Drainer.Progress.
	DrainProgress func() admin.DrainInfo
	// CertificateExpiry is pki.Manager.CertificateExpiry.
	CertificateExpiry func() time.Time
	// RedactedConfig returns the node's configuration without secrets, to be encoded as JSON.
	RedactedConfig func() any
}

// Reporter answers questions about the state of the node and the cluster.
type Reporter struct {
	cfg       Config
	cluster   *cluster.Cluster
	hashes    hashCache
	maxUnsent atomic.Int64
}

// New returns a Reporter and registers its operations.
func New(cfg Config) *Reporter {
	r := &Reporter{cfg: cfg, cluster: cfg.Cluster}
	reg := cfg.Registry
	query.Handle(reg, admin.Members, local(r.cluster.Members))
	query.Handle(reg, peerop.Node, local(r.nodeStatus))
	query.Handle(reg, admin.Groups, r.listGroups)
	query.Handle(reg, peerop.Groups, func(_ context.Context, _ relay.Peer, args peerop.GroupsArgs) ([]admin.GroupInfo, error) {
		return r.localGroups(!args.Brief), nil
	})
	query.AllNodes(reg, admin.Links, peerop.Links, func(admin.NoArgs) []admin.LinkInfo { return r.localLinks() }, nil)
	query.Handle(reg, admin.Check, r.checkCluster)
	query.Handle(reg, peerop.Check, func(ctx context.Context, _ relay.Peer, _ admin.NoArgs) ([]admin.CheckInfo, error) {
		return r.checkSelf(ctx), nil
	})
	query.Handle(reg, admin.ShowOverview, r.overview)
	query.Handle(reg, peerop.Overview, local(r.localOverview))
	return r
}

// local adapts a function that only reads this node's state to an operation handler.
func local[R any](read func() R) func(context.Context, relay.Peer, admin.NoArgs) (R, error) {
	return func(context.Context, relay.Peer, admin.NoArgs) (R, error) { return read(), nil }
}

// Stats summarizes the state of one node.
type Stats struct {
	// Ready reports that the node has the directory, which it needs to authenticate
	// clients, and is not draining.
	Ready    bool `json:"ready"`
	Draining bool `json:"draining,omitzero"`
	Sessions int  `json:"sessions"`
	// MaxUnsentBytes is the largest backlog that any one client has had.
	MaxUnsentBytes int64 `json:"max_unsent_bytes"`
	// TailBytes is the memory that the recent events of subscribed rooms take.
	TailBytes int64 `json:"tail_bytes"`
	// Deliveries counts the events sent to subscribers since the node started.
	Deliveries uint64 `json:"-"`
}

// Stats returns the node's current state.
func (r *Reporter) Stats() Stats {
	draining := r.cfg.Draining()
	return Stats{
		Ready: r.cluster.State().Version() > 0 && !draining, Draining: draining, Sessions: r.cfg.Door.Sessions(),
		MaxUnsentBytes: r.maxUnsent.Load(), TailBytes: r.cfg.Hub.Bytes(), Deliveries: r.cfg.Hub.Stats().Events,
	}
}

// ObserveUnsent records the backlog of a client session for Stats.MaxUnsentBytes.
// It has the signature of relay.SessionConfig.Sent.
func (r *Reporter) ObserveUnsent(_, unsent int) {
	for {
		peak := r.maxUnsent.Load()
		if int64(unsent) <= peak || r.maxUnsent.CompareAndSwap(peak, int64(unsent)) {
			return
		}
	}
}

// nodeStatus is this node's report about itself.
func (r *Reporter) nodeStatus() admin.NodeHere {
	status := admin.NodeHere{
		Zone: r.cfg.Zone, CertificateUntil: r.cfg.CertificateExpiry().UnixMilli(), AdvertiseClients: r.cfg.AdvertiseClients,
		Out: r.cfg.DrainProgress(), Closed: r.cfg.Closed() != nil, Doubts: []admin.DoubtInfo{},
		PublicAddress: r.cfg.PublicAddress, Direct: r.cfg.Direct,
	}
	for _, s := range r.cfg.Replicas.Host().Status() {
		if s.Doubt != "" {
			status.Doubts = append(status.Doubts, admin.DoubtInfo{Group: s.ID, Why: s.Doubt, Last: s.LastIndex, Tip: s.Tip})
		}
	}
	return status
}
