package hook

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/room"
)

// ThreadSource is an optional extension of [Source] for offline events about thread replies.
type ThreadSource interface {
	// ThreadBadge returns room.ThreadBadge of an inbox.
	ThreadBadge(group uint32, inbox room.ID) uint64
	// Muted reports whether an inbox's conversation is muted or archived now.
	Muted(group uint32, inbox room.ID, conversation string) bool
	// Reply returns the preview of a reply for an inbox's user, or false if the reply is deleted or
	// hidden from them. If the room is unreachable, the preview has only Seq. A thread whose Root is 0
	// stands for the room itself.
	Reply(ctx context.Context, inbox room.ID, thread *room.ThreadState, seq uint64) (room.Glimpse, bool)
}

// encodeReply encodes the offline event for an inbox event about a thread. It returns nil unless the
// thread has alerted after the inbox event delivered. payload has the recipient's badge and devices.
func (c *Courier) encodeReply(ctx context.Context, source ThreadSource, inbox room.ID, delivered uint64, e *room.Event, payload data) []byte {
	t := e.Detail.ThreadState
	if t.Alerted <= delivered || c.now().Sub(time.UnixMilli(e.TS)) >= OfflineFor {
		return nil
	}
	for _, seq := range slices.Backward(t.Alerts) {
		if reply, ok := source.Reply(ctx, inbox, t, seq); ok {
			reply = c.namedPreview(ctx, inbox.App, reply)
			payload.Room, payload.Epoch, payload.To, payload.Detail = t.Room, t.Epoch, e.User, &detail{Thread: t.Root}
			payload.Seq, payload.TSMs, payload.User = seq, cmp.Or(int64(reply.TS), e.TS), reply.User
			payload.Type, payload.Content, payload.Preview = reply.Type, reply.Text, room.AlertText(reply.Preview)
			return encodeData(TypePrefix+Offline, e.MsgID, e.TS, payload)
		}
	}
	return nil
}
