package dirsync

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// watchInterval is the pause between the checks that an ordinary node makes for all waiting sites,
// so that they need not poll across their uplinks.
const watchInterval = 4 * time.Second

// siteWatch is the result of those checks. It is immutable.
type siteWatch struct {
	unconfirmed bool // the directory's leader did not confirm this node's copy
	heads       map[room.ID]string
	replaced    chan struct{}
}

// watchedRooms are the rooms of each app that a site follows without a subscription.
var watchedRooms = []string{room.KnowledgeRoom, room.ErasedRoom}

// AnnounceToSites adds a value for each app to peerop.SiteView.Heads. Call it before Run, and
// [Directory.WakeSites] after each change of a value.
func (d *Directory) AnnounceToSites(head func(app string) string) { d.announced = head }

// WakeSites makes the waiting requests of sites look at the values of [Directory.AnnounceToSites] again.
func (d *Directory) WakeSites() { close(*d.woken.Swap(new(make(chan struct{})))) }

// headsOf returns peerop.SiteView.Heads for a site.
func (d *Directory) headsOf(w *siteWatch, site directory.Site) string {
	var all []byte
	for _, app := range site.Apps {
		if d.announced != nil {
			all = append(all, d.announced(app)...)
		}
		for _, name := range watchedRooms {
			all = fmt.Appendln(all, w.heads[room.ID{App: app, Room: name}])
		}
	}
	return fmt.Sprintf("%.6x", sha256.Sum256(all))
}

// watchForSites keeps d.watch current while sites wait at this node, until ctx ends.
func (d *Directory) watchForSites(ctx context.Context) {
	for ; ctx.Err() == nil; backoff.Sleep(ctx, watchInterval) {
		if d.served.prune(d.cfg.Cluster.State()); d.waiting.Load() == 0 {
			continue
		}
		last := d.watch.Load()
		attempt, cancel := context.WithTimeout(ctx, headTimeout)
		next := &siteWatch{unconfirmed: d.CatchUp(attempt) != nil, replaced: make(chan struct{})}
		next.heads = d.readHeads(attempt, last.heads)
		cancel()
		if next.unconfirmed != last.unconfirmed || !maps.Equal(next.heads, last.heads) {
			d.watch.Store(next)
			close(last.replaced)
		}
	}
}

// readHeads returns the heads of the watched rooms. A room that cannot be read keeps its last one.
func (d *Directory) readHeads(ctx context.Context, last map[room.ID]string) map[room.ID]string {
	c, heads := d.cfg.Cluster, map[room.ID]string{}
	for _, site := range c.State().Sites() {
		for _, app := range site.Apps {
			for _, name := range watchedRooms {
				id := room.ID{App: app, Room: name}
				heads[id] = last[id]
			}
		}
	}
	for id := range heads { // in random order, so that a slow room does not always hide the same others
		if r := c.Replicas(d.cfg.Router.LikelyGroup(id)); len(r.Learners) == 0 && slices.ContainsFunc(r.Voters, c.BeyondUplink) {
			continue // only its site has it
		}
		if page, err := d.cfg.Router.Read(ctx, id, &wire.History{Limit: router.HeadOnly}, 0); err == nil {
			heads[id] = fmt.Sprint(page.Epoch, page.HeadSeq, d.cfg.Router.LikelyGroup(id))
		}
	}
	return heads
}
