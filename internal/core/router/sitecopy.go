package router

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// siteProbeInterval is how often a request that waits for a site checks for a cut.
const siteProbeInterval = 250 * time.Millisecond

// OfflineSite returns the site of a group if this ordinary node reaches none of its voters, or "".
func (rt *Router) OfflineSite(group uint32) string {
	site := rt.cfg.Cluster.RemoteSite(group)
	if site == "" || slices.ContainsFunc(rt.cfg.Cluster.Replicas(group).Voters, rt.Reaches) {
		return ""
	}
	return site
}

// UnlessSiteOffline makes a read that needs a group's leader. If that is at a site, the read ends with
// an error that has OfflineSite set as soon as the site turns out to be offline.
func UnlessSiteOffline[R any](ctx context.Context, rt *Router, group uint32, read func(context.Context) (R, error)) (result R, err error) {
	site := rt.cfg.Cluster.RemoteSite(group)
	if site == "" {
		return read(ctx)
	}
	if rt.OfflineSite(group) == "" {
		attempt, cancel := context.WithCancel(ctx)
		var watcher sync.WaitGroup
		watcher.Go(func() {
			defer cancel()
			rt.awaitCut(attempt, group)
		})
		result, err = read(attempt)
		cancel()
		if watcher.Wait(); err == nil || rt.OfflineSite(group) == "" {
			return result, err
		}
	}
	e := retryable(wire.CodeUnavailable, "site %q is offline, and this request needs it: retry when its uplink is back", site)
	e.OfflineSite = site
	return result, e
}

// awaitCut probes the site of a group until it is offline, or ctx ends.
func (rt *Router) awaitCut(ctx context.Context, group uint32) {
	for tick := time.Tick(siteProbeInterval); rt.OfflineSite(group) == ""; {
		select {
		case <-tick:
			for _, node := range rt.cfg.Cluster.Replicas(group).Voters {
				rt.cfg.Peers.ProbeSite(node)
			}
		case <-ctx.Done():
			return
		}
	}
}

// readNearest reads from the nearest replica. If that is at an offline site, it reads the copy.
func (rt *Router) readNearest(ctx context.Context, id room.ID, group uint32, h *wire.History, maxBytes int) (*wire.Page, error) {
	justChanged := h.Entries || h.Limit == 1 // a live list's inbox, or a notification's message
	choice := ReplicaChoice{Room: id, Group: group, Costly: true, PreferLeader: justChanged}
	read := func(ctx context.Context) (*wire.Page, error) {
		return CallReplica(ctx, rt, choice, func(ctx context.Context, node string) (*wire.Page, error) {
			if node == rt.cfg.Cluster.Node { // it has just got a replica
				return rt.readLocal(id, group, h, maxBytes)
			}
			return rt.readRemote(ctx, node, group, id, h, maxBytes)
		})
	}
	if _, ofSite := rt.cfg.Cluster.State().SiteOfGroup(group); !ofSite {
		return read(ctx)
	}
	if node, err := rt.NearestReplica(choice); err != nil || !rt.cfg.Cluster.InSite(node) {
		return read(ctx)
	}
	page, err := UnlessSiteOffline(ctx, rt, group, read)
	if choice.NoSites = true; err != nil && rt.OfflineSite(group) != "" {
		if _, noCopy := rt.NearestReplica(choice); noCopy == nil {
			return read(ctx)
		}
	}
	return page, err
}
