package drain

import (
	"context"
	"crypto/rand"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/atomicfile"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/wire"
)

// LeftFile marks the data folder of a node that has left the cluster. Nothing in that
// folder is of use any more.
const LeftFile = "left"

const (
	// leavePollInterval is how often a leaving node checks what it still holds.
	leavePollInterval = time.Second
	// deregisterTimeout bounds a leaving node's wait for the directory group.
	deregisterTimeout = 10 * time.Second
	// leavePurgeTimeout bounds its wait for the purge of its former replicas, which a full disk can prevent.
	leavePurgeTimeout = 10 * time.Minute
)

// leaving reports whether the directory says that this node is to leave.
func (d *Drainer) leaving() bool {
	self, _ := d.cluster.State().Node(d.cluster.Node)
	return self.Leaving
}

// assignedGroups returns the groups in which the directory gives this node a replica.
func (d *Drainer) assignedGroups() (ids []uint32) {
	for _, g := range d.cluster.AllGroups() {
		if r := g.Replicas(); hasReplica(d.cluster.Node, r.Voters, r.Learners) {
			ids = append(ids, g.ID)
		}
	}
	return ids
}

// drainWhenVacated starts the drain once this node is to leave and holds no more data.
// The leaders of its groups move its replicas, so a restart does not affect progress.
func (d *Drainer) drainWhenVacated(ctx context.Context) {
	d.resumeMembership(ctx)
	ticker := time.NewTicker(leavePollInterval)
	defer ticker.Stop()
	for occupied := time.Now(); ; {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		if !d.leaving() || len(d.assignedGroups()) > 0 || d.cfg.PendingSends() > 0 {
			occupied = time.Now()
			continue
		}
		purged := d.isPurged()
		if !purged && time.Since(occupied) < leavePurgeTimeout {
			continue
		}
		if !purged && !d.Draining() {
			d.log.Warn("the node leaves although its disk still has former replicas; wipe the data folder")
		}
		err := d.cfg.HandOffFiles(ctx)
		if err == nil {
			err = d.start(ctx, directory.SystemApp, 0, false)
		}
		if err != nil {
			d.log.Warn("the node is leaving but cannot drain yet", "err", err)
		}
	}
}

// isPurged reports whether the disk has nothing of any room's replica. No erasure reaches a node that has left.
func (d *Drainer) isPurged() bool {
	host := d.cfg.Replicas.Host()
	held, heldErr := host.Held()
	unpurged, err := host.Unpurged()
	hasRooms := slices.ContainsFunc(held, func(group uint32) bool { return group != 0 })
	return errors.Join(heldErr, err) == nil && !hasRooms && len(unpurged) == 0
}

// deregister removes a leaving node from the directory. A node that was forced to leave
// with replicas is revoked instead, so that they are rebuilt elsewhere.
func (d *Drainer) deregister(ctx context.Context) error {
	if !d.leaving() || d.staying() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, deregisterTimeout)
	defer cancel()
	markLeft := func() error { return atomicfile.WriteSync(filepath.Join(d.cfg.DataDir, LeftFile), nil) }
	change := directory.Change{RevokeNode: d.cluster.Node}
	if len(d.assignedGroups()) == 0 {
		// Other nodes may drop this one before it hears that the change was committed.
		// A folder without replicas is useless either way, so mark it first.
		if err := markLeft(); err != nil {
			return err
		}
		change = directory.Change{DeleteNode: d.cluster.Node}
	}
	id := rand.Text() // the same for all retries
	for {
		err := d.cfg.Directory.Change(ctx, id, directory.SystemApp, change)
		if err == nil || wire.Code(err) == wire.CodeNotFound {
			return markLeft()
		}
		if !wire.AsError(err).Retryable || ctx.Err() != nil {
			return err
		}
		backoff.Sleep(ctx, cluster.RetryDelay)
	}
}
