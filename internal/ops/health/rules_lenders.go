package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/shellcmd"
)

// goneLenders reports the regions that lack voters because chosen lenders have closed or lost their nodes.
func goneLenders(c *snapshot) (findings []admin.Finding) {
	for _, region := range slices.Sorted(maps.Keys(c.regions.ShortOfLenders)) {
		findings = append(findings, admin.Finding{
			Code: "lenders_gone", Severity: admin.SeverityWarning, Subject: "region " + region,
			Command:  shellcmd.Format("edge-node regions lenders %s --auto --dry-run", region),
			Summary:  fmt.Sprintf("Region %s has too few lenders for three voters.", region),
			Evidence: []string{"chosen, but closed or without nodes: " + list(c.regions.ShortOfLenders[region])},
			Cause:    "No other region stands in for a chosen lender. Choose others, or let the cluster choose.",
		})
	}
	return findings
}

// farLenders reports the regions that could borrow from much nearer ones.
func farLenders(c *snapshot) (findings []admin.Finding) {
	advised := map[string]bool{}
	for _, n := range c.reporting() {
		advice := n.report.NearerLenders
		if len(advice.Nearer) == 0 || advised[n.Region] {
			continue
		}
		advised[n.Region] = true
		now, nearer := slices.Sorted(maps.Keys(advice.Now)), slices.Sorted(maps.Keys(advice.Nearer))
		var evidence []string
		for _, region := range now {
			evidence = append(evidence,
				fmt.Sprintf("%s lends, and is %d ms away", region, advice.Now[region].Milliseconds()))
		}
		for _, region := range nearer {
			evidence = append(evidence, fmt.Sprintf("%s is %d ms away", region, advice.Nearer[region].Milliseconds()))
		}
		lenders := strings.Join(slices.Concat(nearer, now), ",") // a replaced lender remains as a spare
		findings = append(findings, admin.Finding{
			Code: "lenders_far", Severity: admin.SeverityInfo, Subject: "region " + n.Region, Evidence: evidence,
			Command: shellcmd.Format("edge-node regions lenders %s %s", n.Region, lenders),
			Summary: fmt.Sprintf("Region %s could borrow a voter from %s, which is much nearer.", n.Region,
				list(nearer)),
			Cause: "Sends wait for the nearest lender, and for the other while that is down. " +
				"Neither an upgrade nor a restart moves replicas, and chosen lenders stay until you choose again.",
		})
	}
	return findings
}
