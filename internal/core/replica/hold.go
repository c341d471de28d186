package replica

import (
	"time"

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

func (r *Replicas) checkHeld(group uint32, command []byte) error {
	until, held := r.held.Load(group)
	if !held || time.Now().After(until.(time.Time)) {
		return nil
	}
	if c, err := room.DecodeCommand(command); err != nil || c.Kind >= room.Claim {
		return nil
	}
	return wire.Errorf(wire.CodeOverloaded, "group %d was recovered, and is checking which of its rooms have moved", group).After(cluster.RetryDelay)
}
