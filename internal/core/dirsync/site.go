package dirsync

import (
	"context"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

// The directory's log holds the keys of all apps, so a site node never reads it. It asks other nodes
// for snapshots of its site's part (directory.State.ForSite), and passes its changes to them.

const (
	// viewTimeout limits one request, and allows for the largest response on a slow uplink.
	viewTimeout = cluster.LongPollTimeout + 5*time.Minute
	// maxViewRetryDelay limits the pause after a failed request.
	maxViewRetryDelay = 5 * time.Second
	// warnAfterViewFailures is the number of failed requests in a row that is logged.
	warnAfterViewFailures = 10
	// siblingInterval is how often a node without an uplink asks the other nodes of its site.
	siblingInterval = 5 * time.Second
)

// sources returns the reachable nodes of ordinary regions, and the other ones of this node's site.
func (d *Directory) sources() (cloud, siblings []string) {
	c := d.cfg.Cluster
	for _, m := range c.View().Members {
		switch {
		case m.ID == c.Node || !c.Reachable(m.ID):
		case m.Region == c.Region:
			siblings = append(siblings, m.ID)
		case !m.Site && !c.State().IsSite(m.Region):
			cloud = append(cloud, m.ID)
		}
	}
	return cloud, siblings
}

// Uplink returns a reachable node of an ordinary region. It stays the same while that node confirms
// its directory, because only that node can send deltas. Sites start at different nodes.
func (d *Directory) Uplink() (string, error) {
	cloud, _ := d.sources()
	if len(cloud) == 0 {
		return "", d.cfg.Peers.OfflineError(wire.CodeUnavailable)
	}
	return geo.Rank(d.cfg.Cluster.Node, cloud)[d.turn.Load()%uint64(len(cloud))], nil
}

// followView keeps a site node's directory current until ctx ends.
func (d *Directory) followView(ctx context.Context) {
	for failures := 0; ctx.Err() == nil; {
		links := d.cfg.Cluster.View()
		node, err := d.Uplink()
		if err != nil {
			d.askSiblings(ctx, links.Next())
			failures = 0
		} else if err = d.fetchView(ctx, node, peerop.SiteDirectoryArgs{Wait: true}); err == nil {
			failures = 0
		} else {
			backoff.Sleep(ctx, backoff.Exponential(cluster.RetryDelay, maxViewRetryDelay, failures))
			if failures++; failures == warnAfterViewFailures {
				d.cfg.Log.Warn("cannot update the site's directory; using this node's copy and retrying", "peer", node, "err", err)
			}
		}
	}
}

// askSiblings takes what the site's other nodes have received, and waits until it is time to look again.
func (d *Directory) askSiblings(ctx context.Context, linksChanged <-chan struct{}) {
	var again <-chan time.Time
	_, siblings := d.sources()
	for _, node := range siblings {
		_ = d.fetchView(ctx, node, peerop.SiteDirectoryArgs{}) // the next round retries
		again = time.After(siblingInterval)
	}
	select {
	case <-again:
	case <-linksChanged:
	case <-ctx.Done():
	}
}

// fetchView asks a node for the site's directory, and installs it if it is newer.
func (d *Directory) fetchView(ctx context.Context, node string, a peerop.SiteDirectoryArgs) error {
	ctx, cancel := context.WithTimeout(ctx, viewTimeout)
	defer cancel()
	had := d.cfg.Cluster.Copy()
	a.Epoch, a.Seq, a.Digest = had.Epoch, had.Seq, d.digestOf(had.State)
	view, err := d.askView(ctx, node, had.State, a)
	if err != nil {
		return wire.AsError(err)
	}
	next := cluster.Copy{Seq: view.Seq, Epoch: view.Epoch, State: had.State}
	if len(view.State) > 0 {
		next.State, err = directory.Restore(view.State, geo.Rank)
	}
	if err != nil { // also for a newer format: the site keeps serving with its copy
		return cluster.WireError(err)
	}
	select {
	case <-d.installing:
		defer func() { d.installing <- struct{}{} }()
	case <-ctx.Done():
		return wire.Errorf(wire.CodeUnavailable, "this node is still applying a change of the directory")
	}
	if err := d.install(next); err != nil {
		d.cfg.Stop(err)
		return wire.AsError(err)
	}
	return nil
}

// askView makes the request of fetchView, and turns a delta into a snapshot.
func (d *Directory) askView(ctx context.Context, node string, base *directory.State, a peerop.SiteDirectoryArgs) (peerop.SiteView, error) {
	c := d.cfg.Cluster
	if a.Delta = c.QuietSite() && c.BeyondUplink(node); a.Delta && a.Wait {
		a.Heads = d.heads
	}
	view, err := query.Call(ctx, d.cfg.Registry, node, peerop.SiteDirectory, a)
	if a.Wait && (err != nil || !a.Delta || view.Unconfirmed) {
		d.turn.Add(1)
	}
	if err == nil && a.Wait && view.Heads != d.heads {
		d.heads = view.Heads
		c.Notify(false)
	}
	if err != nil || len(view.Delta) == 0 {
		return view, err
	}
	if view.State, err = applyDelta(base, view); err != nil {
		d.cfg.Log.Warn("cannot apply a delta of the directory; fetching all of it", "peer", node, "err", err)
		a.Delta, a.Wait = false, false
		return query.Call(ctx, d.cfg.Registry, node, peerop.SiteDirectory, a)
	}
	return view, nil
}

type stateDigest struct {
	state  *directory.State
	digest string
}

// digestOf caches the digest of the current state.
func (d *Directory) digestOf(state *directory.State) string {
	last := d.digest.Load()
	if last == nil || last.state != state {
		last = &stateDigest{state, state.Digest()}
		d.digest.Store(last)
	}
	return last.digest
}

// install makes next the node's directory, unless the node has a later one.
func (d *Directory) install(next cluster.Copy) error {
	current := d.cfg.Cluster.Copy()
	if !after(next.Epoch, next.Seq, current.Epoch, current.Seq) {
		return d.expireHolds()
	}
	if next.State == current.State && next.Epoch == current.Epoch { // the changes concern other apps
		d.cfg.Cluster.SetCopy(next)
		return d.expireHolds()
	}
	if d.cfg.BeforeChange != nil {
		d.cfg.BeforeChange()
	}
	for _, change := range next.State.EventsSince(current.State) {
		if err := d.prepare(Applied{Old: current.State, New: next.State, Change: change}); err != nil {
			return err
		}
	}
	if err := d.land(&jump{replaced: true}, next); err != nil {
		return err
	}
	if err := d.save(); err != nil {
		return err
	}
	d.startGroups()
	return nil
}

// changeFromSite is Change on a site node.
func (d *Directory) changeFromSite(ctx context.Context, a peerop.SiteChangeArgs) error {
	node, err := d.Uplink()
	if err != nil {
		return err
	}
	result, err := query.Call(ctx, d.cfg.Registry, node, peerop.SiteChange, a)
	switch {
	case result.Repeated:
		return ErrRepeatedID
	case err == nil:
		return d.fetchView(ctx, node, peerop.SiteDirectoryArgs{})
	case wire.Code(err) == wire.CodeConflict: // the caller may retry with what it has missed
		_ = d.fetchView(ctx, node, peerop.SiteDirectoryArgs{})
	}
	return wire.AsError(err)
}

// catchUpSite is CatchUp on a site node.
func (d *Directory) catchUpSite(ctx context.Context) error {
	node, err := d.Uplink()
	if err != nil {
		return err
	}
	return d.fetchView(ctx, node, peerop.SiteDirectoryArgs{Newest: true})
}
