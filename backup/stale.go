package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/wire"
)

// leaderTimeout is how long a backup waits for a group's leader before it uses another replica.
const leaderTimeout = 15 * time.Second

// offlineSiteTimeout replaces leaderTimeout for an offline site. The request only detects a refusal.
const offlineSiteTimeout = 100 * time.Millisecond

var errNoLeader = errors.New("the group's leader is unreachable")

// StaleGroup is a group that was copied from another replica than its leader, and may lack recent
// events.
type StaleGroup struct {
	Group uint32 `json:"group"`
	Node  string `json:"node"`
	// LastChange is the time of the newest change that the replica had, or zero if that is unknown.
	LastChange time.Time `json:"last_change,omitzero"`
	// Site is set if the replica is the copy of an offline site. That does not make a backup incomplete.
	Site string `json:"site,omitempty"`
	// Earlier names a backup that may be ahead of the site's copy, and that this one does not build
	// on. Keep spares it.
	Earlier string `json:"earlier,omitempty"`
}

// noteEarlier sets StaleGroup.Earlier. previous may be nil.
func (c *creation) noteEarlier(previous *Manifest) {
	for i, g := range c.stale {
		if g.Site == "" || previous == nil {
			continue
		}
		if at := slices.IndexFunc(previous.Stale, func(p StaleGroup) bool { return p.Group == g.Group && p.Earlier != "" }); at >= 0 {
			c.stale[i].Earlier = previous.Stale[at].Earlier
		} else if c.Full {
			c.stale[i].Earlier = previous.Name
		}
	}
}

func (g StaleGroup) describe(now time.Time) string {
	age := "whose age is unknown"
	if !g.LastChange.IsZero() {
		age = fmt.Sprintf("whose newest change was %v old (%s)", max(0, now.Sub(g.LastChange)).Round(time.Second), g.LastChange.Format(time.RFC3339))
	}
	return fmt.Sprintf("any newer events in group %d: its leader was unreachable, so it was copied from %s, %s", g.Group, g.Node, age)
}

// openAtLeader opens a snapshot on a group's leader. Without a fallback it leaves that to the first
// request, which waits longer.
func (c *creation) openAtLeader(group uint32) (name string, _ error) {
	if c.caller == nil {
		return "", nil
	}
	timeout := leaderTimeout
	if c.siteOffline(group) {
		timeout = offlineSiteTimeout
	}
	ctx, cancel := context.WithTimeout(c.ctx, timeout)
	defer cancel()
	// The response is empty, so the timeout does not depend on the bandwidth.
	page, err := c.mesh.Copy(ctx, &wire.Copy{Group: group, Gone: true, App: string(utf8.MaxRune)})
	if err != nil && ctx.Err() != nil {
		return "", errNoLeader
	}
	return page.GetCopy(), err
}

// copyLeaderless copies the groups whose leaders were unreachable. It runs after the other groups, and
// takes one at a time, because a stale replica can still have a room that has moved elsewhere.
func (c *creation) copyLeaderless() {
	c.fromReplica = true
	defer func() { c.fromReplica = false }()
	for _, group := range slices.Sorted(maps.Keys(c.skipped)) {
		if c.skipped[group] != errNoLeader.Error() {
			continue
		}
		var export admin.ReplicaExport
		err := c.copyGroup(group, func(group uint32) (_ string, err error) {
			export, err = call(c.ctx, c.caller, admin.ExportReplica, admin.ExportReplicaArgs{Group: group})
			return export.Copy, err
		})
		if err != nil {
			c.skipped[group] = err.Error()
			continue
		}
		stale := StaleGroup{Group: group, Node: export.Node, Site: export.Site}
		if export.LastChange > 0 {
			stale.LastChange = time.UnixMilli(export.LastChange).UTC()
		}
		c.stale = append(c.stale, stale)
		delete(c.skipped, group)
	}
}

// siteOffline reports whether a group belongs to an offline site.
func (c *creation) siteOffline(group uint32) bool {
	if c.caller == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(c.ctx, leaderTimeout)
	defer cancel()
	export, _ := admin.ExportReplica.Call(ctx, c.caller, admin.ExportReplicaArgs{Group: group, DryRun: true}) // older nodes refuse the flag
	return export.Site != ""
}
