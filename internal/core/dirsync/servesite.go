package dirsync

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// viewWait is how long a site's request waits for a change if it is of an earlier release, or if this
// node may be missing changes.
const viewWait = 12 * time.Second

func (d *Directory) serveSites() {
	d.served.byNode, d.encoding = map[string][]servedView{}, make(chan struct{}, maxConcurrentViews)
	d.watch.Store(&siteWatch{replaced: make(chan struct{})})
	d.woken.Store(new(make(chan struct{})))
	query.Handle(d.cfg.Registry, peerop.SiteDirectory, d.serveReadableView)
	query.Handle(d.cfg.Registry, peerop.SiteChange, d.serveChange)
}

// after reports whether a position in the directory's log follows another.
func after(epoch, seq, otherEpoch, otherSeq uint64) bool {
	return cmp.Or(cmp.Compare(max(1, epoch), max(1, otherEpoch)), cmp.Compare(seq, otherSeq)) > 0
}

// viewFor returns the part of a directory that a site node receives.
func viewFor(state *directory.State, node string) (*directory.State, error) {
	site, _ := state.SiteOfNode(node)
	if view, ok := state.ForSite(site.Name); ok && !state.IsRevoked(node) {
		return view, nil
	}
	return nil, wire.Errorf(wire.CodeForbidden, "node %q does not belong to a site", node)
}

// serveView handles peerop.SiteDirectory.
func (d *Directory) serveView(ctx context.Context, p relay.Peer, a peerop.SiteDirectoryArgs) (peerop.SiteView, error) {
	result := peerop.SiteView{Epoch: a.Epoch, Seq: a.Seq}
	if a.Newest {
		ctx, cancel := context.WithTimeout(ctx, viewWait)
		defer cancel()
		if err := d.CatchUp(ctx); err != nil {
			return result, err
		}
	}
	start, long := time.Now(), a.Wait && a.Delta
	if long {
		d.waiting.Add(1)
		defer d.waiting.Add(-1)
		if d.served.use(p.Node, a.Digest, nil) == nil {
			_, _ = d.encodeView(d.cfg.Cluster.Copy(), p.Node, a) // only to have a base for the next delta
		}
	}
	for {
		changed, woken, watch, wait := d.cfg.Cluster.Changed(), *d.woken.Load(), d.watch.Load(), viewWait
		current := d.cfg.Cluster.Copy()
		if !current.Interim && after(current.Epoch, current.Seq, result.Epoch, result.Seq) {
			var err error
			if result, err = d.encodeView(current, p.Node, a); err != nil {
				return result, err
			}
		}
		if site, _ := current.State.SiteOfNode(p.Node); long {
			if result.Heads, result.Unconfirmed = d.headsOf(watch, site), watch.unconfirmed; !watch.unconfirmed {
				wait = cluster.LongPollTimeout
			}
		}
		if !a.Wait || len(result.State)+len(result.Delta) > 0 || long && (result.Heads != a.Heads && !watch.unconfirmed || result.Epoch != a.Epoch) {
			return result, nil
		}
		select {
		case <-changed:
		case <-watch.replaced:
		case <-woken:
		case <-time.After(wait - time.Since(start)):
			return result, nil
		case <-ctx.Done():
			return result, nil
		}
	}
}

// serveChange handles peerop.SiteChange. Package sitegate has checked that the site may make the change.
func (d *Directory) serveChange(ctx context.Context, p relay.Peer, a peerop.SiteChangeArgs) (result peerop.SiteChangeResult, _ error) {
	site, ok := d.cfg.Cluster.State().SiteOfNode(p.Node)
	if !ok || d.cfg.Cluster.AtSite() {
		return result, wire.Errorf(wire.CodeForbidden, "only a site node may pass a change to a node of an ordinary region")
	}
	change, err := directory.Decode(a.Change)
	if err != nil {
		return result, cluster.WireError(err)
	}
	// Each site has its own IDs, so that it cannot use up one that another node will need.
	id := fmt.Sprintf("site/%.16x", sha256.Sum256([]byte(site.Name+"/"+a.ID)))
	if err = d.submit(ctx, id, a.User, change, a.Stamp); err == ErrRepeatedID {
		return peerop.SiteChangeResult{Repeated: true}, nil
	}
	return result, err
}
