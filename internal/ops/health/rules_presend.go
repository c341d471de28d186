package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/sendcheck"
	"github.com/starling-im/starling/internal/failures"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/shellcmd"
)

// shortHookMs is the timeout that releases up to 0.7.0 gave a pre-send hook by default, when it failed open.
const shortHookMs = 500

// sendCheck is a pre-send hook or a beforeSend function.
type sendCheck struct {
	sendcheck.Check
	withinMs int              // of a hook
	bypasses []directory.Site // see sendcheck.Check.Bypasses
}

func (s *Service) sendChecks(a directory.App) (checks []sendCheck) {
	for _, check := range append(sendcheck.All(a.Hooks, nil), s.cfg.FunctionChecks(a.Name)...) {
		entry := sendCheck{Check: check, bypasses: check.Bypasses(s.cfg.Cluster.State(), a.Name)}
		if h, _ := a.Hook(check.Name); !check.Function {
			entry.withinMs = h.WithinMs
		}
		checks = append(checks, entry)
	}
	return checks
}

// show returns the command that shows the check's settings. A finding has no hook's URL, which may be secret.
func (k sendCheck) show(app string) string {
	if k.Function {
		return shellcmd.Format("edge-node functions show %s %s", app, k.Name)
	}
	return shellcmd.Format("edge-node webhooks show %s %s", app, k.Name)
}

// bypassedChecks finds the checks whose operator has not said what happens at the app's sites.
func bypassedChecks(c *snapshot) (findings []admin.Finding) {
	for _, a := range c.apps {
		for _, k := range a.checks {
			if len(k.bypasses) == 0 {
				continue
			}
			f := admin.Finding{
				Code: "presend_bypassed", Severity: admin.SeverityWarning, Subject: "app " + a.name,
				Command: k.show(a.name),
				Summary: fmt.Sprintf("Messages sent at sites can bypass the %v of app %s.", k.Check, a.name),
				Cause: "Nobody has chosen what happens there. Put the hook again with --closed to make such " +
					"messages wait, or with --fail-open-at-sites to accept them. A limited site allows only the latter.",
			}
			if k.Function {
				f.Cause = strings.NewReplacer("Put the hook", "Deploy the function", "--closed", "--fail-closed").
					Replace(f.Cause)
			}
			for _, site := range k.bypasses {
				line := fmt.Sprintf("site %s accepts messages if the check fails", site.Name)
				if site.Limited {
					line = fmt.Sprintf("the limited site %s skips the check", site.Name)
				}
				f.Evidence = append(f.Evidence, line)
			}
			findings = append(findings, f)
		}
	}
	return findings
}

// shortHookTimeouts finds the hooks whose timeout may date from when a slow answer blocked nobody.
func shortHookTimeouts(c *snapshot) (findings []admin.Finding) {
	for _, a := range c.apps {
		for _, k := range a.checks {
			if k.Function || k.Chosen() || k.withinMs > shortHookMs {
				continue
			}
			findings = append(findings, admin.Finding{
				Code: "presend_timeout_short", Severity: admin.SeverityWarning, Subject: "app " + a.name,
				Command:  k.show(a.name),
				Summary:  fmt.Sprintf("A slow answer of the %v of app %s blocks its message.", k.Check, a.name),
				Evidence: []string{fmt.Sprintf("the hook fails closed, and its timeout is %d ms", k.withinMs)},
				Cause: "Up to release 0.7.0, such a message was accepted unchecked. Put the hook again with " +
					"--within 5s, with --closed to keep the timeout, or with --fail-open to accept such messages.",
			})
		}
	}
	return findings
}

// explainFailedCheck says in a finding what a failure means for senders, if it is that of a pre-send check.
func (c *snapshot) explainFailedCheck(finding *admin.Finding, n *node, f peerop.Failure) {
	i := slices.IndexFunc(c.apps, func(a app) bool { return a.name == f.App })
	function := f.Kind == failures.Function && strings.HasPrefix(f.Reason, admin.ExportBeforeSend)
	if i < 0 || !function && f.Kind != failures.Webhook {
		return
	}
	for _, k := range c.apps[i].checks {
		if k.Name != f.Name || k.Function != function {
			continue
		}
		effect := "messages wait"
		switch {
		case k.FailsOpen(n.Site):
			effect = "messages are accepted unchecked"
		case function:
			effect = "messages are refused"
		}
		finding.Summary = fmt.Sprintf("The %v of app %s is failing, so %s.", k.Check, f.App, effect)
		if !function {
			finding.Cause = "The app's backend is down, too slow or answers wrongly, or nodes may not call it."
			finding.Command = shellcmd.Format("edge-node webhooks test %s %s", f.App, f.Name)
		}
	}
}
