package client

import (
	"time"

	"github.com/starling-im/starling/wire"
)

// Line is an ephemeral message: one that reaches only current subscribers and is never stored.
type Line struct {
	User, Content string
	Time          time.Time // by the clock of the sender's node
}

// Live holds a room's ephemeral messages and read receipts since the previous call of the
// [WithLive] callback.
type Live struct {
	// Lines are the delivered messages, including this client's own. One user's messages are in
	// order. A node delivers each at most once, but some may repeat after a reconnect to another
	// node.
	Lines []Line
	// Reads maps users to the seq up to which they have just read. These receipts can be dropped;
	// Client.Readers returns the stored positions.
	Reads map[string]uint64
	// LeftOut is the number of further messages that were dropped because of a limit, or lost.
	LeftOut int
}

// WithLive makes a subscription call each with the room's ephemeral messages and read receipts, at
// most once per 250 ms. each must not block, and is never called concurrently.
func WithLive(each func(Live)) FollowOption {
	return func(f *Follow) { f.signals.live = each }
}

// receiveEphemeral passes the ephemeral messages and read receipts of a frame to the callback.
func (sub *subscription) receiveEphemeral(update *wire.Signals) {
	total := int(update.Said - min(sub.ephemeralCount, update.Said))
	sub.ephemeralCount = max(sub.ephemeralCount, update.Said)
	if sub.f.signals.live == nil {
		return
	}
	var now Live
	for _, l := range update.Live {
		if l.ReadSeq > 0 && now.Reads == nil {
			now.Reads = map[string]uint64{}
		}
		if l.ReadSeq > 0 {
			now.Reads[l.User] = max(now.Reads[l.User], l.ReadSeq)
		}
		if l.Content != "" {
			now.Lines = append(now.Lines, Line{User: l.User, Content: l.Content, Time: time.UnixMilli(l.TsMs)})
		}
	}
	// Messages that the node counted but the frame lacks were dropped, or were in a lost frame.
	if now.LeftOut = max(0, total-len(now.Lines)); len(update.Live)+now.LeftOut > 0 {
		sub.f.signals.live(now)
	}
}

// SayLive sends an ephemeral message of at most 512 bytes to the room's current subscribers that
// use [WithLive], and ends the user's typing indicator. The message is not stored. Delivery is
// best-effort: even after a nil error, it may be lost or dropped in a busy room. The error is
// ErrBadRequest, ErrTooLarge, or ErrUnavailable if the client cannot send right now.
func (c *Client) SayLive(room, text string) error {
	c.typing.mu.Lock()
	delete(c.typing.sentAt, room)
	c.typing.mu.Unlock()
	return c.sendEphemeral(&wire.Signal{Room: room, Live: text})
}

// SayLiveAs sends an ephemeral message, as [Client.SayLive] does, on behalf of another user. The
// client's token must allow that.
func (c *Client) SayLiveAs(user, room, text string) error {
	return c.sendEphemeral(&wire.Signal{Room: room, Live: text, ActAs: user})
}

func (c *Client) sendEphemeral(signal *wire.Signal) error {
	switch {
	case signal.Live == "":
		return wire.Errorf(wire.CodeBadRequest, "the live message is empty")
	case wire.CheckLine(signal.Live) != nil:
		return wire.CheckLine(signal.Live)
	case !c.signal(signal):
		return wire.Errorf(wire.CodeUnavailable, "cannot send a live message: the client is not connected to a node that accepts them")
	}
	return nil
}
