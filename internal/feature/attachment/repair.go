package attachment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// maxConcurrentRepairs limits the files that a node repairs or moves at once.
const maxConcurrentRepairs = 4

// A repairPass brings files of one store to where their rooms need them.
type repairPass struct {
	*Service
	from    *store
	leaving bool // the node is being decommissioned
	survey  *surveyor
	// bucketReady is set if files may move to or from the bucket.
	bucketReady bool
	findGroup   func(context.Context, room.ID) (directory.Group, error)

	mu     sync.Mutex
	failed []fileRef
	first  error
}

// A repairItem is one file of a repairPass.
type repairItem struct {
	surveyed
	record files.Record
	group  directory.Group
}

func (s *Service) newRepairPass(from *store) *repairPass {
	silent := map[uint32]error{} // so that a group that does not respond costs one timeout
	findGroup := func(ctx context.Context, id room.ID) (g directory.Group, err error) {
		if err = silent[s.cfg.Router.LikelyGroup(id)]; err == nil {
			if g, err = s.groupOf(ctx, id); err != nil {
				silent[g.ID] = err
			}
		}
		return g, err
	}
	return &repairPass{Service: s, from: from, survey: s.newSurveyor(), findGroup: findGroup}
}

// err returns an error if a copy has failed.
func (p *repairPass) err() error {
	if len(p.failed) > 0 {
		return fmt.Errorf("cannot copy %d of this node's files; the first: %w", len(p.failed), p.first)
	}
	return nil
}

func (p *repairPass) fail(ref fileRef, err error) {
	if err != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.failed, p.first = append(p.failed, ref), cmp.Or(p.first, err)
	}
}

// load returns the records of the files that the store still has.
func (p *repairPass) load(ctx context.Context, refs []fileRef) (batch []files.Record) {
	for i := 0; i < len(refs) && ctx.Err() == nil; i++ {
		if r, err := p.from.files.Record(ctx, p.from.node, refs[i].id(), refs[i].File); err == nil {
			batch = append(batch, r)
		} else if wire.Code(err) != wire.CodeNotFound {
			p.fail(refs[i], err)
		}
	}
	return batch
}

func (p *repairPass) visit(ctx context.Context, batch []files.Record) {
	p.bucketReady = p.bucketUp() && p.survey.sameBucket(ctx)
	items := p.place(ctx, batch)
	if p.from == p.local {
		p.surveyCopies(ctx, items)
	}
	var repairs errgroup.Group
	repairs.SetLimit(maxConcurrentRepairs)
	for _, item := range items {
		repairs.Go(func() error { p.fail(item.fileRef, p.repairFile(ctx, item)); return nil })
	}
	_ = repairs.Wait() // fail has the errors
}

// place looks up the group of each record.
func (p *repairPass) place(ctx context.Context, batch []files.Record) (items []repairItem) {
	groups := map[room.ID]directory.Group{}
	for _, r := range batch {
		id := refOf(r).id()
		g, known := groups[id]
		if !known {
			var err error
			g, err = p.findGroup(ctx, id)
			if p.fail(refOf(r), err); err != nil {
				continue
			}
			groups[id] = g
			p.inventory.setGroup(id, g.ID)
		}
		items = append(items, repairItem{newSurveyed(question{fileRef: refOf(r)}), r, g})
	}
	return items
}

// surveyCopies asks the replicas of each file's room. It asks the other nodes too if this node's
// copy is damaged, or is the one to count: a room of another group may have the same content.
func (p *repairPass) surveyCopies(ctx context.Context, items []repairItem) {
	self := p.local.node
	for _, item := range items {
		replicas := replicasOf(item.group)
		if p.survey.ask(item.surveyed, replicas...); !slices.Contains(replicas, self) {
			p.survey.ask(item.surveyed, self)
		}
	}
	p.survey.flush(ctx)
	for _, item := range items {
		if item.nodes[self].Damaged || accountant(item.nodes) == self {
			nodes, _ := p.nodesFor(item.id())
			for _, node := range nodes {
				if _, asked := item.nodes[node]; !asked && p.cfg.Cluster.Reachable(node) {
					p.survey.ask(item.surveyed, node)
				}
			}
		}
	}
	p.survey.flush(ctx)
}

// accountant returns the node that counts a file against its app's quota: the first by name that has
// an original, or else the first that has a copy.
func accountant(nodes map[string]holding) (best string) {
	for node, h := range nodes {
		if b := nodes[best]; h.Content && (best == "" || h.Original && !b.Original || h.Original == b.Original && node < best) {
			best = node
		}
	}
	return best
}

// account sets whether this node counts a file. If the accountant is about to hand the file off, it
// looks again later.
func (p *repairPass) account(item repairItem) {
	node, self := accountant(item.nodes), p.local.node
	p.local.files.Count(item.record, node == self)
	p.inventory.edit(item.fileRef, func(h *heldFile) { h.counted = node == self })
	if !p.leaving && node != self && item.record.Said && item.nodes[node].Intact && !slices.Contains(replicasOf(item.group), node) {
		p.fail(item.fileRef, errPlacementChanged)
	}
}

func (p *repairPass) repairFile(ctx context.Context, item repairItem) error {
	self := p.local.node
	if p.from == p.bucket {
		if p.bucketReady && p.bucketExcluded(item.group) {
			return p.moveToReplicas(ctx, item)
		}
		return nil
	}
	own, known := item.nodes[self]
	if !known {
		return errors.New("cannot read the local copy")
	}
	if !own.Intact && !own.Damaged { // deleted meanwhile
		return nil
	}
	p.account(item)
	if p.bucketReady && p.migrates(item.group) && p.mayStore(self, item.group) {
		moved, err := p.moveToBucket(ctx, item)
		if moved {
			return err
		}
		if !p.leaving { // the file still needs its copies on nodes
			p.fail(item.fileRef, err)
		}
	}
	switch {
	case p.leaving || !slices.Contains(replicasOf(item.group), self):
		return p.moveToReplicas(ctx, item)
	case own.Damaged:
		return p.replaceDamaged(ctx, item)
	}
	return p.fillReplicas(ctx, item)
}

// fillReplicas offers a file to the replicas that lack it or have missed a later upload of it.
func (p *repairPass) fillReplicas(ctx context.Context, item repairItem) (failed error) {
	for _, node := range replicasOf(item.group) {
		h, answered := item.nodes[node]
		if !answered && p.cfg.Cluster.Reachable(node) && p.cfg.Cluster.Serves(node, item.App) {
			failed = cmp.Or(failed, fmt.Errorf("node %s cannot say whether it has a copy", node))
		}
		if !answered || h.Intact && h.Since >= item.record.Since || node == p.local.node {
			continue
		}
		if !h.Intact && !h.Damaged && p.migrates(item.group) && !p.bucketUp() && p.inBucketVia(ctx, node, item.fileRef) {
			continue // that replica has moved its copy there
		}
		result, err := p.requestFetch(ctx, node, fetchRequest{fileRef: item.fileRef, From: p.local.node})
		if failed = cmp.Or(failed, err); err == nil && result != fetchStored {
			break
		}
	}
	return failed
}

// inBucketVia reports whether a node that has no copy of a file finds it in the bucket.
func (p *repairPass) inBucketVia(ctx context.Context, node string, ref fileRef) bool {
	_, err := p.files.Record(ctx, node, ref.id(), ref.File)
	return err == nil
}

// replaceDamaged fetches a file from a node that has it intact. The damaged copy stays until then.
func (p *repairPass) replaceDamaged(ctx context.Context, item repairItem) (err error) {
	for node, h := range item.nodes {
		if h.Intact {
			var result outcome
			if result, err = p.copyTo(ctx, p.local, fetchRequest{fileRef: item.fileRef, From: node}); result == fetchStored {
				break
			}
		}
	}
	return err
}
