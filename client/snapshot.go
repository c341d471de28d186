package client

import (
	"context"

	"github.com/starling-im/starling/wire"
)

// Copy exports part of a point-in-time snapshot of the rooms in one Raft group, across all apps.
// Package backup uses it. It needs an operator's token and Config.MaxFrame = wire.BulkFrame, and
// retries like [Client.History].
func (c *Client) Copy(ctx context.Context, request *wire.Copy) (*wire.Parts, error) {
	return c.parts(ctx, &wire.Frame{Body: &wire.Frame_Copy{Copy: request}})
}

// Adopt imports room histories that [Client.Copy] exported, and has the same requirements. For each
// part, the response has the last stored seq of its room or an error.
func (c *Client) Adopt(ctx context.Context, p *wire.Parts) (*wire.Parts, error) {
	return c.parts(ctx, &wire.Frame{Body: &wire.Frame_Parts{Parts: p}})
}

func (c *Client) parts(ctx context.Context, request *wire.Frame) (*wire.Parts, error) {
	f, err := c.request(ctx, request)
	switch {
	case err != nil:
		return nil, err
	case f.GetParts() == nil:
		return nil, wire.Errorf(wire.CodeProtocol, "unexpected response to %T: %T", request.Body, f.Body)
	}
	return f.GetParts(), nil
}
