package attachment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
)

// sendGrace is how long after an upload its message may be in flight, although an earlier one is deleted.
const sendGrace = 10 * time.Minute

// moveToReplicas hands a file to the replicas of its room, and deletes it here once each of them has
// verified its copy. A leaving node deletes nothing, and needs only a majority of the voters.
func (p *repairPass) moveToReplicas(ctx context.Context, item repairItem) error {
	version := p.cfg.Cluster.State().Version()
	g, self := p.likelyGroup(item.id()), p.local.node
	replicas, local := replicasOf(g), p.from == p.local
	if len(replicas) == 0 || local && slices.Contains(replicas, self) {
		return errPlacementChanged
	}
	if !p.leaving && slices.ContainsFunc(replicas, func(node string) bool { return !p.cfg.Cluster.Reachable(node) }) {
		return p.fillReplicas(ctx, item) // verifying would be wasted, since this copy must stay
	}
	if key := (handoffKey{fmt.Sprint(replicas, item.record.Since), fmt.Sprint(item.fileRef)}); p.leaving {
		return p.handOffOnce(key, func() error { return p.handOffFile(ctx, item, g) })
	}
	// A store that the room's rule excludes cannot keep an upload until its message is sent.
	excluded := !local || !p.mayStore(self, g)
	req := fetchRequest{fileRef: item.fileRef, Handoff: true, Unsent: excluded}
	var failed error
	for i, node := range replicas {
		if req.From = p.from.node; p.cfg.Cluster.BeyondUplink(node) {
			req.From = self // a site reads the bucket through this node
		}
		req.Count = i == 0 && (!local || accountant(item.nodes) == self)
		result, err := p.requestFetch(ctx, node, req)
		if result == fetchUnreferenced && excluded && local && p.age(item.record.Since) > sendGrace && p.checkSameRoom(ctx, item.record) == nil {
			break // a review may not be able to read the room from this region
		}
		if failed = cmp.Or(failed, err); err == nil && result != fetchStored {
			return nil
		}
	}
	if failed != nil {
		return failed
	}
	if !excluded {
		p.keepAtSite(ctx, item.record)
	}
	// Two nodes with different views must not each delete their copy because the other has one.
	return p.release(ctx, item, func() bool {
		return p.cfg.Cluster.State().Version() == version && p.likelyGroup(item.id()).ID == g.ID
	})
}

var errPlacementChanged = errors.New("the room's replicas are changing")

// handOffOnce skips the files that an earlier call of HandOff has completed.
func (p *repairPass) handOffOnce(key handoffKey, handOff func() error) error {
	p.mu.Lock()
	done := p.handedOff[key]
	p.mu.Unlock()
	if done {
		return nil
	}
	err := handOff()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.handedOff[key] = err == nil
	return err
}

// handOffFile gives a file of a leaving node to the replicas of its room.
func (p *repairPass) handOffFile(ctx context.Context, item repairItem, g directory.Group) (failed error) {
	voters := 0
	for _, node := range replicasOf(g) {
		result, err := p.requestFetch(ctx, node, fetchRequest{fileRef: item.fileRef, From: p.local.node, Handoff: true, Unsent: true})
		if failed = cmp.Or(failed, err); err == nil && result != fetchStored {
			return nil // the file is not needed, or this copy is useless
		}
		if err == nil && slices.Contains(g.Replicas().Voters, node) {
			voters++
		}
	}
	if voters >= majority(g) {
		return nil
	}
	return failed
}

// moveToBucket copies a file to the bucket, and deletes it here once it has read it back from there.
func (p *repairPass) moveToBucket(ctx context.Context, item repairItem) (moved bool, _ error) {
	self := p.local.node
	req := fetchRequest{fileRef: item.fileRef, From: self, Unsent: p.leaving}
	if _, err := p.bucket.files.Intact(ctx, item.id(), item.File); err != nil {
		// One node uploads: the first replica that can, or else any other node that has the file.
		for _, node := range replicasOf(item.group) {
			if node == self {
				break
			}
			if item.nodes[node].Intact && !p.survey.settings[node].BucketDown {
				return false, nil
			}
		}
		if result, err := p.copyTo(ctx, p.bucket, req); result != fetchStored {
			return false, err
		}
	}
	req.Handoff = true
	if result, err := p.copyTo(ctx, p.bucket, req); result != fetchStored {
		return false, err
	}
	return true, p.release(ctx, item, func() bool { return p.migrates(p.likelyGroup(item.id())) })
}

// release deletes a file from the store of the pass, if the reason for that is still valid.
func (p *repairPass) release(ctx context.Context, item repairItem, valid func() bool) error {
	unlock, err := p.lockContent(ctx, item.fileRef)
	if err != nil {
		return err
	}
	defer unlock()
	if !valid() {
		return errPlacementChanged
	}
	return p.from.files.Release(ctx, item.record)
}
