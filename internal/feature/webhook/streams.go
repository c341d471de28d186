package webhook

import (
	"strings"
	"unicode/utf8"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// StreamPolicy says what readers may see of a streamed message before it has ended. preview
// applies the app's filters, and is nil if there are none. withhold is set if a pre-send hook must
// see the whole text first.
func (s *Service) StreamPolicy(app string) (preview func(text string) (masked string, blocked int), withhold bool) {
	hooks := s.hooks(app)
	if len(hooks) == 0 && !s.hasFunctions(app) {
		return nil, false
	}
	p := s.policies.get(app, hooks)
	if len(p.filters) > 0 {
		preview = func(text string) (string, int) { return s.preview(app, p, text) }
	}
	return preview, s.withholdsStreams(app, p)
}

func (s *Service) withholdsStreams(app string, p *policy) bool {
	if len(p.preSend) == 0 && !s.hasFunctions(app) {
		return false
	}
	settings, _ := s.cfg.Cluster.State().App(app)
	return !settings.StreamUnchecked
}

// preview masks the matches of all filters. blocked is the index of the first character that a
// rejecting filter matches, or -1.
func (s *Service) preview(app string, p *policy, text string) (masked string, blocked int) {
	blocked = -1
	for i := range p.filters {
		f := &p.filters[i]
		list, err := s.listOf(app, f)
		if err != nil { // text never bypasses a filter
			return strings.Repeat("*", utf8.RuneCountInString(text)), -1
		}
		masked, found := list.Mask(text)
		if at := firstDifference(text, masked); found && !f.Mask && (blocked < 0 || at < blocked) {
			blocked = at
		}
		text = masked
	}
	return text, blocked
}

// firstDifference returns the number of characters with which both texts begin.
func firstDifference(a, b string) int {
	n := 0
	for i, r := range a {
		if !strings.HasPrefix(b[i:], string(r)) {
			break
		}
		n++
	}
	return n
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
func (s *Service) filterReasoning(p *policy, c *room.Command) error {
	if c.Detail == nil || c.Detail.Stream == nil || c.Detail.Stream.Reasoning == "" {
		return nil
	}
	detail, stream := *c.Detail, *c.Detail.Stream
	clean, err := s.filterText(c.ID.App, p, stream.Reasoning)
	switch {
	case wire.Code(err) == wire.CodeRejected, len(p.preSend) > 0, s.hasFunctions(c.ID.App):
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
