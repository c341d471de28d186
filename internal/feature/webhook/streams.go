package webhook

import (
	"github.com/starling-im/starling/internal/feature/filter"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// StreamPolicy says what readers may see of a streamed message before it has ended. preview
// applies the app's filters, and is nil if there are none. withhold is set if a pre-send hook must
// see the whole text first.
func (s *Service) StreamPolicy(app string) (preview func(text string) (masked string, blocked int), withhold bool) {
	if p := s.cfg.Filters.Of(app); !p.Empty() {
		preview = p.Preview
	}
	settings, _ := s.cfg.Cluster.State().App(app)
	return preview, !settings.StreamUnchecked && s.cfg.Filters.DecidedElsewhere(app)
}

// isChecked reports whether filters and pre-send hooks apply to a command. The app's backend is
// exempt, except in streams, whose text comes from a model. An edit that only changes a stream's
// state always passes, so that every stream can end.
func isChecked(c *room.Command) bool {
	if c.Options&room.RetryOnly != 0 { // it only looks up an ack
		return false
	}
	if c.Detail == nil || c.Detail.Stream == nil {
		return (c.Rank != room.Owner || room.OfMesh(c.User)) && hasUserText(c) // the latter is a function
	}
	onlyState := c.Kind == room.Edit && c.Type == "" && c.Detail.Metadata == "" && c.Options&room.KeepMentions != 0
	return c.Content != "" || c.Rank != room.Owner && !onlyState
}

// filterReasoning applies the filters to the reasoning of a streamed message. The reasoning is
// dropped if a filter rejects it, or if the app has a pre-send hook, which would not see it.
func (s *Service) filterReasoning(p *filter.Policy, c *room.Command) error {
	if c.Detail == nil || c.Detail.Stream == nil || c.Detail.Stream.Reasoning == "" {
		return nil
	}
	detail, stream := *c.Detail, *c.Detail.Stream
	clean, err := p.Text(stream.Reasoning)
	switch {
	case wire.Code(err) == wire.CodeRejected, s.cfg.Filters.DecidedElsewhere(c.ID.App):
		clean = ""
	case err != nil:
		return err
	}
	if clean != stream.Reasoning {
		stream.Reasoning, detail.Stream, c.Detail = clean, &stream, &detail
		c.Options |= room.Rewritten
	}
	return nil
}
