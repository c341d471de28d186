package attachment

import (
	"context"
	"slices"
	"sync"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
)

// maxNotices limits the changed files that wait for their notice, or for a review because of one.
// The next sweep finds the others.
const maxNotices = 100_000

// A notice tells a node that messages with some files of an app were sent or deleted.
type notice struct {
	App   string    `json:"app"`
	Files []fileRef `json:"files"`
}

func (n notice) app() string { return n.App }

// keepIndexing follows new events and moved rooms until ctx ends.
func (s *Service) keepIndexing(ctx context.Context) {
	for ; ctx.Err() == nil; backoff.Sleep(ctx, batchDelay) {
		s.indexing.wait(ctx, maxPassInterval)
		for id := range s.moved.Range {
			s.moved.Delete(id)
			for _, ref := range s.inventory.listRoom(id.(room.ID)) {
				s.local.repairs.add(ref, 0)
			}
		}
		for _, x := range s.ledIndexes() {
			s.readUnread(ctx, x)
			s.notifyStores(ctx, x)
		}
	}
}

// maxWatches limits the pairs of a file and a node that an index remembers.
const maxWatches = 100_000

// watch makes the next change of a file's messages reach a node that has asked about it across an
// uplink, and may have cached it.
func (x *referenceIndex) watch(ref fileRef, node string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.watchers == nil || x.watches >= maxWatches { // the caches also expire
		x.watchers, x.watches = map[fileRef][]string{}, 0
	}
	if len(ref.File) == 2*len(anyFile) && !slices.Contains(x.watchers[ref], node) {
		x.watchers[ref] = append(x.watchers[ref], node)
		x.watches++
	}
}

// A recipient is a node that gets the notices of an app.
type recipient struct{ node, app string }

// takeChanges returns the changed files for some nodes and for the watchers.
func (x *referenceIndex) takeChanges(nodes []string) map[recipient][]fileRef {
	x.mu.Lock()
	defer x.mu.Unlock()
	changes := map[recipient][]fileRef{}
	for ref := range x.changed {
		for _, node := range slices.Concat(nodes, x.watchers[ref]) {
			to := recipient{node, ref.App}
			changes[to] = append(changes[to], ref)
		}
		x.watches -= len(x.watchers[ref])
		delete(x.watchers, ref)
	}
	x.changed = map[fileRef]bool{}
	return changes
}

// notifyStores sends the changes of an index to its group's replicas, its watchers and the bucket's node.
func (s *Service) notifyStores(ctx context.Context, x *referenceIndex) {
	g, _ := s.cfg.Cluster.State().Group(x.group)
	nodes := replicasOf(g)
	if first := s.cfg.Cluster.Coordinators()[0]; s.migrates(g) && !slices.Contains(nodes, first) {
		nodes = append(nodes, first)
	}
	var calls sync.WaitGroup
	for to, refs := range x.takeChanges(nodes) {
		send := func() {
			ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
			defer cancel()
			n, _ := s.cfg.Cluster.State().Node(to.node)
			refs = slices.DeleteFunc(refs, func(ref fileRef) bool { return s.checkReader(ctx, n.Region, ref.id()) == errOtherRoom })
			for batch := range slices.Chunk(refs, surveyBatch) {
				_, _ = callNode(ctx, s, to.node, noticePath, s.takeNotice, notice{to.app, batch}) // otherwise its sweep finds them
			}
		}
		switch {
		case !s.cfg.Cluster.Serves(to.node, to.app):
		case slices.Contains(nodes, to.node):
			calls.Go(send)
		default: // a slow site must not delay the index
			s.cfg.Tasks.Go(send)
		}
	}
	calls.Wait()
}

// takeNotice handles a notice.
func (s *Service) takeNotice(ctx context.Context, n notice) (none struct{}, _ error) {
	for _, st := range s.stores {
		for _, ref := range n.Files {
			if ref.App == n.App && st.reviews.len() < maxNotices && s.tends(st) && (st == s.bucket || s.inventory.has(ref)) {
				st.reviews.add(ref, 0)
			}
		}
	}
	for _, ref := range n.Files {
		if ref.App == n.App {
			s.recheckCached(context.WithoutCancel(ctx), ref)
		}
	}
	return none, nil
}
