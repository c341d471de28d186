package client

import (
	"context"
	"encoding/json"
	"strconv"

	"github.com/starling-im/starling/wire"
)

// Versions returns what a message has said, as it was said: its first text, and the edits that replaced it, of
// which the last 50 have theirs.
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

// UserReaction is how one user has reacted to a message, who may do so in several ways.
type UserReaction struct {
	User string `json:"user"`
	Key  string `json:"reaction"`
}

// Reactions returns who has reacted to a message, and how: those who come after one, in the order of their
// names, 200 at most. The zero UserReaction comes before all.
func (c *Client) Reactions(ctx context.Context, room string, seq uint64, after UserReaction) (reactions []UserReaction, err error) {
	answer, err := c.Query(ctx, "rooms.reactions", room, strconv.FormatUint(seq, 10), after.User, after.Key)
	if err == nil && json.Unmarshal(answer, &reactions) != nil {
		err = wire.Errorf(wire.CodeProtocol, "cannot decode the reactions")
	}
	return reactions, err
}
