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

// notifyStores sends the changes of an index to its group's replicas, and to the bucket's node.
func (s *Service) notifyStores(ctx context.Context, x *referenceIndex) {
	x.mu.Lock()
	changed := x.changed
	x.changed = map[fileRef]bool{}
	x.mu.Unlock()
	byApp := map[string][]fileRef{}
	for ref := range changed {
		byApp[ref.App] = append(byApp[ref.App], ref)
	}
	g, _ := s.cfg.Cluster.State().Group(x.group)
	nodes := replicasOf(g)
	if first := s.cfg.Cluster.Coordinators()[0]; s.migrates(g) && !slices.Contains(nodes, first) {
		nodes = append(nodes, first)
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for app, refs := range byApp {
		for _, node := range s.cfg.Cluster.Serving(nodes, app) {
			calls.Go(func() {
				for batch := range slices.Chunk(refs, surveyBatch) {
					_, _ = callNode(ctx, s, node, noticePath, s.takeNotice, notice{app, batch}) // otherwise its sweep finds them
				}
			})
		}
	}
	calls.Wait()
}

// takeNotice handles a notice.
func (s *Service) takeNotice(_ context.Context, n notice) (none struct{}, _ error) {
	for _, st := range s.stores {
		for _, ref := range n.Files {
			if ref.App == n.App && st.reviews.len() < maxNotices && s.tends(st) && (st == s.bucket || s.inventory.has(ref)) {
				st.reviews.add(ref, 0)
			}
		}
	}
	return none, nil
}
