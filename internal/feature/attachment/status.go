package attachment

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
)

const (
	// auditWait is how long a caller waits for a new audit before it gets the previous one.
	auditWait = 4 * time.Second
	// maxExamples limits admin.FileStatusInfo.Examples.
	maxExamples = 50
)

// An auditReport is the result of a finished audit. It does not change.
type auditReport struct {
	peerop.FileAudit
	started  time.Time
	replaced chan struct{}                  // closed when there is a newer report
	absent   map[string][]peerop.ListedFile // see listAbsent
}

// keepAuditing runs audits until ctx ends.
func (s *Service) keepAuditing(ctx context.Context) {
	s.audits.repeat(ctx, s.leastIdlePause, func() bool {
		report := &auditReport{started: time.Now(), replaced: make(chan struct{})}
		result, absent := s.audit(ctx)
		report.FileAudit, report.absent = result, s.listAbsent(absent)
		close(s.report.Swap(report).replaced)
		return report.Status.UnderReplicated+report.Status.Unreachable+report.Status.ToMigrate == 0
	})
}

// auditNow handles peerop.AuditFiles.
func (s *Service) auditNow(ctx context.Context, _ relay.Peer, _ admin.NoArgs) (peerop.FileAudit, error) {
	ctx, cancel := context.WithTimeout(ctx, auditWait)
	defer cancel()
	asked, old := time.Now(), s.report.Load()
	report := old
	s.auditRequested.Store(true)
	for s.audits.wake(); (report == old || report.started.Before(asked)) && ctx.Err() == nil; report = s.report.Load() {
		select {
		case <-report.replaced:
		case <-ctx.Done():
		}
	}
	result := report.FileAudit
	result.Status.AgeMs = time.Since(report.started).Milliseconds()
	if down, _ := s.bucketState.last(); down {
		result.Status.BucketUnreachable = []string{s.local.node}
	}
	return result, nil
}

// fileStatus handles admin.FileStatus.
func (s *Service) fileStatus(ctx context.Context, _ relay.Peer, _ admin.NoArgs) (total admin.FileStatusInfo, _ error) {
	ctx, cancel := context.WithTimeout(ctx, auditWait+query.GatherTimeout)
	defer cancel()
	members := s.members()
	audits := make([]peerop.FileAudit, len(members))
	var calls sync.WaitGroup
	for i, node := range members {
		if !s.cfg.Cluster.Reachable(node) {
			total.Offline = append(total.Offline, node)
			continue
		}
		// The groups of a node that fails are unchecked.
		calls.Go(func() { audits[i], _ = query.Call(ctx, s.cfg.Registry, node, peerop.AuditFiles, admin.NoArgs{}) })
	}
	calls.Wait()
	var checked []uint32
	for _, a := range audits {
		addStatus(&total, a.Status)
		checked = append(checked, a.Groups...)
	}
	total.SoleReplicaOf = map[string][]uint32{}
	for _, g := range s.cfg.Cluster.State().Groups() {
		if !slices.Contains(checked, g.ID) {
			total.Unchecked = append(total.Unchecked, g.ID)
		}
		if nodes := slices.DeleteFunc(replicasOf(g), s.cfg.Cluster.State().IsRevoked); len(nodes) == 1 {
			total.SoleReplicaOf[nodes[0]] = append(total.SoleReplicaOf[nodes[0]], g.ID)
		}
	}
	return total, nil
}

var stateOrder = map[string]int{stateLost: 0, stateUnreachable: 1, stateMissing: 2}

func addStatus(total *admin.FileStatusInfo, more admin.FileStatusInfo) {
	total.Files += more.Files
	total.UnderReplicated += more.UnderReplicated
	total.Unreachable += more.Unreachable
	total.Lost += more.Lost
	total.Missing += more.Missing
	total.InBucket += more.InBucket
	total.ToMigrate += more.ToMigrate
	total.KeptOnNodes += more.KeptOnNodes
	total.AgeMs = max(total.AgeMs, more.AgeMs)
	total.BucketUnreachable = append(total.BucketUnreachable, more.BucketUnreachable...)
	total.OnlyOn, total.LackedBy = addCounts(total.OnlyOn, more.OnlyOn), addCounts(total.LackedBy, more.LackedBy)
	if len(more.Examples) > 0 {
		all := append(total.Examples, more.Examples...)
		slices.SortFunc(all, func(a, b admin.FileProblem) int {
			return cmp.Or(stateOrder[a.State]-stateOrder[b.State], cmp.Compare(a.App, b.App), cmp.Compare(a.Room, b.Room), cmp.Compare(a.Seq, b.Seq))
		})
		total.Examples = all[:min(len(all), maxExamples)]
	}
}

// addCounts adds more to total, which may be nil, and returns it.
func addCounts(total, more map[string]int) map[string]int {
	for node, n := range more {
		if total == nil {
			total = map[string]int{}
		}
		total[node] += n
	}
	return total
}

// Health returns the result of this node's latest audit. It does not block.
func (s *Service) Health() peerop.FileHealth {
	status := s.report.Load().Status
	down, _ := s.bucketState.last()
	return peerop.FileHealth{
		UnderReplicated: status.UnderReplicated, Unreachable: status.Unreachable, Lost: status.Lost, Missing: status.Missing,
		BucketUnreachable: down, BucketFailures: s.bucketProbe.failures(), BelowLevel: !s.replicated(),
	}
}

var (
	filesAtRisk       = metric.New("files_at_risk", "Attachments in the groups that this node leads that are under_replicated, unreachable, lost or missing.", "state")
	filesToMigrate    = metric.New("files_to_migrate", "Attachments in the groups that this node leads that have yet to move to the bucket.")
	bucketUnreachable = metric.New("file_bucket_unreachable", "1 if this node cannot reach the bucket for attachments.")
	fileCopies        = metric.New("file_copies_total", "Requests to copy an attachment to this node or from it to the bucket, by result: ok or failed.", "result")
	damagedCopies     = metric.New("file_damaged_copies_total", "Checks that found an attachment on this node's disk damaged.")
	repairDuration    = metric.New("file_repair_seconds", "Duration of the latest repair pass over this node's attachments.")
)

func (s *Service) collectCopies(sink metric.Sink) {
	h := s.Health()
	for state, n := range map[string]int{"under_replicated": h.UnderReplicated, stateUnreachable: h.Unreachable, stateLost: h.Lost, stateMissing: h.Missing} {
		sink.Gauge(filesAtRisk, float64(n), state)
	}
	sink.Gauge(filesToMigrate, float64(s.report.Load().Status.ToMigrate))
	sink.Bool(bucketUnreachable, h.BucketUnreachable)
	sink.Counter(fileCopies, s.copies.Load(), "ok")
	sink.Counter(fileCopies, s.copyFailures.Load(), "failed")
	sink.Counter(damagedCopies, s.damagedCopies.Load())
	sink.Gauge(repairDuration, time.Duration(s.repairTime.Load()).Seconds())
}

var cleanupFailures = metric.New("file_cleanup_failures_total", "Failed attempts to read, update or delete stored objects during the cleanup of attachments.")

// Collect reports the metrics of attachments.
func (s *Service) Collect(sink metric.Sink) {
	var failures uint64
	for _, st := range s.stores {
		failures += st.files.CleanupFailures()
	}
	sink.Counter(cleanupFailures, failures)
	s.collectCopies(sink)
}
