package retention

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// A group's scrubs reach only its current replicas. Any other node may have a former replica, or
// node-local records such as finished pending sends. The directory does not say which nodes do, so
// an erasure is purged only when every node that serves the app has confirmed it.

// describeDisks handles admin.Disks.
func (s *Service) describeDisks(ctx context.Context, _ relay.Peer, a admin.DisksArgs) ([]admin.DiskInfo, error) {
	c, answers := s.cfg.Cluster, s.gatherPurges(ctx, nil).nodes
	disks := []admin.DiskInfo{}
	for _, node := range c.NodeNames() {
		revoked := c.State().IsRevoked(node)
		if !revoked && !c.Serves(node, a.App) {
			continue
		}
		answer, answered := answers[node]
		disk := admin.DiskInfo{Node: node, Unpurged: unpurgedFor(answer, a.App)}
		for _, r := range answer.Replicas {
			disk.Held = append(disk.Held, r.Group)
		}
		switch {
		case revoked:
			disk = admin.DiskInfo{Node: node, State: admin.DiskRevoked}
		case !answered:
			disk.State = admin.DiskOffline
		case answer.Unpurged == nil:
			disk.State = admin.DiskOutdated
		}
		disks = append(disks, disk)
	}
	return disks, nil
}

// BeforeConfirmingPurge registers a function that applies the erasures so far to data outside the store.
// It returns the apps for which it failed, or an error if that may be any. The node does not confirm their
// purges. Call it before the node runs.
func (s *Service) BeforeConfirmingPurge(purge func(context.Context) ([]string, error)) {
	s.purges = append(s.purges, purge)
}

// ErasedSince reads an app's erasure log from a time on.
func (s *Service) ErasedSince(ctx context.Context, app string, since time.Time) (room.Erased, error) {
	return s.log.Since(ctx, app, since)
}

// unpurgedFor returns a node's Unpurged as it concerns one app, or all if app is empty.
func unpurgedFor(node peerop.NodePurges, app string) []uint32 {
	failed := slices.Contains(node.UnpurgedApps, app) || app == "" && len(node.UnpurgedApps) > 0
	if failed && !slices.Contains(node.Unpurged, 0) {
		return append(slices.Clone(node.Unpurged), 0)
	}
	return node.Unpurged
}

// fillUnpurged sets UnpurgedApps, and Unpurged, which is then not nil.
func (s *Service) fillUnpurged(ctx context.Context, node *peerop.NodePurges) error {
	host := s.cfg.Replicas.Host()
	groups, err := host.Unpurged()
	if err != nil {
		return cluster.WireError(err)
	}
	due, err := host.Note(localScrubKey(0))
	ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout*3/4) // an unreachable log must not cost the answer
	defer cancel()
	remains := due != nil
	for _, purge := range s.purges {
		apps, failure := purge(ctx)
		node.UnpurgedApps, remains = append(node.UnpurgedApps, apps...), remains || failure != nil
	}
	if remains && !slices.Contains(groups, 0) {
		groups = append(groups, 0)
	}
	node.Unpurged = append([]uint32{}, groups...)
	return err
}

// hasLostScrubs reports whether a replica counts fewer scrubs than this node has completed, as after a
// recovery with loss. The next ones would count as done unless the record is reset.
func (s *Service) hasLostScrubs(info admin.ScrubbedInfo) (lost bool) {
	if info.Done > info.Wanted {
		// An unreadable replica has no count.
		_ = s.cfg.Replicas.Read(info.Group, func(r consensus.Reader) { lost = room.Scrubs(r) < info.Done })
	}
	return lost
}

// localErasure counts the erasures that need a scrub of the node-local records. They share one record,
// which a scrub may delete only if no erasure has come since it began.
type localErasure struct {
	mu    sync.Mutex
	count uint64
}

func (l *localErasure) current() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.count
}

func (l *localErasure) ifUnchanged(count uint64, fn func() error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.count != count {
		return nil
	}
	return fn()
}

// scheduleScrubWithoutReplicas has the node-local records scrubbed after an erasure, unless the scrub of
// a replica will cover them.
func (s *Service) scheduleScrubWithoutReplicas() {
	host := s.cfg.Replicas.Host()
	held, err := host.Held()
	if slices.ContainsFunc(held, func(group uint32) bool { return group != 0 }) {
		return
	}
	s.localErasure.mu.Lock()
	s.localErasure.count++
	s.localErasure.mu.Unlock()
	if err == nil {
		err = host.Keep(consensus.Note{Key: localScrubKey(0), Value: []byte{1}})
	}
	if err != nil {
		s.cfg.Log.Warn("cannot schedule the purge of node-local records", "err", err)
	}
}
