package messaging_test

import (
	"slices"
	"testing"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// pagedList returns all pages of a list, the latest change first, and its badge.
func pagedList(t *testing.T, c *client.Client, user string, limit int, options ...client.HistoryOption) (list []client.Conversation, badge int) {
	t.Helper()
	for in := (client.Range{Newest: true, Limit: limit}); ; {
		page, err := c.Messages(t.Context(), client.InboxRoom(user), in, options...)
		ok(t, err)
		slices.Reverse(page.Events)
		list, badge = append(list, simcluster.EntriesOf(page.Events)...), badge+int(page.Unread)
		if in.Before = page.First; page.First <= 1 {
			return list, badge
		}
	}
}
