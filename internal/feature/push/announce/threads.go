package announce

import (
	"cmp"
	"slices"

	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A reply that stays in its thread is in a notice only if it mentions everyone. It then alerts the
// members who do not follow the thread.

// describeReply completes a reply, and reports whether it belongs in the notice.
func (b builder) describeReply(m *peerop.NoticeMessage, by *room.Event) bool {
	if m.Everyone == 0 {
		return false
	}
	root, _ := room.Folded(b.store, replica.DecodeEvent, b.id, m.Thread, room.Range{})
	m.Involved = slices.Concat([]string{root.User}, cmp.Or(root.Detail, &noDetail).Mentions, by.Detail.Mentions)
	return root.Recalled == 0
}

// threadReplies returns the newest replies that show only in the thread of a message.
func (b builder) threadReplies(root uint64) (replies []room.Event) {
	page, _, _ := room.History(b.store, replica.DecodeEvent, b.id, room.Range{Thread: root, Newest: true, Limit: room.MaxUnreadReplies, Bytes: wire.PageBytes})
	for _, reply := range page {
		if !reply.Gone && !inRoom(cmp.Or(reply.Detail, &noDetail)) {
			replies = append(replies, b.events(reply.Seq-1, reply.Seq)...)
		}
	}
	return replies
}

// everMentioned returns the lowest role that any version of a message mentions, or 0.
func (b builder) everMentioned(e *room.Event) room.Role {
	lowest := e.Detail.Everyone
	message, _ := room.Folded(b.store, replica.DecodeEvent, b.id, e.Seq, room.Range{})
	for _, seq := range message.Edits {
		for _, edit := range b.events(seq-1, seq) {
			if role := edit.Detail.Everyone; role != 0 {
				lowest = min(role, cmp.Or(lowest, role))
			}
		}
	}
	return lowest
}
