package client

import (
	"context"
	"encoding/json"
	"time"
)

// MessageState is a message's edits, deletion, pin, reactions and thread replies.
// It is the standard name of [Fold].
type MessageState = Fold

// MessagePreview is a room's last message as a conversation list shows it.
// It is the standard name of [Glimpse].
type MessagePreview = Glimpse

// ReadReceipt is a member's read position in a room. It is the standard name of [Reader].
type ReadReceipt = Reader

// EphemeralMessage is a message that is never stored. It is the standard name of [Line].
type EphemeralMessage = Line

// EphemeralBatch holds a room's latest ephemeral messages and read receipts.
// It is the standard name of [Live].
type EphemeralBatch = Live

// Disconnects counts a client's disconnects by cause. It is the standard name of [Ends].
type Disconnects = Ends

// Standard names for kinds of events. [Kind.String] and [ParseKind] use the protocol's
// names, such as "recall".
const (
	KindDeleteMessage      Kind = KindRecall
	KindDeleteRoom         Kind = KindDelete
	KindSetRole            Kind = KindAppoint
	KindInboxUpdate        Kind = KindNews
	KindSchedule           Kind = KindLater
	KindPresenceVisibility Kind = KindSeen
	KindMemberMetadata     Kind = KindDescribe
)

// PresenceUnknown is a presence state that is unknown or not reported.
// It is the standard name of [Unsaid].
const PresenceUnknown State = Unsaid

// Event returns the raw event of a room with that seq. It is the standard name of [Client.Said].
func (c *Client) Event(ctx context.Context, room string, seq uint64) (Event, error) {
	return c.Said(ctx, room, seq)
}

// ReadReceipts returns the read positions of a room's members.
// It is the standard name of [Client.Readers].
func (c *Client) ReadReceipts(ctx context.Context, room string) ([]ReadReceipt, error) {
	return c.Readers(ctx, room)
}

// Disconnects returns the client's disconnect counts. It is the standard name of [Client.Ends].
func (c *Client) Disconnects() Disconnects { return c.Ends() }

// SetPresence sets the user's presence state and the users to watch.
// It is the standard name of [Client.Present].
func (c *Client) SetPresence(p Presence) error { return c.Present(p) }

// SendEphemeral sends a best-effort message that is never stored.
// It is the standard name of [Client.SayLive].
func (c *Client) SendEphemeral(room, text string) error { return c.SayLive(room, text) }

// SendEphemeralAs sends an ephemeral message on behalf of another user.
// It is the standard name of [Client.SayLiveAs].
func (c *Client) SendEphemeralAs(user, room, text string) error {
	return c.SayLiveAs(user, room, text)
}

// WithEphemeral makes a subscription pass ephemeral messages and read receipts to each.
// It is the standard name of [WithLive].
func WithEphemeral(each func(EphemeralBatch)) SubscribeOption { return WithLive(each) }

// ScheduledMessage builds a message that, once published, schedules m for the given time.
// It is the standard name of [Later].
func ScheduledMessage(user string, m Message, at time.Time) Message { return Later(user, m, at) }

// ConversationUpdate builds a message that sets one field of a user's conversation, such as
// pinned or muted. It is the standard name of [Marking].
func ConversationUpdate(user, key string, state Conversation) Message {
	return Marking(user, key, state)
}

// PresenceVisibilityUpdate builds a message that sets who can see a user's presence.
// It is the standard name of [SeenBy].
func PresenceVisibilityUpdate(user, visibility string) Message { return SeenBy(user, visibility) }

// MemberMetadataUpdate builds a message that replaces the metadata of a room's member.
// It is the standard name of [Describing].
func MemberMetadataUpdate(room, user string, metadata json.RawMessage) Message {
	return Describing(room, user, metadata)
}
