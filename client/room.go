package client

import (
	"context"
	"io"
	"slices"
)

// Subscription yields the events of one room in order. It is the standard name of Follow.
type Subscription = Follow

// SubscribeOption changes where a Subscription starts and what it delivers.
type SubscribeOption = FollowOption

// After starts a subscription after the event with that seq. 0 is the room's beginning.
func After(seq uint64) SubscribeOption {
	return func(f *Follow) { f.fromHead, f.last, f.head = false, seq, seq }
}

// Room has the everyday operations on one room. Those that return an Ack wait for it like
// Client.Publish, and fail with a *Rejected or an *Unknown. Use Client.Room.
type Room struct {
	c  *Client
	id string
}

// Room returns the room with that ID. It makes no request.
func (c *Client) Room(id string) Room { return Room{c, id} }

// ID returns the room's ID.
func (r Room) ID() string { return r.id }

// Subscribe returns once a node has confirmed the subscription. It delivers only new events, unless
// an option is After. ctx limits only this call: close the Subscription to end it.
func (r Room) Subscribe(ctx context.Context, options ...SubscribeOption) (*Subscription, error) {
	return r.c.FollowFromHead(ctx, r.id, options...)
}

// History returns a page of messages in their current state, as Client.Messages does.
func (r Room) History(ctx context.Context, in Range, options ...HistoryOption) (Page, error) {
	return r.c.Messages(ctx, r.id, in, options...)
}

// Send sends a text message.
func (r Room) Send(ctx context.Context, text string) (Ack, error) {
	return r.SendMessage(ctx, Message{Content: text})
}

// SendMessage sends m to this room, whatever m.Room is. Its Detail makes it a reply, puts it into a
// thread or attaches files.
func (r Room) SendMessage(ctx context.Context, m Message) (Ack, error) {
	m.Room = r.id
	return r.c.Publish(ctx, m)
}

func (r Room) command(ctx context.Context, kind Kind, d Detail) (Ack, error) {
	return r.SendMessage(ctx, Message{Kind: kind, Detail: &d})
}

// Edit replaces the text of one of the user's messages.
func (r Room) Edit(ctx context.Context, seq uint64, text string) (Ack, error) {
	return r.SendMessage(ctx, Message{Kind: KindEdit, Content: text, Detail: &Detail{Target: seq}})
}

// Delete deletes a message for everyone. The event has KindRecall; KindDelete deletes a room.
func (r Room) Delete(ctx context.Context, seq uint64) (Ack, error) {
	return r.command(ctx, KindRecall, Detail{Target: seq})
}

// React adds the user's reaction, such as an emoji, to a message.
func (r Room) React(ctx context.Context, seq uint64, reaction string) (Ack, error) {
	return r.command(ctx, KindReact, Detail{Target: seq, Key: reaction})
}

// Unreact removes the user's reaction from a message.
func (r Room) Unreact(ctx context.Context, seq uint64, reaction string) (Ack, error) {
	return r.command(ctx, KindReact, Detail{Target: seq, Key: reaction, Undo: true})
}

// MarkRead records that the user has read the room up to an event, and sends a read receipt. It
// fetches that event first; Client.Read saves the request if the caller has it.
func (r Room) MarkRead(ctx context.Context, seq uint64) (Ack, error) {
	e, err := r.c.Said(ctx, r.id, seq)
	if err != nil {
		return Ack{}, err
	}
	return r.c.Read(ctx, r.c.User(), e)
}

// SetTyping shows or hides the user's typing indicator. Call it with true at each keystroke,
// because the indicator expires after 6 s.
func (r Room) SetTyping(typing bool) {
	if typing {
		r.c.Typing(r.id)
	} else {
		r.c.StopTyping(r.id)
	}
}

// Join makes the user a member.
func (r Room) Join(ctx context.Context) (Ack, error) { return r.command(ctx, KindJoin, Detail{}) }

// Leave ends the user's membership, or declines an invitation.
func (r Room) Leave(ctx context.Context) (Ack, error) { return r.command(ctx, KindLeave, Detail{}) }

// Invite allows a user to join.
func (r Room) Invite(ctx context.Context, user string) (Ack, error) {
	return r.command(ctx, KindInvite, Detail{Subject: user})
}

// Kick removes a user without a ban.
func (r Room) Kick(ctx context.Context, user string) (Ack, error) {
	return r.command(ctx, KindKick, Detail{Subject: user})
}

// Ban excludes a user until Unban.
func (r Room) Ban(ctx context.Context, user string) (Ack, error) {
	return r.command(ctx, KindBan, Detail{Subject: user})
}

// Unban lifts a ban.
func (r Room) Unban(ctx context.Context, user string) (Ack, error) {
	return r.command(ctx, KindBan, Detail{Subject: user, Undo: true})
}

// SetRole assigns a role to a member.
func (r Room) SetRole(ctx context.Context, user string, role Role) (Ack, error) {
	return r.command(ctx, KindAppoint, Detail{Subject: user, Role: role})
}

// Upload stores a file that messages of this room can then attach. Client.Upload also reports progress.
func (r Room) Upload(ctx context.Context, name, mimeType string, content io.ReadSeeker) (File, error) {
	return r.c.Upload(ctx, r.id, name, mimeType, content, nil)
}

// Conversations returns a page of the user's inbox, the most recently changed first. before is 0 for
// the first page. next is the value for the following page, or 0 after the last.
func (c *Client) Conversations(ctx context.Context, before uint64) (list []Conversation, next uint64, err error) {
	page, err := c.Messages(ctx, InboxRoom(c.User()), Range{Newest: true, Before: before}, Derived())
	if err != nil {
		return nil, 0, err
	}
	for _, e := range slices.Backward(page.Events) {
		if e.Detail != nil && e.Detail.Conversation != nil && e.Kind != KindLater {
			e.Detail.Conversation.Stale = page.Stale || e.Detail.Conversation.Stale
			list = append(list, *e.Detail.Conversation)
		}
	}
	if page.First > 1 {
		next = page.First
	}
	return list, next, nil
}
