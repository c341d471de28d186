//go:build released

package messenger

import "github.com/starling-im/starling/client"

// This file replaces watch.go in a build with the client of release 0.3.0.

var listOptions []client.HistoryOption

// watchList opens a user's conversation list as an app does, and passes on each changed entry.
func (r *run) watchList(u *user, changed func(*client.Conversation)) {
	sub, err := u.client.FollowFromHead(r.ctx, client.InboxRoom(u.id))
	if r.failed("subscribe to a list", err) {
		return
	}
	r.workers.Go(func() {
		for e, err := range sub.Events(r.ctx) {
			if !r.failed("receive a list update", err) && e.Detail != nil && e.Detail.Conversation != nil {
				changed(e.Detail.Conversation)
			}
		}
	})
	_, _, err = u.client.Conversations(r.ctx, 0)
	r.failed("read a list", err)
}
