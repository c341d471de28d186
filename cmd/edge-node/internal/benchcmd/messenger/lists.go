package messenger

import (
	"time"

	"github.com/starling-im/starling/client"
)

const firstPageSamples = 30

// timeFirstPages reads lists one at a time, before anyone watches them.
func (r *run) timeFirstPages() Histogram {
	var times []time.Duration
	for i := range firstPageSamples {
		began := r.now()
		_, _, err := r.users[i%r.Connected].client.Conversations(r.ctx, 0)
		r.failed("read a list", err)
		times = append(times, r.now()-began)
	}
	return histogramOf(times)
}

// listPage is Client.Conversations for any user. The backend reads for offline users, because a
// handshake for each would take longer than the benchmark.
func (r *run) listPage(u *user, backend *client.Client, before uint64) (list []client.Conversation, next uint64, err error) {
	if u.client != nil {
		return u.client.Conversations(r.ctx, before)
	}
	page, err := backend.Messages(r.ctx, client.InboxRoom(u.id), client.Range{Newest: true, Before: before}, listOptions...)
	for _, e := range page.Events {
		if e.Detail != nil && e.Detail.Conversation != nil {
			list = append(list, *e.Detail.Conversation)
		}
	}
	if page.First > 1 {
		next = page.First
	}
	return list, next, err
}

// isLive reports whether a room's list updates and pushes are timed.
func (r *run) isLive(rm *room) bool {
	return r.MaxLiveMembers == 0 || len(rm.members) <= r.MaxLiveMembers
}
