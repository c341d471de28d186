package health

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/peerop"
)

func (s *Service) duplicates() (all []peerop.Duplicate) {
	for _, d := range s.cfg.Mesh().Duplicates() {
		all = append(all, peerop.Duplicate{Node: d.Node, Kept: d.Kept, Refused: d.Refused, Ago: time.Since(d.At)})
	}
	return all
}

// duplicateNodes makes one finding for each node whose identity a second process has used.
func duplicateNodes(c *snapshot) (findings []admin.Finding) {
	evidence := map[string][]string{}
	for _, n := range c.reporting() {
		for _, d := range n.report.Duplicates {
			if c.node(d.Node) != nil { // not revoked since
				evidence[d.Node] = append(evidence[d.Node], fmt.Sprintf("%s refused the process at %.64q %s ago, and kept the one at %.64q", n.ID, d.Refused, span(d.Ago), d.Kept))
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(evidence)) {
		findings = append(findings, admin.Finding{
			Code: "node_duplicate", Severity: admin.SeverityWarning, Subject: "node " + id, Evidence: evidence[id], Command: showNode(id),
			Summary: fmt.Sprintf("Two processes ran as node %s, and one was refused.", id),
			Cause:   "Its machine or data folder was cloned. Both may still run. Stop the clone, and move its data folder aside. If the original was refused, restart it. If you made no copy, revoke the node. This finding ends an hour after the last refusal.",
		})
	}
	return findings
}
