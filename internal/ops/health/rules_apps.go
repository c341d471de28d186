package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/failures"
	"github.com/starling-im/starling/internal/shellcmd"
)

// missingKeys finds nodes that lack a content key that their app requires, or that other nodes use.
func missingKeys(c *snapshot) (findings []admin.Finding) {
	for _, a := range c.apps {
		reporting := slices.DeleteFunc(c.reporting(), func(n *node) bool { return !c.serves(n, a.name) })
		holders := map[string][]string{} // by key ID
		for _, n := range reporting {
			for _, id := range n.report.ContentKeys[a.name] {
				holders[id] = append(holders[id], n.ID)
			}
		}
		var nodes, evidence []string
		for _, n := range reporting {
			own, before := n.report.ContentKeys[a.name], len(evidence)
			for _, id := range slices.Sorted(maps.Keys(holders)) {
				if !slices.Contains(own, id) {
					evidence = append(evidence, fmt.Sprintf("%s lacks the key %s, which is active on %s", n.ID, id, list(holders[id])))
				}
			}
			if a.sealed && len(holders) == 0 {
				evidence = append(evidence, fmt.Sprintf("the app requires encryption at rest, and %s has no active key for it", n.ID))
			}
			if len(evidence) > before {
				nodes = append(nodes, n.ID)
			}
		}
		if len(nodes) > 0 {
			findings = append(findings, admin.Finding{
				Code: "content_key_missing", Severity: admin.SeverityCritical, Subject: "app " + a.name, Evidence: evidence,
				Command: shellcmd.Format("edge-node apps show %s", a.name),
				Summary: fmt.Sprintf("A content key of app %s is missing on %s, where clients get key_missing.", a.name, list(nodes)),
				Cause:   "The file of content_keys, or the output of content_keys_from, is incomplete there. Copy the key's line from another node or from your backup.",
			})
		}
	}
	return findings
}

// unfinishedRestores finds apps whose background work waits for a restore.
func unfinishedRestores(c *snapshot) (findings []admin.Finding) {
	for _, a := range c.apps {
		if a.restoring != "" {
			findings = append(findings, admin.Finding{
				Code: "restore_unfinished", Severity: admin.SeverityWarning, Subject: "app " + a.name,
				Command:  shellcmd.Format("edge-node apps show %s", a.name),
				Summary:  fmt.Sprintf("The bots, functions and scheduled messages of app %s wait for a restore.", a.name),
				Evidence: []string{fmt.Sprintf("the restore of backup %s has not ended", a.restoring)},
				Cause:    "The restore is running, or was interrupted. Run it again, or give it up with edge-node backup abandon-restore.",
			})
		}
	}
	return findings
}

// rehearsals warns, so that a rehearsed cluster does not take over from production unnoticed.
func rehearsals(c *snapshot) []admin.Finding {
	if !c.rehearsal {
		return nil
	}
	return []admin.Finding{{
		Code: "rehearsal", Severity: admin.SeverityWarning, Subject: "cluster", Command: "edge-node status",
		Summary:  "The cluster rehearses a restore, and has no outgoing effects.",
		Evidence: []string{"pushes, hooks, bots, functions and scheduled messages are off"},
		Cause: "A backup was restored with --rehearse. " +
			"If this cluster replaces the original, run edge-node backup end-rehearsal.",
	}}
}

// limitsLeftOff returns the flags of apps quota whose defaults an upgrade has turned off, if they would matter.
func limitsLeftOff(a directory.App) (flags []string) {
	q := a.Quota
	if q.GuestConnectionsPercent != 100 || q.UserStoragePercent != 100 { // an operator has chosen
		return nil
	}
	if a.Guests {
		flags = append(flags, "--guest-connections-percent")
	}
	if q.Stored > 0 || q.Files > 0 {
		flags = append(flags, "--user-storage-percent")
	}
	if a.Calls && q.UserCallBytes == 1<<53-1 {
		flags = append(flags, "--user-call-bytes")
	}
	return flags
}

// defaultLimitsOff suggests the limits that new apps have.
func defaultLimitsOff(c *snapshot) (findings []admin.Finding) {
	for _, a := range c.apps {
		if len(a.unlimited) > 0 {
			var defaults shellcmd.Flags
			for _, flag := range a.unlimited {
				defaults = append(defaults, flag, "0")
			}
			findings = append(findings, admin.Finding{
				Code: "default_limits_off", Severity: admin.SeverityInfo, Subject: "app " + a.name,
				Command:  shellcmd.Format("edge-node apps quota %s %s", a.name, defaults),
				Summary:  fmt.Sprintf("One user or the guests can use up the resources of app %s.", a.name),
				Evidence: []string{"these limits are off: " + strings.Join(a.unlimited, ", ")},
				Cause:    "An upgrade changes no limit of an existing app. The command applies the defaults of new apps.",
			})
		}
	}
	return findings
}

// unreachableRelays finds nodes behind a proxy that must relay calls.
func unreachableRelays(c *snapshot) (findings []admin.Finding) {
	for _, n := range c.reporting() {
		if i := slices.IndexFunc(c.apps, func(a app) bool { return n.report.NoCallAddress && a.relaysCalls && c.serves(n, a.name) }); i >= 0 {
			findings = append(findings, admin.Finding{
				Code: "call_address_missing", Severity: admin.SeverityWarning, Subject: "node " + n.ID,
				Command:  shellcmd.Format("edge-node apps show %s", c.apps[i].name),
				Summary:  fmt.Sprintf("Calls through %s may not connect.", n.ID),
				Evidence: []string{fmt.Sprintf("app %s has calls, and the node is behind a proxy or load balancer", c.apps[i].name)},
				Cause:    "Both users must reach the same node. Set its call_address, or give the app an external TURN server.",
			})
		}
	}
	return findings
}

// An app is advised to enable locality if that would save minSavedMs for each of minMeasuredSends.
const minSavedMs, minMeasuredSends = 10, 1000

// distantRooms finds apps whose sends locality would make faster.
func distantRooms(c *snapshot) (findings []admin.Finding) {
	for _, p := range c.previews {
		if p.Sends >= minMeasuredSends && p.SavedMs >= minSavedMs {
			findings = append(findings, admin.Finding{
				Code: "locality_off", Severity: admin.SeverityInfo, Subject: "app " + p.App,
				Command: shellcmd.Format("edge-node apps locality %s", p.App),
				Summary: fmt.Sprintf("Locality would make the sends of app %s faster by %.0f ms on average.", p.App, p.SavedMs),
				Evidence: []string{fmt.Sprintf("of %d recent sends, %d%% went to a room in their region, and %d%% would",
					p.Sends, 100*p.Local/p.Sends, 100*p.LocalAfter/p.Sends)},
				Cause: "The app's rooms are placed by a hash of their IDs. The command shows where they would move; add --enable to start.",
			})
		}
	}
	return findings
}

// failureCauses holds the cause for each kind of peerop.Failure.
var failureCauses = map[string]string{
	failures.Webhook:  "The app's backend is down or refuses the requests, or nodes may not call it. Webhook events wait and are retried.",
	failures.Bot:      "The model server is down or refuses the requests. edge-node bots test shows its answer.",
	failures.Function: "The function throws, or exceeds a limit. Fix it, or roll it back.",
	failures.Push:     "The provider is down, or refuses the app's key or its devices. edge-node push test USER shows its answer.",
	failures.Email:    "The SMTP relay is down, or refuses the app. edge-node email test ADDRESS shows its answer.",
}

// showFailure returns the command that shows why something of a kind in failureCauses fails.
func showFailure(kind, app, name string) string {
	switch kind {
	case failures.Webhook:
		return shellcmd.Format("edge-node webhooks list %s", app) // the list shows each hook's last error
	case failures.Bot:
		return shellcmd.Format("edge-node bots show %s %s", app, name)
	case failures.Email:
		return shellcmd.Format("edge-node email show --app %s", app)
	case failures.Function:
		return shellcmd.Format("edge-node functions logs %s %s", app, name)
	}
	return shellcmd.Format("edge-node push show --app %s", app)
}

// failingWork makes one finding for each failing webhook, bot, function and push provider.
func failingWork(c *snapshot) (findings []admin.Finding) {
	if c.rehearsal { // every call fails on purpose
		return nil
	}
	index := map[[3]string]int{}
	add := func(kind, app, name, evidence string) {
		cause, known := failureCauses[kind]
		if !known { // of a newer release
			return
		}
		key := [3]string{kind, app, name}
		if _, ok := index[key]; !ok {
			index[key] = len(findings)
			noun := kind
			if kind == failures.Push {
				noun = "push provider"
			}
			findings = append(findings, admin.Finding{
				Code: kind + "_failing", Severity: admin.SeverityWarning, Subject: "app " + app, Cause: cause,
				Command: showFailure(kind, app, name),
				Summary: fmt.Sprintf("The %s %s of app %s is failing.", noun, name, app),
			})
		}
		f := &findings[index[key]]
		f.Evidence = append(f.Evidence, evidence)
	}
	for _, a := range c.apps {
		for _, name := range a.disabledHooks {
			add(failures.Webhook, a.name, name, "it answered with status 410 and is disabled until it is stored again")
		}
	}
	for _, n := range c.reporting() {
		for _, f := range n.report.Failures {
			add(f.Kind, f.App, f.Name, fmt.Sprintf("%s: %d failures in a row; the last: %s", n.ID, f.Count, f.Reason))
			if i, ok := index[[3]string{f.Kind, f.App, f.Name}]; ok {
				c.explainFailedCheck(&findings[i], n, f)
			}
		}
	}
	return findings
}
