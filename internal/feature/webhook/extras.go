package webhook

import (
	"cmp"

	"github.com/starling-im/starling/internal/feature/webhook/wordfilter"
	"github.com/starling-im/starling/room"
)

// jsonType is a message type that makes wordfilter.MapText read content as JSON.
const jsonType = "json"

// filterExtras applies the filters to the strings in a message's metadata and attachments, which
// include the names of files. It returns d itself if they change nothing.
func (s *Service) filterExtras(app string, p *policy, d *room.Detail) (*room.Detail, error) {
	if len(p.filters) == 0 || !hasExtras(d) {
		return d, nil
	}
	filter := func(text string) (string, error) { return s.filterText(app, p, text) }
	metadata, metadataErr := wordfilter.MapText(jsonType, d.Metadata, filter)
	attachments, attachmentsErr := wordfilter.MapText(jsonType, d.Attachments, filter)
	if err := cmp.Or(metadataErr, attachmentsErr); err != nil || metadata == d.Metadata && attachments == d.Attachments {
		return d, err
	}
	filtered := *d
	filtered.Metadata, filtered.Attachments = metadata, attachments
	return &filtered, nil
}

func hasExtras(d *room.Detail) bool { return d != nil && (d.Metadata != "" || d.Attachments != "") }

// withoutExtras returns a command's detail without metadata and attachments.
func withoutExtras(c *room.Command) *room.Detail {
	switch {
	case !hasExtras(c.Detail):
		return c.Detail
	case c.Kind != room.Edit: // a detail must not be empty, and a message needs none
		return nil
	}
	detail := *c.Detail
	detail.Metadata = ""
	return &detail
}
