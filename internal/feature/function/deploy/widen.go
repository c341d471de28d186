package deploy

import (
	"net/url"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/sendcheck"
	"github.com/starling-im/starling/wire"
)

// refuseWider returns an error if a rollback from active to next would add permissions.
func refuseWider(active, next admin.Function) error {
	added := addedPermissions(&active, &next)
	if len(added) == 0 {
		return nil
	}
	return wire.Errorf(wire.CodeConflict,
		"unlike the active version %d of function %q, version %d may %s: "+
			`deploy its file again with the settings that you want, or run "edge-node functions rollback" with --widen`,
		active.Version, active.Name, next.Version, strings.Join(added, ", "))
}

// addedPermissions describes what next may do and active may not.
func addedPermissions(active, next *admin.Function) (added []string) {
	for _, entry := range next.Hosts {
		if !slices.ContainsFunc(active.Hosts, func(outer string) bool { return hostIncludes(outer, entry) }) {
			added = append(added, "call "+entry)
		}
	}
	if isLimited(active.Rooms) && !isLimited(next.Rooms) {
		added = append(added, "run in all rooms")
	} else {
		for _, prefix := range next.Rooms {
			if !covers(active.Rooms, prefix) {
				added = append(added, "run in "+prefix+"*")
			}
		}
	}
	if next.Has(admin.ExportFetch) && !active.Has(admin.ExportFetch) {
		added = append(added, "receive HTTP requests")
	}
	before, checked := sendcheck.OfFunction(active)
	after, checks := sendcheck.OfFunction(next)
	switch {
	case !checked || !checks:
	case after.Open && !before.Open:
		added = append(added, "fail open")
	case after.OpenAtSites && !before.FailsOpen(true): // admitCheck covers a version that has made no choice
		added = append(added, "fail open at sites")
	}
	return added
}

// hostIncludes reports whether one entry of Hosts allows every URL that another allows.
func hostIncludes(outer, inner string) bool {
	o, i := url.URL{Host: outer}, url.URL{Host: inner}
	domain, wildcard := strings.CutPrefix(o.Hostname(), "*")
	if !wildcard {
		return outer == inner
	}
	return o.Port() == i.Port() && strings.HasSuffix(i.Hostname(), domain)
}
