package replica

import (
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// checkLifted keeps text out of the log of a group that has lost its residency policy. The group has no
// rooms, but a sender with an outdated location may still address it.
func (r *Replicas) checkLifted(group uint32, command []byte) error {
	if g, _ := r.cfg.Cluster.State().Group(group); !g.Lifted() {
		return nil
	}
	c, err := room.DecodeCommand(command)
	if isMaintenance := c.Kind >= room.Claim && c.Kind != room.Adopt; err != nil || isMaintenance {
		return err
	}
	var state room.State
	_ = r.Read(group, func(reader consensus.Reader) { state, _ = room.Load(reader, c.ID) })
	if state.Deleted {
		return cluster.RoomDeleted(c.ID)
	}
	return wire.Errorf(wire.CodeStale, "room %q is not in group %d, whose region is closed", c.ID.Room, group)
}
