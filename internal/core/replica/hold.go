package replica

import (
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// HoldEvents makes this node refuse new events for a group, with a retryable error, until
// [Replicas.ReleaseEvents] or for at most the given time. Commands that maintain rooms still pass.
func (r *Replicas) HoldEvents(group uint32, limit time.Duration) {
	r.held.Store(group, time.Now().Add(limit))
}

// ReleaseEvents ends [Replicas.HoldEvents].
func (r *Replicas) ReleaseEvents(group uint32) { r.held.Delete(group) }

// MarkSearched records that all rooms that a recovered group may have lost are accounted for. It
// applies on this node until the directory, which may be unavailable, confirms the recovery.
func (r *Replicas) MarkSearched(group uint32, epoch uint64) { r.searched.Store(group, epoch) }

// UnconfirmedEpoch returns the epoch of a group's last recovery if the directory has not confirmed that, or 0.
func (r *Replicas) UnconfirmedEpoch(group uint32) uint64 {
	current, epoch := r.cfg.Cluster.Copy(), r.Host().Epoch(group)
	if group == 0 {
		epoch = max(epoch, max(current.Epoch, 1)-1)
	}
	if epoch <= current.State.ConfirmedEpoch(group) || current.State.Level() < directory.LevelRelease05 {
		return 0
	}
	return epoch
}

// MayHaveRevived reports whether a recovered ordinary group may still have copies of rooms that had left it,
// and no operator has accepted that.
func (r *Replicas) MayHaveRevived(group uint32) bool {
	epoch := r.UnconfirmedEpoch(group)
	_, ofSite := r.cfg.Cluster.State().SiteOfGroup(group)
	searched, _ := r.searched.Load(group)
	return epoch != 0 && !ofSite && searched != epoch
}

// creationWaits reports whether a recovery may have lost the way to a room that a group does not have.
func (r *Replicas) creationWaits(group uint32) bool {
	epoch := r.UnconfirmedEpoch(group)
	if epoch == 0 && r.UnconfirmedEpoch(0) == 0 || group == 0 {
		return false
	}
	_, ofSite := r.cfg.Cluster.State().SiteOfGroup(group)
	searched, _ := r.searched.Load(group)
	return !ofSite && (searched != epoch || r.UnconfirmedEpoch(0) != 0)
}

func (r *Replicas) checkHeld(group uint32, command []byte) error {
	until, held := r.held.Load(group)
	if held = held && time.Now().Before(until.(time.Time)); !held && !r.creationWaits(group) {
		return nil
	}
	c, err := room.DecodeCommand(command)
	switch {
	case err != nil || c.Kind >= room.Claim:
	case held:
		return wire.Errorf(wire.CodeOverloaded, "group %d was recovered, and is checking which of its rooms have moved", group).After(cluster.RetryDelay)
	case r.leads(group) && r.wouldCreate(group, c.ID):
		return wire.Errorf(wire.CodeOverloaded, "room %q may exist in an unreachable group, so new rooms wait after the recovery; an operator can end that with edge-node groups confirm-loss", c.ID.Room).After(time.Second)
	}
	return nil
}

// wouldCreate reports whether a group knows nothing of a room. The cluster's own rooms never move by themselves.
func (r *Replicas) wouldCreate(group uint32, id room.ID) (unknown bool) {
	if id.App == directory.SystemApp || slices.ContainsFunc(room.Parties(id.Room), room.OfMesh) {
		return false
	}
	_ = r.Read(group, func(store consensus.Reader) { // the proposal fails too
		_, exists := room.Load(store, id)
		_, moved := room.Moved(store, id)
		unknown = !exists && !moved
	})
	return unknown
}
