package client

import (
	"context"
	"fmt"
	"time"

	"github.com/starling-im/starling/wire"
)

// HistoryOption changes how History is read.
type HistoryOption func(*wire.History)

// Linearizable makes a history read include every event that was acknowledged before the call. Such
// a read needs the room's leader. By default the nearest replica responds, and Page.Age reports how
// stale its data may be.
func Linearizable() HistoryOption { return func(h *wire.History) { h.Linearizable = true } }

// History returns a page of a room's raw events with a seq greater than after, oldest first. Edits
// and reactions are separate events; [Client.Messages] returns messages with them applied. limit is
// the maximum number of events, or 0 for a full page. History retries retryable errors until ctx
// ends. Other errors from the node are of type [*Error].
func (c *Client) History(ctx context.Context, room string, after uint64, limit int, options ...HistoryOption) (Page, error) {
	h := &wire.History{Room: room, AfterSeq: after, Limit: uint32(min(max(limit, 0), wire.PageEvents))}
	for _, o := range options {
		o(h)
	}
	f, err := c.request(ctx, &wire.Frame{Body: &wire.Frame_History{History: h}})
	switch {
	case err != nil:
		return Page{}, err
	case f.GetPage() == nil:
		return Page{}, wire.Errorf(wire.CodeProtocol, "unexpected response to a history request: %T", f.Body)
	}
	return pageOf(room, f.GetPage()), nil
}

// Query calls the named server operation, such as "members", "groups", "rooms" or "links", and
// returns its JSON result. The client's token must allow the operation. Query repeats the request
// after a retryable error or a lost connection, possibly on another node.
func (c *Client) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	f, err := c.request(ctx, &wire.Frame{Body: &wire.Frame_Query{Query: &wire.Query{What: what, Args: args}}})
	switch {
	case err != nil:
		return nil, err
	case f.GetAnswer() == nil:
		return nil, wire.Errorf(wire.CodeProtocol, "unexpected response to Query: %T", f.Body)
	}
	return f.GetAnswer().Json, nil
}

// Ask sends a History or Query frame and returns the response. Like Query, it repeats
// the request after a retryable error.
func (c *Client) Ask(ctx context.Context, request *wire.Frame) (*wire.Frame, error) {
	if request.GetHistory() == nil && request.GetQuery() == nil {
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid request %T: must be History or Query", request.GetBody())
	}
	return c.request(ctx, request)
}

// request sends a frame and returns the response. It retries retryable errors across reconnects, so
// the request must be idempotent.
func (c *Client) request(ctx context.Context, request *wire.Frame) (*wire.Frame, error) {
	var last *wire.Error
	for tries := 0; ; tries++ {
		l, err := c.wait(ctx)
		var f *wire.Frame
		if err == nil {
			f, err = l.session.Ask(ctx, &wire.Frame{Body: request.Body})
		}
		switch {
		case err == nil:
			return f, nil
		case ctx.Err() != nil && last != nil:
			return nil, fmt.Errorf("%w; the last response was %w", context.Cause(ctx), last)
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case wire.Code(err) == "" || !wire.AsError(err).Retryable || c.ctx.Err() != nil || overFunctionQuota(err):
			return nil, err
		}
		last = wire.AsError(err)
		pause(ctx, max(halfJitter(tries, retryMin, retryMax), time.Duration(last.RetryAfterMs)*time.Millisecond))
	}
}
