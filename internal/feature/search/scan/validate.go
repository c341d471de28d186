package scan

import (
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// One step of catching up reads at most this many events and bytes.
	catchUpEvents = 256
	catchUpBytes  = 256 << 10
	// maxCatchUp is how many new events for each cached segment are worth reading to keep the segment.
	maxCatchUp = 8 * segmentBlocks * blockEvents
)

// validate brings an entry closer to a room's state, and reports whether its blocks are now correct for it.
// It drops all blocks if the room has another history: after a move, a recovery with loss, a restore,
// or a removal and re-creation.
func (c *cache) validate(r room.Reader, e *entry, state *room.State) bool {
	same := len(e.segments) > 0 && e.epoch == state.Epoch && e.stay == state.Stay && e.head <= state.Head
	switch {
	case same && e.head == state.Head && e.msgID == state.MsgID():
		return true
	case same && e.head < state.Head && state.Head-e.head <= uint64(len(e.segments))*maxCatchUp && c.catchUp(r, e):
		return e.head == state.Head
	}
	c.drop(e)
	e.epoch, e.stay, e.head, e.msgID = state.Epoch, state.Stay, state.Head, state.MsgID()
	return true
}

// catchUp drops the blocks that the next events have outdated. It returns false if the
// entry's head is not in the room's history.
func (c *cache) catchUp(r room.Reader, e *entry) bool {
	events := room.Read(r, e.key.id, e.head-1, catchUpEvents, catchUpBytes)
	if len(events) < 2 {
		return false
	}
	if known, err := wire.DecodeEvent(events[0]); err != nil || known.MsgId != e.msgID {
		return false
	}
	c.dropBlock(e, blockOf(e.head+1)) // it was not full
	for _, b := range events[1:] {
		switch room.Kind(wire.EventKind(b)) {
		// A deletion cannot cause a miss, but the hashes of deleted words should not stay in memory.
		case room.Edit, room.Pin, room.Recall, room.Expire:
			change, err := wire.DecodeEvent(b)
			first := change.GetDetail().GetTargetSeq()
			if err != nil || first == 0 {
				return false
			}
			for n := blockOf(first); n <= blockOf(max(first, change.Detail.UptoSeq)); n++ {
				c.dropBlock(e, n)
			}
		}
	}
	last, err := wire.DecodeEvent(events[len(events)-1])
	if err != nil {
		return false
	}
	e.head, e.msgID = last.Seq, last.MsgId
	return true
}
