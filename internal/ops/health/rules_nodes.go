package health

import (
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/peerop"
)

const (
	// skewedClock is the threshold of the alert. From criticalSkew on, valid tokens are refused.
	skewedClock, criticalSkew = time.Second, 30 * time.Second

	// certificateNotice is the threshold of the alert. Replacing an authority takes longer.
	certificateNotice, authorityNotice = 7 * 24 * time.Hour, 30 * 24 * time.Hour
	criticalExpiry                     = 24 * time.Hour

	// anomalyFactor is how far a value must be outside its usual range to be reported.
	anomalyFactor = 1.5
)

// loadFloors are the loads below which a region is too quiet for anomalies to mean anything.
var loadFloors = map[string]float64{"sessions": 100, "messages": 10, "deliveries": 100}

// clusterOffset returns the median clock of the nodes, relative to the collector's. Of two
// middle values it takes the one nearer to the collector's.
func (c *snapshot) clusterOffset() (offset, uncertainty time.Duration) {
	nodes := c.reporting()
	if !c.atSite {
		nodes = ordinary(nodes)
	}
	if len(nodes) == 0 {
		return 0, 0
	}
	slices.SortStableFunc(nodes, func(a, b *node) int { return c.now.Add(a.offset).Compare(c.now.Add(b.offset)) })
	middle := nodes[len(nodes)/2]
	if lower := nodes[(len(nodes)-1)/2]; lower.offset.Abs() < middle.offset.Abs() {
		middle = lower
	}
	return middle.offset, middle.uncertainty
}

func skewedClocks(c *snapshot) (findings []admin.Finding) {
	reference, uncertainty := c.clusterOffset()
	nodes := c.reporting()
	for _, n := range nodes {
		skew, margin := n.offset-reference, n.uncertainty+uncertainty
		if skew.Abs()-margin < skewedClock {
			continue
		}
		f := admin.Finding{
			Code: "clock_skew", Severity: severe(skew.Abs() >= criticalSkew), Subject: "node " + n.ID,
			Command: "edge-node netcheck",
			Summary: fmt.Sprintf("The clock of %s is %s %s.", n.ID, span(skew), choose(skew > 0, "ahead", "behind")),
			Evidence: []string{
				fmt.Sprintf("it showed %s when the cluster's median was %s", n.report.Clock.UTC().Format(time.RFC3339), n.report.Clock.Add(-skew).UTC().Format(time.RFC3339)),
				"uncertainty of the measurement: " + span(margin),
			},
			Cause: "Time synchronization (NTP) does not work on that machine. From 30 s on, the node may refuse valid tokens.",
		}
		if n.Site {
			f.Severity = choose(skew.Abs() < criticalSkew, admin.SeverityInfo, severe(skew.Abs() >= edge.SiteClockSkew))
			f.Cause = "Time synchronization (NTP) does not work at the site. Without its uplink, its messages may have wrong times, and beyond 5 minutes it may refuse valid tokens."
		}
		if len(nodes) == 2 {
			f.Cause += " With only two nodes to compare, the wrong clock may be that of " + c.self + "."
		}
		findings = append(findings, f)
	}
	return findings
}

// certificateKinds describes each kind of peerop.CertificateHealth.
var certificateKinds = map[string]struct{ name, cause string }{
	"node":      {"node certificate", "No signer has renewed it, and other nodes refuse an expired one. Start a signer of the node's region, or replace the files of tls.cert."},
	"authority": {"certificate authority", "Authorities are not renewed automatically, and the certificates that they signed end with them. Issue a new one."},
	"web":       {"web certificate", "The files of web.cert were not renewed, and browsers refuse an expired certificate. Replace them; no restart is needed."},
	"acme":      {"ACME certificate", "Its renewal fails. Check that the node's names lead to port 443 of running nodes."},
}

// expiringCertificates makes one finding for each kind of certificate.
func expiringCertificates(c *snapshot) (findings []admin.Finding) {
	offset, _ := c.clusterOffset() // one wrong clock must not make certificates look old
	now := c.now.Add(offset)
	for _, kind := range slices.Sorted(maps.Keys(certificateKinds)) {
		var nodes, evidence []string
		soonest := authorityNotice
		for _, n := range c.reporting() {
			for _, cert := range n.report.Certificates {
				if left := cert.NotAfter.Sub(now); cert.Kind == kind && left < c.notice(n, cert) {
					nodes, soonest = append(nodes, n.ID), min(soonest, left)
					evidence = append(evidence, fmt.Sprintf("%s: valid until %s", n.ID, cert.NotAfter.UTC().Format(time.RFC3339)))
				}
			}
		}
		if len(nodes) > 0 {
			findings = append(findings, admin.Finding{
				Code: "certificate_expiring", Severity: severe(soonest < criticalExpiry), Subject: named("node", nodes), Evidence: evidence,
				Summary: fmt.Sprintf("The %s of %s %s.", certificateKinds[kind].name, list(nodes), choose(soonest > 0, "expires in "+span(soonest), "has expired")),
				Cause:   certificateKinds[kind].cause, Command: showNode(nodes[0]),
			})
		}
	}
	return findings
}

// notice returns how long before its end a certificate is reported. A short lifetime is the
// operator's choice, so one that renews itself counts only once its renewal is overdue.
func (c *snapshot) notice(n *node, cert peerop.CertificateHealth) time.Duration {
	hasSigner := slices.ContainsFunc(c.nodes, func(s *node) bool {
		return s.older || s.report != nil && slices.Contains(s.report.Signs, n.Region)
	})
	switch {
	case cert.Kind == "authority":
		return authorityNotice
	case cert.Kind == "acme", cert.Kind == "node" && hasSigner:
		due := identity.RenewAt(&x509.Certificate{NotBefore: cert.NotBefore, NotAfter: cert.NotAfter})
		return min(certificateNotice, cert.NotAfter.Sub(due)*3/4)
	}
	return certificateNotice
}

func lowMemory(c *snapshot) (findings []admin.Finding) {
	for _, n := range c.reporting() {
		if n.report.LowMemory {
			findings = append(findings, admin.Finding{
				Code: "memory_low", Severity: admin.SeverityWarning, Subject: "node " + n.ID,
				Command:  "edge-node status",
				Summary:  fmt.Sprintf("Node %s is low on memory and refuses new clients.", n.ID),
				Evidence: []string{"its live heap is near the limit of its machine, of its cgroup or of GOMEMLIMIT"},
				Cause:    "It has more clients than its memory limit allows. Raise the limit, or add a node.",
			})
		}
	}
	return findings
}

// regionalSettings may differ between regions, but not within one. All settings of a site may.
var regionalSettings = []string{"hook_networks", "scaling_sessions_per_node", "scaling_min_nodes", "scaling_lead"}

func differentSettings(c *snapshot) (findings []admin.Finding) {
	type scope struct{ setting, region string }
	var scopes []scope
	values := map[scope]map[string][]string{} // the nodes with each value
	for _, n := range c.reporting() {
		for _, setting := range slices.Sorted(maps.Keys(n.report.Settings)) {
			s, value := scope{setting, choose(n.Site || slices.Contains(regionalSettings, setting), n.Region, "")}, n.report.Settings[setting]
			if values[s] == nil {
				scopes, values[s] = append(scopes, s), map[string][]string{}
			}
			values[s][value] = append(values[s][value], n.ID)
		}
	}
	for _, s := range scopes {
		if len(values[s]) > 1 {
			findings = append(findings, admin.Finding{
				Code: "settings_differ", Severity: admin.SeverityWarning, Subject: "setting " + s.setting, Evidence: byValue(values[s]),
				Command: "edge-node config show",
				Summary: fmt.Sprintf("The setting %s differs between %s.", s.setting, choose(s.region == "", "nodes", "the nodes of "+s.region)),
				Cause:   "It was changed on only some nodes, so the behavior depends on which node serves a request. Run the command on each node, with --data, to see the value's source.",
			})
		}
	}
	return findings
}

// byValue returns a line for each value, with the nodes that have it.
func byValue(nodes map[string][]string) (lines []string) {
	for _, value := range slices.Sorted(maps.Keys(nodes)) {
		lines = append(lines, fmt.Sprintf("%.200q on %s", value, list(nodes[value])))
	}
	return lines
}

func mixedVersions(c *snapshot) []admin.Finding {
	versions := map[string][]string{}
	var older []string
	for _, n := range c.nodes {
		if n.responds() && n.Version != "" {
			versions[n.Version] = append(versions[n.Version], n.ID)
		}
		if n.older {
			older = append(older, n.ID)
		}
	}
	if len(versions) < 2 && len(older) == 0 {
		return nil
	}
	evidence := byValue(versions)
	if len(older) > 0 {
		evidence = append(evidence, "too old to be examined: "+list(older))
	}
	return []admin.Finding{{
		Code: "mixed_versions", Severity: admin.SeverityInfo, Subject: "cluster", Evidence: evidence,
		Command: "edge-node level",
		Summary: "The nodes run different versions.",
		Cause:   "An upgrade is in progress or was not finished. New features wait for the oldest node.",
	}}
}

// notable reports whether an anomaly of a region's load deserves an operator's attention.
func notable(a peerop.Anomaly) bool {
	floor, known := loadFloors[a.Series]
	return known && max(a.Value, a.Low) >= floor && (a.Value >= anomalyFactor*a.High || a.Value <= a.Low/anomalyFactor)
}

func anomalies(c *snapshot) (findings []admin.Finding) {
	seen := map[[2]string]bool{} // all nodes of a region report its load
	for _, n := range c.reporting() {
		for _, a := range n.report.Anomalies {
			f := admin.Finding{
				Code: "node_anomaly", Severity: admin.SeverityInfo, Subject: "node " + n.ID, Command: showNode(n.ID),
				Evidence: []string{fmt.Sprintf("%s was %s; its usual range is %s to %s", a.Series, amount(a.Series, a.Value), amount(a.Series, max(0, a.Low)), amount(a.Series, a.High))},
				Cause:    "The node has more work than before, or another program competes with it.",
			}
			if a.Region != "" {
				f.Code, f.Subject, f.Command = "load_anomaly", "region "+a.Region, "edge-node apps usage"
				f.Cause = choose(a.Value > a.High, "An event, a new app or a client in a loop has raised the load.", "Clients may be unable to reach the region, or an app is down.")
			}
			f.Summary = fmt.Sprintf("The value of %s is unusually %s in %s.", a.Series, choose(a.Value > a.High, "high", "low"), f.Subject)
			explained := a.Series == signalSync && (n.report.Disk.Sync >= slowSync || c.diskDrifts(n, 1))
			if key := [2]string{f.Subject, a.Series}; !seen[key] && !explained {
				findings, seen[key] = append(findings, f), true
			}
		}
	}
	return findings
}

// amount formats a value of a series.
func amount(series string, value float64) string {
	switch series {
	case signalMemory:
		return size(uint64(value))
	case signalSync:
		return span(time.Duration(value * float64(time.Second)))
	case signalCPU:
		return fmt.Sprintf("%.2f cores", value)
	}
	return fmt.Sprintf("%.0f", value)
}

func shiftedLeadership(c *snapshot) []admin.Finding {
	self := c.node(c.self)
	if self == nil || self.report == nil || self.report.Avoids == "" {
		return nil
	}
	id := self.report.Avoids
	return []admin.Finding{{
		Code: "leadership_shifted", Severity: admin.SeverityInfo, Subject: "node " + id,
		Command:  "edge-node groups list",
		Summary:  fmt.Sprintf("Leadership is being kept off %s.", id),
		Evidence: []string{"shift_leaders is on"},
		Cause:    fmt.Sprintf("Its disk or links degraded. Leadership returns after it has been healthy for %s.", span(releaseAfter)),
	}}
}
