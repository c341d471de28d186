package health

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/starling-im/starling/api/admin"
)

const (
	runbooks = "https://github.com/starling-im/starling/blob/main/deploy/observability/runbooks/"
	guide    = "https://github.com/starling-im/starling/blob/main/docs/guide/doctor.md#"

	// maxEvidence limits the lines of evidence of a finding.
	maxEvidence = 8
)

// A kind is a kind of finding.
type kind struct {
	code    string
	runbook string
	// stopsGroups is set if it can be why a group has no leader.
	stopsGroups bool
}

// catalog lists all kinds of findings, causes before their consequences.
var catalog = []kind{
	{"node_down", runbooks + "StarlingNodeGone.md", true},
	{"disk_stalled", runbooks + "StarlingDiskSlow.md", true},
	{"link_down", runbooks + "StarlingUnlinked.md", true},
	{"replica_recovering", guide + "recovering-replicas", true},
	{"link_lossy", runbooks + "StarlingLossy.md", false},
	{"link_flapping", guide + "bad-paths", false},
	{"no_quorum", runbooks + "StarlingLeaderless.md", false},
	{"no_leader", runbooks + "StarlingLeaderless.md", false},
	{"site_unrecovered", runbooks + "StarlingSiteOffline.md", false},
	{"messages_lost", guide + "lost-messages", false},
	{"node_duplicate", guide + "cloned-nodes", false},
	{"key_stolen", guide + "stolen-keys", false},
	{"issuer_without_audience", guide + "issuers-without-an-audience", false},
	{"login_without_rule", guide + "logins-without-a-rule", false},
	{"tool_unsigned", guide + "unsigned-tools", false},
	{"site_offline", runbooks + "StarlingSiteOffline.md", false},
	{"disk_full", runbooks + "StarlingDiskFull.md", false},
	{"disk_filling", runbooks + "StarlingDiskFilling.md", false},
	{"clock_skew", runbooks + "StarlingClockOff.md", false},
	{"clock_unconfirmed", runbooks + "StarlingClockOff.md", false},
	{"certificate_expiring", runbooks + "StarlingCertificateEnds.md", false},
	{"web_certificate_missing", guide + "browsers-cannot-use-a-node", false},
	{"public_address_ambiguous", guide + "browsers-cannot-use-a-node", false},
	{"public_address_missing", guide + "browsers-cannot-use-a-node", false},
	{"call_address_missing", guide + "calls-do-not-connect", false},
	{"rehearsal", guide + "rehearsals", false},
	{"restore_unfinished", guide + "unfinished-restores", false},
	{"erasure_unfinished", guide + "unfinished-erasures", false},
	{"residency_broken", guide + "rooms-that-break-a-residency-rule", false},
	{"homes_exceeded", guide + "rooms-that-break-a-residency-rule", false},
	{"residency_unchecked", guide + "rooms-that-break-a-residency-rule", false},
	{"content_key_missing", guide + "missing-content-keys", false},
	{"memory_low", runbooks + "StarlingMemoryShort.md", false},
	{"limit_reached", guide + "limits-that-refuse-clients", false},
	{"disk_slow", runbooks + "StarlingDiskSlow.md", false},
	{"disk_drifting", runbooks + "StarlingDiskDrifting.md", false},
	{"link_detoured", guide + "bad-paths", false},
	{"udp_blocked", guide + "blocked-udp", false},
	{"link_drifting", runbooks + "StarlingLinksDrifting.md", false},
	{"replica_not_gaining", runbooks + "StarlingReplicaNotGaining.md", false},
	{"lenders_gone", guide + "lenders", false},
	{"under_replicated", runbooks + "StarlingLacksReplicas.md", false},
	{"files_lost", runbooks + "StarlingFilesLost.md", false},
	{"bucket_unreachable", runbooks + "StarlingBucketUnreachable.md", false},
	{"bucket_probe_failed", runbooks + "StarlingBucketUnreachable.md", false},
	{"files_unreachable", runbooks + "StarlingFilesLackCopies.md", false},
	{"files_under_replicated", runbooks + "StarlingFilesLackCopies.md", false},
	{"files_missing", runbooks + "StarlingFilesLost.md", false},
	{"zone_risk", guide + "zone-risk", false},
	{"settings_differ", guide + "different-settings-or-versions", false},
	{"sends_pending", runbooks + "StarlingPendingOld.md", false},
	{"webhook_failing", runbooks + "StarlingHooksFail.md", false},
	{"presend_bypassed", guide + "checks-before-a-send", false},
	{"presend_timeout_short", guide + "checks-before-a-send", false},
	{"function_failing", guide + "failing-bots-and-functions", false},
	{"bot_failing", guide + "failing-bots-and-functions", false},
	{"email_failing", guide + "failing-email-relays", false},
	{"push_failing", guide + "failing-push-providers", false},
	{"leadership_shifted", guide + "move-leadership-off-a-degrading-node", false},
	{"placement_unsettled", guide + "dependence-on-one-region", false},
	{"spread_off", guide + "dependence-on-one-region", false},
	{"root_key_needed", guide + "regions-with-one-signer", false},
	{"lenders_far", guide + "lenders", false},
	{"locality_off", guide + "rooms-far-from-their-users", false},
	{"default_limits_off", guide + "limits-that-refuse-clients", false},
	{"index_building", guide + "building-the-index", false},
	{"mixed_versions", guide + "different-settings-or-versions", false},
	{"load_anomaly", runbooks + "StarlingAnomaly.md", false},
	{"node_anomaly", runbooks + "StarlingAnomaly.md", false},
}

// rules are all rules. Each returns findings without their runbook.
var rules = []func(*snapshot) []admin.Finding{
	downNodes, leaderlessGroups, recoveringReplicas, laggingReplicas, buildingIndexes, weakGroups, zoneRisks, pendingSends,
	diskSpace, diskSpeed, lowMemory, skewedClocks, expiringCertificates, shiftedLeadership,
	unconfirmedClocks, missingWebCertificates, missingPublicAddresses, ambiguousPublicAddresses,
	bypassedChecks, shortHookTimeouts,
	missingLinks, lossyLinks, flappingLinks, detouredLinks, blockedUDP, driftingLinks,
	rehearsals, lostMessages, unfinishedErasures, duplicateNodes, reachedLimits, defaultLimitsOff,
	missingKeys, stolenKeys, unfinishedRestores, unreachableRelays, failingWork, differentSettings, mixedVersions, anomalies,
	filesAtRisk, unreachableBucket, failedBucketProbes, distantRooms, brokenResidency, uncheckedResidency,
	unspreadRegions, unsettledPlacement, regionsNeedingRootKey, exceededHomes, goneLenders, farLenders,
	issuersWithoutAudience, loginsWithoutRule, unsignedTools,
}

// explainedBy lists, by code, the findings that make it a mere consequence.
var explainedBy = map[string][]string{
	"under_replicated": {"node_down"},
	"zone_risk":        {"node_down"},
	"sends_pending":    {"no_quorum", "no_leader", "link_down"},
	"link_drifting":    {"link_lossy", "link_detoured"},
	"load_anomaly":     {"node_down", "no_quorum", "no_leader"},
	"node_anomaly":     {"node_down", "no_quorum", "no_leader"},
}

var severityRank = map[string]int{admin.SeverityCritical: 0, admin.SeverityWarning: 1, admin.SeverityInfo: 2}

// diagnose applies all rules and ranks the findings.
func diagnose(c *snapshot) []admin.Finding {
	c, ofSites := separateSites(c)
	findings, found := append([]admin.Finding{}, ofSites...), map[string]bool{}
	for _, rule := range rules {
		for _, f := range rule(c) {
			findings, found[f.Code] = append(findings, f), true
		}
	}
	findings = slices.DeleteFunc(findings, func(f admin.Finding) bool {
		return slices.ContainsFunc(explainedBy[f.Code], func(cause string) bool { return found[cause] })
	})
	for i := range findings {
		f := &findings[i]
		k := catalog[position(f.Code)]
		f.Runbook = k.runbook
		// The cause of an outage must not rank below the outage. Loss explains only failed elections.
		if k.stopsGroups && found["no_quorum"] || f.Code == "link_lossy" && found["no_leader"] {
			f.Severity = admin.SeverityCritical
		}
		if more := len(f.Evidence) - maxEvidence; more > 0 {
			f.Evidence = append(f.Evidence[:maxEvidence-1], fmt.Sprintf("and %d more", more+1))
		}
	}
	slices.SortStableFunc(findings, func(a, b admin.Finding) int {
		return cmp.Or(cmp.Compare(severityRank[a.Severity], severityRank[b.Severity]), cmp.Compare(position(a.Code), position(b.Code)))
	})
	return findings
}

func position(code string) int {
	return slices.IndexFunc(catalog, func(k kind) bool { return k.code == code })
}

// severe returns the critical severity if a condition holds, and otherwise a warning.
func severe(critical bool) string {
	if critical {
		return admin.SeverityCritical
	}
	return admin.SeverityWarning
}
