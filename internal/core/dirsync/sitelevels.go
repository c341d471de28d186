package dirsync

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// siteLevelsInterval is how often the directory's leader calls GatherSiteLevels while the level can rise.
const siteLevelsInterval = time.Minute

// siteLevels handles peerop.SiteLevels.
func (d *Directory) siteLevels(_ context.Context, _ relay.Peer, args peerop.SiteLevelsArgs) (list []peerop.SiteLevel, _ error) {
	c := d.cfg.Cluster
	for _, node := range slices.Sorted(slices.Values(c.NodeNames())) {
		if a, known := c.Advertised(node); known && node > args.After && c.InSite(node) {
			list = append(list, peerop.SiteLevel{Node: node, Level: a.Level, Held: a.Held, Version: a.Version, At: a.At})
		}
	}
	return query.Fit(list), nil
}

// GatherSiteLevels adopts what the other ordinary nodes know of the sites' releases, because this
// node may have missed a site's last contact. It reports whether all reachable ones have answered.
func (d *Directory) GatherSiteLevels(ctx context.Context) (complete bool) {
	c := d.cfg.Cluster
	if c.AtSite() || len(c.State().Sites()) == 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout)
	defer cancel()
	nodes := c.Coordinators()
	lists, answered := make([][]peerop.SiteLevel, len(nodes)), make([]bool, len(nodes))
	var calls sync.WaitGroup
	for i, node := range nodes {
		calls.Go(func() {
			for after := ""; ; {
				page, err := query.Call(ctx, d.cfg.Registry, node, peerop.SiteLevels, peerop.SiteLevelsArgs{After: after})
				if answered[i] = err == nil; len(page) == 0 {
					return
				}
				lists[i], after = append(lists[i], page...), page[len(page)-1].Node
			}
		})
	}
	calls.Wait()
	var notes []consensus.Note
	for _, l := range slices.Concat(lists...) {
		// A linked node answers for itself.
		if own, known := c.Advertised(l.Node); (!known || l.At > own.At) && !d.cfg.Peers.Connected(l.Node) {
			a := cluster.Advertisement{Level: l.Level, Held: l.Held, Version: l.Version, At: l.At}
			c.Advertise(l.Node, a)
			notes = append(notes, levelNote(l.Node, a))
		}
	}
	if len(notes) > 0 {
		_ = d.cfg.Replicas.Host().Keep(notes...) // a failed write stops the node through the store
	}
	return !slices.Contains(answered, false)
}

// raiseWithoutSites handles admin.RaiseLevel.
func (d *Directory) raiseWithoutSites(ctx context.Context, _ relay.Peer, _ admin.NoArgs) ([]string, error) {
	c := d.cfg.Cluster
	if c.AtSite() {
		return nil, wire.Errorf(wire.CodeForbidden, "the feature level cannot be raised from site %q: use a node of an ordinary region", c.Region)
	}
	d.GatherSiteLevels(ctx)
	below := c.NodesBelow(directory.MaxLevel)
	if needed := slices.DeleteFunc(slices.Clone(below), d.canSkip); len(needed) > 0 {
		return nil, wire.Errorf(wire.CodeConflict, "feature level %d waits for %.500s: only sites that are offline, have all their voters and are not being removed can be skipped", directory.MaxLevel, strings.Join(needed, ", "))
	}
	if !c.Supports(directory.MaxLevel) && !d.raise(ctx, directory.MaxLevel, below) {
		return nil, wire.Errorf(wire.CodeUnavailable, "not all ordinary nodes have confirmed feature level %d", directory.MaxLevel).After(levelInterval)
	}
	return query.Fit(below), nil
}

// canSkip reports whether a node belongs to an offline site whose logs no ordinary node can write.
func (d *Directory) canSkip(node string) bool {
	c := d.cfg.Cluster
	state := c.State()
	site, ok := state.SiteOfNode(node)
	return ok && site.Successor == "" &&
		!slices.ContainsFunc(state.SiteNodes(site.Name), func(n directory.Node) bool { return c.Reachable(n.ID) }) &&
		!slices.ContainsFunc(state.SiteGroups(site.Name), func(g directory.Group) bool { return c.RemoteSite(g.ID) == "" })
}

// serveReadableView is serveView for a node that supports the feature level, which may rise while
// the request waits. Release 0.3.0 stops when it gets a directory of a higher level.
func (d *Directory) serveReadableView(ctx context.Context, p relay.Peer, a peerop.SiteDirectoryArgs) (peerop.SiteView, error) {
	view, err := d.serveView(ctx, p, a)
	if err = cmp.Or(err, d.cfg.Cluster.CheckRelease(p.Node)); err != nil {
		return peerop.SiteView{}, err
	}
	return view, nil
}
