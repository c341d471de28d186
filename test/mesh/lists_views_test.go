package mesh_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/starling-im/starling/client"
)

// listView is a conversation list that a device keeps current.
type listView struct {
	mu      sync.Mutex
	byRoom  map[string]client.Conversation
	updates int
}

func (v *listView) apply(changed []client.Conversation) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, c := range changed {
		if v.byRoom[c.Room], v.updates = c, v.updates+1; c.Role == client.RoleOutsider {
			delete(v.byRoom, c.Room)
		}
	}
}

func (v *listView) entries() []client.Conversation {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Collect(maps.Values(v.byRoom))
}

func (v *listView) received() int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.updates
}

// watchLive keeps a user's live list, until the client closes.
func watchLive(ctx context.Context, c *client.Client, user string) *listView {
	v := &listView{byRoom: map[string]client.Conversation{}}
	go followInbox(ctx, func(client.Event) {}, func() (*client.Follow, error) {
		return c.FollowFromHead(ctx, client.InboxRoom(user), client.WithConversations(v.entries(), v.apply))
	})
	return v
}

// watchStored keeps a list as released clients do: from a page, and the inbox's events after it.
func watchStored(ctx context.Context, c *client.Client, user string) *listView {
	v := &listView{byRoom: map[string]client.Conversation{}}
	each := func(e client.Event) { v.apply(entriesOf([]client.Event{e})) }
	go followInbox(ctx, each, func() (*client.Follow, error) {
		page, err := c.Messages(ctx, client.InboxRoom(user), client.Range{Newest: true})
		if err != nil {
			return nil, err
		}
		v.apply(entriesOf(page.Events))
		return c.Follow(ctx, client.InboxRoom(user), page.Head)
	})
	return v
}

// followInbox subscribes again whenever the position is lost.
func followInbox(ctx context.Context, each func(client.Event), subscribe func() (*client.Follow, error)) {
	for {
		f, err := subscribe()
		for err == nil {
			var e client.Event
			if e, err = f.Next(ctx); err == nil {
				each(e)
			}
		}
		if !errors.As(err, new(*client.EpochChanged)) && !errors.As(err, new(*client.TooFar)) {
			return
		}
	}
}

func entriesOf(events []client.Event) (list []client.Conversation) {
	for _, e := range events {
		if e.Detail != nil && e.Detail.Conversation != nil {
			list = append(list, *e.Detail.Conversation)
		}
	}
	return list
}

// pagedList returns all pages of a list, the latest change first, and its badge.
func pagedList(t *testing.T, c *client.Client, user string, limit int, options ...client.HistoryOption) (list []client.Conversation, badge int) {
	t.Helper()
	for in := (client.Range{Newest: true, Limit: limit}); ; {
		page, err := c.Messages(t.Context(), client.InboxRoom(user), in, options...)
		ok(t, err)
		slices.Reverse(page.Events)
		list, badge = append(list, entriesOf(page.Events)...), badge+int(page.Unread)
		if in.Before = page.First; page.First <= 1 {
			return list, badge
		}
	}
}

// describeList formats the entries of the given rooms, or of all, in the order of their names.
func describeList(list []client.Conversation, rooms ...string) string {
	var all []string
	for _, c := range list {
		if len(rooms) == 0 || slices.Contains(rooms, c.Room) {
			all = append(all, entry(c.Room, c.Unread, c.Mentions, c.Last))
		}
	}
	slices.Sort(all)
	return strings.Join(all, "\n    ")
}
