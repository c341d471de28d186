package client

import (
	"context"

	"github.com/starling-im/starling/wire"
)

// Copy reads rooms of a group, of any app, as they were at one moment, and Adopt puts such
// rooms into a mesh; package backup does so. Both need a token of an operator, and
// Config.MaxFrame = wire.BulkFrame. They try again as History does.
func (c *Client) Copy(ctx context.Context, of *wire.Copy) (*wire.Parts, error) {
	return c.parts(ctx, &wire.Frame{Body: &wire.Frame_Copy{Copy: of}})
}

// Adopt is the other way of Copy. The answer says of each part how far its room is there,
// or why not.
func (c *Client) Adopt(ctx context.Context, p *wire.Parts) (*wire.Parts, error) {
	return c.parts(ctx, &wire.Frame{Body: &wire.Frame_Parts{Parts: p}})
}

func (c *Client) parts(ctx context.Context, request *wire.Frame) (*wire.Parts, error) {
	f, err := c.ask(ctx, request)
	switch {
	case err != nil:
		return nil, err
	case f.GetParts() == nil:
		return nil, wire.Errorf(wire.CodeProtocol, "unexpected response to %T: %T", request.Body, f.Body)
	}
	return f.GetParts(), nil
}
