package erase

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/wire"
)

// purges is what is known of the disks. It is kept between polls, since a node may miss one.
type purges struct {
	wanted map[uint32]uint64 // the scrub that each group's replicas must complete
	listed []Replica         // the replicas when the erasure began
	done   map[Replica]bool
	disks  map[string]admin.DiskInfo // each node's last answer; nil until the cluster has answered
}

func newPurges(groups []group, wanted map[uint32]uint64) *purges {
	p := &purges{wanted: wanted, done: map[Replica]bool{}}
	for _, g := range groups {
		if _, ordered := wanted[g.ID]; !ordered {
			continue
		}
		for _, node := range nodesOf(g) {
			p.listed = append(p.listed, Replica{g.ID, node})
		}
	}
	return p
}

// awaitDisks waits until no disk has removed data of an app, or ctx ends.
func (l *Left) awaitDisks(ctx context.Context, m Mesh, app string, p *purges) error {
	for {
		err := p.poll(ctx, m, app)
		if err != nil && !silent(err) {
			return err
		}
		l.Waiting, l.Outdated, l.Revoked = p.waiting(), p.nodesThatAre(admin.DiskOutdated), p.nodesThatAre(admin.DiskRevoked)
		if err == nil && len(l.Waiting) == 0 {
			return nil
		}
		if pause(ctx) {
			continue
		}
		if len(l.Waiting) == 0 { // the report would look complete
			return err
		}
		return nil
	}
}

func (p *purges) poll(ctx context.Context, m Mesh, app string) error {
	replicas, err := ask(ctx, m, admin.ScrubProgress, admin.NoArgs{})
	if err != nil {
		return err
	}
	for _, r := range replicas {
		p.done[Replica{r.Group, r.Node}] = r.Done >= p.wanted[r.Group]
	}
	disks, err := ask(ctx, m, admin.Disks, admin.DisksArgs{App: app})
	if wire.Code(err) == wire.CodeNotFound { // from an earlier release
		disks, err = p.outdatedDisks(), nil
	}
	if err != nil {
		return err
	}
	earlier := p.disks
	p.disks = map[string]admin.DiskInfo{}
	for _, disk := range disks {
		if last, known := earlier[disk.Node]; known && disk.State == admin.DiskOffline {
			disk = last
		}
		p.disks[disk.Node] = disk
	}
	return nil
}

// outdatedDisks stands in for the answer of a release without admin.Disks.
func (p *purges) outdatedDisks() []admin.DiskInfo {
	held := map[string][]uint32{}
	for _, r := range p.listed {
		held[r.Node] = append(held[r.Node], r.Group)
	}
	var disks []admin.DiskInfo
	for node, groups := range held {
		disks = append(disks, admin.DiskInfo{Node: node, State: admin.DiskOutdated, Held: groups})
	}
	return disks
}

// waiting returns the replicas, present and former, that are not known to be purged.
func (p *purges) waiting() (all []Replica) {
	for _, r := range p.listed {
		// The list of a node that answers is newer: the replica may have moved away since.
		if disk, known := p.disks[r.Node]; !p.done[r] && (!known || disk.State == admin.DiskOffline) {
			all = append(all, r)
		}
	}
	for node, disk := range p.disks {
		isOfNode := func(r Replica) bool { return r.Node == node }
		if disk.State == admin.DiskOffline && !slices.ContainsFunc(all, isOfNode) {
			all = append(all, Replica{0, node})
		}
		for _, group := range disk.Held {
			if _, ordered := p.wanted[group]; ordered && !p.done[Replica{group, node}] {
				all = append(all, Replica{group, node})
			}
		}
		for _, group := range disk.Unpurged {
			all = append(all, Replica{group, node})
		}
	}
	slices.SortFunc(all, func(a, b Replica) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Node, b.Node))
	})
	return slices.Compact(all)
}

func (p *purges) nodesThatAre(state string) (nodes []string) {
	for _, node := range slices.Sorted(maps.Keys(p.disks)) {
		if p.disks[node].State == state {
			nodes = append(nodes, node)
		}
	}
	return nodes
}
