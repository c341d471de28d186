package client

import (
	"context"
	"encoding/json"
	"time"

	"github.com/starling-im/starling/wire"
)

// BlockedUser is an entry of a block list.
type BlockedUser struct {
	User  string
	Since time.Time
}

// Block adds other to the block list of user, or of the client's own user if user is "". Only a
// backend may name someone else. It stops other's direct messages, invitations and mention alerts,
// and hides the user's presence from other. Repeating it is safe, and completes a call that failed.
// It returns ErrTooMany if the list is full.
func (c *Client) Block(ctx context.Context, user, other string) error {
	_, err := c.Query(ctx, "users.block", other, user)
	return err
}

// Unblock undoes Block. It succeeds if other is not blocked.
func (c *Client) Unblock(ctx context.Context, user, other string) error {
	_, err := c.Query(ctx, "users.unblock", other, user)
	return err
}

// Blocks returns the block list of user, or of the client's own user if user is "", sorted by ID.
func (c *Client) Blocks(ctx context.Context, user string) (blocks []BlockedUser, err error) {
	for after := ""; ; {
		answer, err := c.Query(ctx, "users.blocks", user, after)
		if err != nil {
			return nil, err
		}
		var page struct {
			Blocks []struct {
				User  string `json:"user"`
				Since int64  `json:"since_ms"`
			} `json:"blocks"`
			More bool `json:"more"`
		}
		if err := json.Unmarshal(answer, &page); err != nil {
			return nil, wire.Errorf(wire.CodeProtocol, "invalid response to query users.blocks: %v", err)
		}
		for _, b := range page.Blocks {
			blocks, after = append(blocks, BlockedUser{User: b.User, Since: timeOf(b.Since)}), b.User
		}
		if !page.More || len(page.Blocks) == 0 {
			return blocks, nil
		}
	}
}
