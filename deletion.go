package starling

import (
	"context"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// webhooksHear is how long a deleted room waits for webhooks that have yet to hear of it.
	webhooksHear = 7 * 24 * time.Hour
	// scrubAfter is how long what was removed may be on disks: a scrub rewrites all of a group, so
	// that what goes meanwhile goes with it.
	scrubAfter = time.Hour
)

func deleted(id room.ID) error {
	return wire.Errorf(wire.CodeDeleted, "room %q was deleted", id.Room)
}

// removeDeleted has go all that there is of a deleted room in a group that this node leads, once
// everyone has heard that it is over; until then it reports false.
func (n *Node) removeDeleted(ctx context.Context, group uint32, i room.Info) (removed bool, err error) {
	if i.State.Removed() {
		return true, nil
	}
	if _, err = n.sendWait(ctx, room.EraseRoom(i)); err != nil { // a backup may have it
		return false, err
	}
	ready := false
	err = n.host.Read(group, func(r consensusReader) {
		ready = room.Removable(r, i, n.env.Now().Add(-webhooksHear).UnixMilli())
	})
	if err != nil || !ready {
		return false, err
	}
	n.log.Info("audit: a deleted room is removed", "app", i.ID.App, "room", i.ID.Room)
	return true, n.empty(ctx, group, i.ID)
}

// empty removes what a group has of an inbox or a deleted room, in steps.
func (n *Node) empty(ctx context.Context, group uint32, id room.ID) error {
	for {
		ack, err := n.proposeWait(ctx, group, room.Command{ID: id, Kind: room.Remove})
		if err != nil || ack.Seq == 0 {
			return err
		}
	}
}

// scrub orders all replicas of a group to remove from their disks what was removed some time ago.
func (r *retention) scrub(ctx context.Context, group uint32) {
	since := int64(0)
	_ = r.host.Read(group, func(v consensusReader) { since = room.Litter(v) })
	if since == 0 || r.env.Now().Sub(time.UnixMilli(since)) < scrubAfter/r.hurry {
		return
	}
	if err := (*scrubber)(r).order(ctx, group); err != nil {
		r.log.Debug("a scrub could not be ordered", "group", group, "err", err)
	}
}
