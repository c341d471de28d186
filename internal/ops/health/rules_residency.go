package health

import (
	"fmt"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/ops/confine"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/room"
)

// brokenResidency makes one finding for each app that has rooms against its residency rules.
func brokenResidency(c *snapshot) (findings []admin.Finding) {
	for _, r := range c.residency {
		if r.AgainstRules.Rooms == 0 {
			continue
		}
		rooms := choose(len(r.Unchecked) > 0, "at least ", "") + count(r.AgainstRules.Rooms, "room")
		findings = append(findings, admin.Finding{
			Code: "residency_broken", Severity: admin.SeverityWarning, Subject: "app " + r.App,
			Evidence: describeMisplaced(r.AgainstRules),
			Command:  shellcmd.Format("edge-node apps confine %s", r.App),
			Summary:  fmt.Sprintf("App %s stores %s without the restrictions of its residency rules.", r.App, rooms),
			Cause: "Their rule is from a release up to 0.7.0 or from a restore, or their move has not finished. " +
				"They keep working, and their new messages are not restricted either. Move or delete them.",
		})
	}
	return findings
}

// exceededHomes makes one finding for each app whose rooms are, or will be, stored outside its home regions.
func exceededHomes(c *snapshot) (findings []admin.Finding) {
	for _, r := range c.residency {
		if r.OutsideHomes.Rooms == 0 && len(r.Lenders) == 0 {
			continue
		}
		rooms := choose(r.OutsideHomes.Rooms == 0, "new rooms", count(r.OutsideHomes.Rooms, "room"))
		f := admin.Finding{
			Code: "homes_exceeded", Severity: admin.SeverityWarning, Subject: "app " + r.App,
			Command: shellcmd.Format("edge-node apps confine %s --homes", r.App),
			Summary: fmt.Sprintf("App %s stores %s outside its home regions.", r.App, rooms),
			Cause: "A home region borrows voters, or the rooms are from a time when the app allowed any region. " +
				"Confine the app, choose lenders among its homes, or allow any region with edge-node apps locality.",
		}
		if len(r.Lenders) > 0 {
			f.Evidence = []string{"its home regions borrow voters from " + list(r.Lenders)}
		}
		f.Evidence = append(f.Evidence, describeMisplaced(r.OutsideHomes)...)
		findings = append(findings, f)
	}
	return findings
}

// describeMisplaced leaves room for one more line of evidence, so that only its own count says "and N more".
func describeMisplaced(found confine.Tally) (evidence []string) {
	for _, e := range found.Examples[:min(len(found.Examples), maxEvidence-2)] {
		_, companion := room.CompanionOf(e.Room)
		line := fmt.Sprintf("%s %q is in group %d in %s", choose(companion, "function state", "room"), e.Room,
			e.Group.ID, e.Group.Region)
		if flags := e.Rule.Flags(); flags != "" {
			line += ", but its rule has" + flags
		}
		evidence = append(evidence, line)
	}
	if more := found.Rooms - len(evidence); more > 0 {
		evidence = append(evidence, fmt.Sprintf("and %d more", more))
	}
	return evidence
}

// uncheckedResidency makes one finding for each app that may have more misplaced rooms than were found.
func uncheckedResidency(c *snapshot) (findings []admin.Finding) {
	for _, r := range c.residency {
		if len(r.Unchecked) == 0 {
			continue
		}
		f := admin.Finding{
			Code: "residency_unchecked", Severity: admin.SeverityInfo, Subject: "app " + r.App,
			Command: shellcmd.Format("edge-node apps rules list %s", r.App),
			Summary: fmt.Sprintf("The residency rules of app %s were not checked in %s.", r.App,
				count(len(r.Unchecked), "group")),
			Cause: "Their nodes are down, slow or run a release up to 0.6.0. " +
				"Repeat doctor once all are up and upgraded. For a group that only a site stores, run it at that site.",
		}
		for _, g := range r.Unchecked {
			f.Evidence = append(f.Evidence, fmt.Sprintf("group %d in %s: %s", g.Group, g.Region, g.Unchecked))
			if g.Unchecked == confine.NoAnswer {
				f.Severity = admin.SeverityWarning
			}
		}
		findings = append(findings, f)
	}
	return findings
}
