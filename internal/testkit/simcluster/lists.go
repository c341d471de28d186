package simcluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/starling-im/starling/client"
)

// UuidOf returns a user ID of realistic length.
func UuidOf(n int) string { return fmt.Sprintf("%08x-1b2c-4d3e-8f40-5a6b7c8d9e0f", n) }

// StoredInboxHead returns the head of a user's inbox, without first writing new messages to it.
func StoredInboxHead(t *testing.T, c *client.Client, user string) uint64 {
	page, err := c.History(t.Context(), client.InboxRoom(user), 0, 1, client.Linearizable(), client.Derived())
	OK(t, err)
	return page.Head
}

// Conversations returns the entries of a user's inbox, newest first.
func Conversations(t *testing.T, c *client.Client, user string) string {
	t.Helper()
	page, err := c.Messages(t.Context(), client.InboxRoom(user), client.Range{Newest: true}, client.Linearizable())
	OK(t, err)
	var all []string
	for i := range page.Events {
		is := page.Events[len(page.Events)-1-i].Detail.Conversation
		last := ""
		if is.Last != nil {
			last = is.Last.Text
		}
		all = append(all, fmt.Sprintf("%s: %q, %d unread, %d for them", is.Room, last, is.Unread, len(is.Mentions)))
	}
	return strings.Join(all, "; ")
}

// Texts returns a room's messages as a client sees them, reading two at a time.
func Texts(t *testing.T, c *client.Client, room string) string {
	t.Helper()
	var all []string
	for in, more := (client.Range{Newest: true, Limit: 2}), true; more; {
		page, err := c.Messages(t.Context(), room, in, client.Linearizable())
		OK(t, err)
		for i := range page.Events {
			all = append(all, page.Events[len(page.Events)-1-i].Content)
		}
		more = page.First > 1 && page.First != in.Before // otherwise nothing earlier exists or is visible
		in.Before = page.First
	}
	slices.Reverse(all)
	return strings.Join(all, " ")
}

// KeptIn returns a user whose inbox is in the group of a region.
func (w *World) KeptIn(region string) string {
	dir := w.First().Directory()
	home, err := dir.Locate("demo", "~"+region+"/any")
	OK(w.T, err)
	for n := 0; ; n++ {
		user := fmt.Sprint("user", n)
		if at, _ := dir.Locate("demo", client.InboxRoom(user)); at == home {
			return user
		}
	}
}

// AsServer connects as the demo app's server.
func (w *World) AsServer() *client.Client {
	was := w.ActAs
	defer func() { w.ActAs = was }()
	w.ActAs = "*"
	return w.Dial("server", 0)
}

// ListView is a conversation list that a device keeps current.
type ListView struct {
	mu      sync.Mutex
	byRoom  map[string]client.Conversation
	updates int
}

func (v *ListView) apply(changed []client.Conversation) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, c := range changed {
		if v.byRoom[c.Room], v.updates = c, v.updates+1; c.Role == client.RoleOutsider {
			delete(v.byRoom, c.Room)
		}
	}
}

func (v *ListView) Entries() []client.Conversation {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Collect(maps.Values(v.byRoom))
}

func (v *ListView) Received() int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.updates
}

// WatchLive keeps a user's live list, until the client closes.
func WatchLive(ctx context.Context, c *client.Client, user string) *ListView {
	v := &ListView{byRoom: map[string]client.Conversation{}}
	go followInbox(ctx, func(client.Event) {}, func() (*client.Follow, error) {
		return c.FollowFromHead(ctx, client.InboxRoom(user), client.WithConversations(v.Entries(), v.apply))
	})
	return v
}

// WatchStored keeps a list as released clients do: from a page, and the inbox's events after it.
func WatchStored(ctx context.Context, c *client.Client, user string) *ListView {
	v := &ListView{byRoom: map[string]client.Conversation{}}
	each := func(e client.Event) { v.apply(EntriesOf([]client.Event{e})) }
	go followInbox(ctx, each, func() (*client.Follow, error) {
		page, err := c.Messages(ctx, client.InboxRoom(user), client.Range{Newest: true})
		if err != nil {
			return nil, err
		}
		v.apply(EntriesOf(page.Events))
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

// EntriesOf returns the conversation list entries in events.
func EntriesOf(events []client.Event) (list []client.Conversation) {
	for _, e := range events {
		if e.Detail != nil && e.Detail.Conversation != nil {
			list = append(list, *e.Detail.Conversation)
		}
	}
	return list
}

// DescribeList formats the entries of the given rooms, or of all, in the order of their names.
func DescribeList(list []client.Conversation, rooms ...string) string {
	var all []string
	for _, c := range list {
		if len(rooms) == 0 || slices.Contains(rooms, c.Room) {
			all = append(all, Entry(c.Room, c.Unread, c.Mentions, c.Last))
		}
	}
	slices.Sort(all)
	return strings.Join(all, "\n    ")
}
