package hook

import (
	"context"

	"github.com/starling-im/starling/room"
)

// lacksPreview reports whether an alerting inbox update is about a message of a large room, whose
// text inboxes do not store.
func lacksPreview(e *room.Event) bool {
	c := e.Detail.Conversation
	return !c.Kept && c.Role >= room.Member && c.Last.User != "" && c.Last.User != e.User && c.Last.Text+c.Last.Preview == ""
}

// withPreview returns an inbox update with the text from its room. It is silent if the message is deleted.
func withPreview(ctx context.Context, source ThreadSource, inbox room.ID, e *room.Event) *room.Event {
	event, detail, c := *e, *e.Detail, *e.Detail.Conversation
	last, exists := source.Reply(ctx, inbox, &room.ThreadState{Room: c.Room, Epoch: c.Epoch, Head: c.Head}, c.Last.Seq)
	c.Last.Text, c.Last.Preview = last.Text, last.Preview
	event.Detail, detail.Conversation, detail.Silent = &detail, &c, !exists
	return &event
}

// namedPreview returns a preview with names in place of mentioned IDs, if the source has a method for that.
func (c *Courier) namedPreview(ctx context.Context, app string, g room.Glimpse) room.Glimpse {
	source, ok := c.source.(interface {
		NamedPreview(ctx context.Context, app, preview string) string
	})
	if ok {
		g.Preview = room.Shorten(source.NamedPreview(ctx, app, g.PreviewText()), room.GlimpseBytes)
	}
	return g
}
