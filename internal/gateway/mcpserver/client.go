package mcpserver

import (
	"context"
	"errors"

	"github.com/starling-im/starling/api"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/wire"
)

// CallerOf makes the tools' requests over a client's connection.
func CallerOf(c *client.Client) api.Caller { return clientCaller{c} }

type clientCaller struct{ client *client.Client }

// Ask implements api.Caller for reads, and for the messages that send_message makes.
func (c clientCaller) Ask(ctx context.Context, request *wire.Frame) (*wire.Frame, error) {
	p := request.GetPublish()
	if p == nil {
		return c.client.Ask(ctx, request)
	}
	d := p.GetDetail()
	ack, err := c.client.Publish(ctx, client.Message{
		Room: p.Room, ID: p.ClientMsgId, Kind: client.Kind(p.Kind), Type: p.Type, Content: p.Content, ActAs: p.ActAs,
		Detail: &client.Detail{ReplyTo: d.GetReplyTo(), Thread: d.GetThread(), Mentions: d.GetMentions().GetUsers()},
	})
	if err != nil {
		return nil, err
	}
	return &wire.Frame{Body: &wire.Frame_Ack{Ack: &wire.Ack{Seq: ack.Seq, MsgId: ack.MsgID, TsMs: ack.Time.UnixMilli(), Duplicate: ack.Duplicate}}}, nil
}

// AskAll implements api.Caller.
func (c clientCaller) AskAll(ctx context.Context, requests []*wire.Frame) ([]*wire.Frame, []error) {
	responses, errs := make([]*wire.Frame, len(requests)), make([]error, len(requests))
	for i, request := range requests {
		responses[i], errs[i] = c.Ask(ctx, request)
	}
	return responses, errs
}

// EraseApp implements api.Caller. No tool deletes an app.
func (clientCaller) EraseApp(context.Context, string) error { return errors.ErrUnsupported }
