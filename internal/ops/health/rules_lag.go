package health

import (
	"fmt"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/metric"
)

// longLag is how long a replica may be behind without getting closer.
const longLag = 5 * time.Minute

var metricNotGaining = metric.New("replicas_not_gaining", "Groups led by this node whose replica on a peer is behind, and has not got closer for 5 minutes.", "peer")

func notGaining(status consensus.Status) map[string]time.Duration {
	nodes := map[string]time.Duration{}
	for _, r := range status.Replicas {
		if r.NotGainingFor >= longLag {
			nodes[r.Node] = r.NotGainingFor
		}
	}
	return nodes
}

func (s *Service) collectLags(out metric.Sink) {
	groups := map[string]int{}
	for _, status := range s.cfg.Replicas.Host().Status() {
		for node := range notGaining(status) {
			groups[node]++
		}
	}
	for _, l := range s.links() {
		out.Gauge(metricNotGaining, float64(groups[l.Peer]), l.Peer)
	}
}

// laggingReplicas finds the nodes whose replicas respond but do not catch up.
func laggingReplicas(c *snapshot) (findings []admin.Finding) {
	states := c.groupStates()
	for _, n := range c.nodes {
		var groups []uint32
		var evidence []string
		for _, g := range states {
			if g.leader != nil && g.leader.NotGaining[n.ID] > 0 {
				groups = append(groups, g.id)
				evidence = append(evidence, fmt.Sprintf("its replica of group %d has not got closer to the leader for %s", g.id, span(g.leader.NotGaining[n.ID])))
			}
		}
		if len(groups) > 0 {
			findings = append(findings, admin.Finding{
				Code: "replica_not_gaining", Severity: admin.SeverityWarning, Subject: "node " + n.ID, Evidence: evidence, Command: showGroup(groups[0]),
				Summary: fmt.Sprintf("Node %s does not catch up with %s.", n.ID, named("group", groups)),
				Cause:   "Its link or its disk is too slow for the new messages, or a disk is too full for a copy or for the log that the copy needs.",
			})
		}
	}
	return findings
}

// largeIndexBacklog is more than the unindexed events of ordinary traffic.
const largeIndexBacklog = 500_000

// buildingIndexes shows the progress of the nodes that index existing history.
func buildingIndexes(c *snapshot) []admin.Finding {
	var nodes, evidence []string
	for _, n := range c.reporting() {
		if n.report.Unindexed >= largeIndexBacklog {
			nodes, evidence = append(nodes, n.ID), append(evidence, fmt.Sprintf("%s has %d events left to index", n.ID, n.report.Unindexed))
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	return []admin.Finding{{
		Code: "index_building", Severity: admin.SeverityInfo, Subject: named("node", nodes), Evidence: evidence, Command: showNode(nodes[0]),
		Summary: "Searches, erasures and exports are slower until " + list(nodes) + choose(len(nodes) == 1, " has", " have") + " indexed the history.",
		Cause:   "That follows an upgrade, a new replica, an import or a new content key. It pauses while disk space is low.",
	}}
}
