package health

import (
	"fmt"

	"github.com/starling-im/starling/api/admin"
)

func missingWebCertificates(c *snapshot) (findings []admin.Finding) {
	for _, n := range c.reporting() {
		if names := n.report.Web.Uncovered; len(names) > 0 {
			findings = append(findings, admin.Finding{
				Code: "web_certificate_missing", Severity: admin.SeverityWarning, Subject: "node " + n.ID, Command: showNode(n.ID),
				Summary:  fmt.Sprintf("Node %s has no valid web certificate for %s.", n.ID, list(names)),
				Evidence: []string{"its certificates have expired or are for other names, or it has none"},
				Cause:    "With ACME, each name must lead to port 443 of running nodes; their logs have the authority's answer. Otherwise, web.cert must cover the shared name and the node's public_address.",
			})
		}
	}
	return findings
}

func missingPublicAddresses(c *snapshot) []admin.Finding {
	var nodes, evidence []string
	for _, n := range ordinary(c.reporting()) {
		if name := n.report.Web.OnlySharedName; name != "" {
			nodes, evidence = append(nodes, n.ID), append(evidence, fmt.Sprintf("%s: clients know it as %s", n.ID, name))
		}
	}
	if len(nodes) == 0 || len(ordinary(c.nodes)) < 2 {
		return nil
	}
	return []admin.Finding{{
		Code: "public_address_missing", Severity: admin.SeverityInfo, Subject: named("node", nodes), Evidence: evidence, Command: showNode(nodes[0]),
		Summary: fmt.Sprintf("Clients reach %s only by the cluster's shared name.", list(nodes)),
		Cause:   "A browser cannot choose among the addresses of one name. Unless a load balancer chooses for it, give each node its own name in public_address.",
	}}
}

func ambiguousPublicAddresses(c *snapshot) []admin.Finding {
	var nodes, evidence []string
	for _, n := range c.nodes {
		if address := c.ambiguous[n.ID]; address != "" {
			nodes, evidence = append(nodes, n.ID), append(evidence, fmt.Sprintf("%s in %s: %s", n.ID, n.Region, address))
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	return []admin.Finding{{
		Code: "public_address_ambiguous", Severity: admin.SeverityWarning, Subject: named("node", nodes), Evidence: evidence, Command: showNode(nodes[0]),
		Summary: fmt.Sprintf("Clients are not offered %s.", list(nodes)),
		Cause:   "Nodes in different regions have the same address, so a client cannot choose among them. Give each its own public_address.",
	}}
}
