package health

import (
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/space/budget"
	"github.com/starling-im/starling/internal/failures"
	"github.com/starling-im/starling/internal/ops/placement"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
)

// longRecovery is when a recovering replica is reported. Every new replica recovers for a moment.
const longRecovery = 10 * time.Second

// read reads the node's counters. It writes nothing to the disk or the network.
func (s *Service) read() reading {
	host := s.cfg.Replicas.Host()
	disk := host.Disk()
	r := reading{at: time.Now(), free: disk.Free - min(disk.Free, s.diskReserve(disk.Size)), size: disk.Size, writes: disk.Writes}
	for _, replica := range host.Status() {
		if replica.Leader == "" {
			r.leaderless = append(r.leaderless, replica.ID)
		}
		if replica.Doubt != "" {
			r.recovering = append(r.recovering, replica.ID)
		}
	}
	packets := map[string]mesh.LinkStats{}
	for _, l := range s.cfg.Mesh().Stats().Links {
		packets[l.Peer] = l
	}
	for _, m := range s.cfg.Cluster.View().Members {
		r.members = append(r.members, m.ID)
		if p, ok := packets[m.ID]; ok && m.Linked {
			r.links = append(r.links, linkReading{
				peer: m.ID, path: m.Path, sent: p.Sent, lost: p.Lost, rtt: m.RTT, outages: p.Outages, poor: p.Poor,
			})
		}
	}
	if s.cfg.ProcessUsage != nil {
		r.cpu, r.memory = s.cfg.ProcessUsage()
	}
	return r
}

func (s *Service) diskReserve(size uint64) uint64 {
	return budget.Disk{Size: size}.WithReserve(s.cfg.DiskReservePercent).Reserve
}

// report describes this node. It does not touch the disk, which may be the problem.
func (s *Service) report() peerop.HealthReport {
	now := s.cfg.Cluster.Clock.Status()
	r := peerop.HealthReport{
		Clock: now.System, Disk: s.history.disk(), Links: s.links(), Certificates: s.cfg.Certificates(), Signs: s.cfg.Signs(), Web: s.cfg.Web(),
		ContentKeys: map[string][]string{}, Settings: s.cfg.Settings, Proxied: s.cfg.Proxied, NoCallAddress: s.cfg.NoCallAddress,
		LowMemory: s.cfg.LowMemory != nil && s.cfg.LowMemory(), Anomalies: s.anomalies(),
		Failures: slices.DeleteFunc(s.cfg.Failures.Failing(), s.obsolete), Files: s.cfg.Files(), Unindexed: s.cfg.Unindexed(),
		Erasures: s.cfg.Erasures(),
	}
	r.Disk.Level, r.Disk.Reserve = s.cfg.Cluster.OwnDiskLevel(), s.diskReserve(r.Disk.Size)
	_, traffic := s.cfg.Mesh().Uplink()
	for _, t := range traffic {
		r.Uplink = append(r.Uplink, admin.SiteTraffic(t))
	}
	r.NearerLenders = placement.NearerLenders(s.cfg.Cluster)
	r.Avoids, _ = s.cfg.Avoided()
	for _, status := range s.cfg.Replicas.Host().Status() {
		r.Disk.Stalled = r.Disk.Stalled || status.State == "stalled"
		if !status.Removed {
			r.Replicas = append(r.Replicas, s.describeReplica(status))
		}
	}
	r.Duplicates, r.Refusals = s.duplicates(), s.observeRefusals()
	if now.Doubtful() || s.cfg.Cluster.Clock.Disputed() {
		r.UnconfirmedTime = now.Time
	}
	ring := s.cfg.Keys.Ring()
	for _, app := range ring.Apps() {
		r.ContentKeys[app] = ring.KeyIDs(app, now.Time)
	}
	if queue := s.cfg.Pending().Stats(); !queue.Oldest.IsZero() {
		r.PendingSends, r.PendingFor = queue.Sends, time.Since(queue.Oldest)
	}
	return r
}

func (s *Service) links() (links []peerop.LinkHealth) {
	for _, m := range s.cfg.Cluster.View().Members {
		if m.ID != s.cfg.Cluster.Node && m.Linked && m.State.Here() {
			links = append(links, s.history.link(m.ID, m.Path))
		}
	}
	return links
}

// anomalies returns those of the node, and the notable ones of its region's load.
func (s *Service) anomalies() []peerop.Anomaly {
	return append(s.history.currentAnomalies(), slices.DeleteFunc(s.cfg.LoadAnomalies(), func(a peerop.Anomaly) bool { return !notable(a) })...)
}

func (s *Service) describeReplica(status consensus.Status) peerop.ReplicaHealth {
	leaderless, recovering := s.history.replica(status.ID)
	r := peerop.ReplicaHealth{Group: status.ID, Leads: status.State == "leader", Recovering: status.Doubt != "" && recovering >= longRecovery}
	if status.Leader == "" {
		r.LeaderlessFor = leaderless
	}
	if r.Leads {
		plan := s.cfg.Plan(status.ID)
		r.Voters, r.UnderReplicated, r.NotGaining = status.Voters, plan.UnderReplicated, notGaining(status)
		// An empty plan is that of a new leader, which has not planned yet.
		r.Moving = !plan.Paused && (plan.Leader == "" || plan.Next != "" || !sameSet(plan.Voters, plan.WantVoters))
	}
	return r
}

// obsolete reports whether a failure belongs to a deleted app or hook.
func (s *Service) obsolete(f peerop.Failure) bool {
	app, ok := s.cfg.Cluster.State().App(f.App)
	return !ok || f.Kind == failures.Webhook && !slices.ContainsFunc(app.Hooks, func(h directory.Hook) bool { return h.Name == f.Name })
}

func sameSet(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}
