package filter

import (
	"cmp"

	"github.com/starling-im/starling/internal/feature/filter/wordfilter"
	"github.com/starling-im/starling/room"
)

// jsonType is a message type that makes wordfilter.MapText read content as JSON.
const jsonType = "json"

// Extras applies the filters to the strings in a message's metadata and attachments, which
// include the names of files. It returns d itself if they change nothing.
func (p *Policy) Extras(d *room.Detail) (*room.Detail, error) {
	if p.Empty() || !HasExtras(d) {
		return d, nil
	}
	metadata, metadataErr := wordfilter.MapText(jsonType, d.Metadata, p.Text)
	attachments, attachmentsErr := wordfilter.MapText(jsonType, d.Attachments, p.Text)
	if err := cmp.Or(metadataErr, attachmentsErr); err != nil || metadata == d.Metadata && attachments == d.Attachments {
		return d, err
	}
	filtered := *d
	filtered.Metadata, filtered.Attachments = metadata, attachments
	return &filtered, nil
}

// HasExtras reports whether a message has metadata or attachments.
func HasExtras(d *room.Detail) bool { return d != nil && (d.Metadata != "" || d.Attachments != "") }
