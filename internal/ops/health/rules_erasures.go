package health

import (
	"fmt"
	"time"

	"github.com/starling-im/starling/api/admin"
)

// usualErasureTime is how long an erasure may take in a healthy cluster.
const usualErasureTime = 2 * time.Minute

// unfinishedErasures makes one finding for each app with erasures that the cluster has yet to finish.
func unfinishedErasures(c *snapshot) (findings []admin.Finding) {
	for _, n := range c.nodes {
		if n.report == nil {
			continue
		}
		for _, e := range n.report.Erasures {
			if e.Age < usualErasureTime && len(e.CutOff) == 0 {
				continue
			}
			evidence := []string{fmt.Sprintf("the oldest began %v ago", e.Age.Round(time.Second))}
			if len(e.CutOff) > 0 {
				evidence = append(evidence, fmt.Sprintf("%s cannot reach %s", n.ID, named("group", e.CutOff)))
			}
			findings = append(findings, admin.Finding{
				Code: "erasure_unfinished", Severity: admin.SeverityWarning, Subject: "app " + e.App, Evidence: evidence,
				Summary: fmt.Sprintf("App %s still has data of %s.", e.App, count(e.Users, "erased user")),
				Command: "edge-node groups list",
				Cause: "A region, a site or a node is cut off, or a room is moving. The cluster finishes the erasure " +
					"when they are back. Do not repeat it: that would also erase a new user with the same ID.",
			})
		}
	}
	return findings
}
