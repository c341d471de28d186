package messenger

import "github.com/starling-im/starling/client"

// listOptions read a list as Client.Conversations does.
var listOptions = []client.HistoryOption{client.Derived()}

// watchList opens a user's conversation list as an app does, and passes on each changed entry.
func (r *run) watchList(u *user, changed func(*client.Conversation)) {
	first, _, err := u.client.Conversations(r.ctx, 0)
	if r.failed("read a list", err) {
		return
	}
	sub, err := u.client.FollowFromHead(r.ctx, client.InboxRoom(u.id), client.WithConversations(first, func(list []client.Conversation) {
		for i := range list {
			changed(&list[i])
		}
	}))
	if r.failed("subscribe to a list", err) {
		return
	}
	r.workers.Go(func() {
		for _, err := range sub.Events(r.ctx) {
			r.failed("receive an inbox event", err)
		}
	})
}
