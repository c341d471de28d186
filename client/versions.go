package client

import (
	"context"
	"encoding/json"
	"strconv"

	"github.com/starling-im/starling/wire"
)

// Versions returns a message's edit history, oldest first: the original event, followed by up to 50
// of its most recent edits.
func (c *Client) Versions(ctx context.Context, room string, seq uint64) ([]Event, error) {
	first, err := c.Said(ctx, room, seq)
	if err != nil {
		return nil, err
	}
	in := Range{After: first.Seq - 1, Before: first.Seq + 1}
	if d := first.Detail; d != nil {
		in.Thread = d.Thread
	}
	page, err := c.Messages(ctx, room, in, Linearizable())
	versions := []Event{first}
	for _, e := range page.Events {
		if e.Fold == nil {
			continue
		}
		for _, seq := range e.Fold.Edits {
			edit, err := c.Said(ctx, room, seq)
			if err != nil {
				return nil, err
			}
			versions = append(versions, edit)
		}
	}
	return versions, err
}

// UserReaction is one user's reaction to a message. A user can add several different ones.
type UserReaction struct {
	User string `json:"user"`
	Key  string `json:"reaction"`
}

// Reactions returns up to 200 reactions to a message, sorted by user. For after, pass the zero
// UserReaction to get the first page, or the last entry of a page to get the next.
func (c *Client) Reactions(ctx context.Context, room string, seq uint64, after UserReaction) (reactions []UserReaction, err error) {
	answer, err := c.Query(ctx, "rooms.reactions", room, strconv.FormatUint(seq, 10), after.User, after.Key)
	if err == nil && json.Unmarshal(answer, &reactions) != nil {
		err = wire.Errorf(wire.CodeProtocol, "cannot decode the reactions")
	}
	return reactions, err
}
