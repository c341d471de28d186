package attachment

import (
	"context"
	"slices"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A quote is a mention of a file's ID that is neither an attachment nor by one of its uploaders. It
// keeps a file that still had a message, but does not bring a deleted one back.

// maxQuoteDistance limits the events before a quote that are searched for the file's deletion. That
// search is needed only until a review sets files.Record.Deleted.
const maxQuoteDistance = 1024

// shares reports whether an event refers to a file by more than a quote.
func shares(e *room.Event, r files.Record) bool {
	if _, uploaded := r.UploadedBy(authorOf(e.User, e.Detail), 0); uploaded {
		return len(namesOf(e, r.File)) > 0
	}
	return slices.ContainsFunc(references(e.Type, e.Content, e.Detail), func(ref reference) bool { return ref.explicit && ref.ID == r.File })
}

// followsDeletion reports whether all messages with the file are known to have been deleted before
// the quote at seq.
func (q *search) followsDeletion(ctx context.Context, seq, epoch uint64) (bool, error) {
	r := q.record
	if r.Deleted || q.lateQuote > 0 && seq >= q.lateQuote {
		return true, nil
	}
	if seq <= r.After+1 {
		return false, nil
	}
	messages, uploads := slices.Clone(q.mentions(ctx, epoch).Seqs), r.AllUploads()
	if r.Said {
		messages = append(messages, r.After+1)
	}
	messages = slices.DeleteFunc(messages, func(m uint64) bool { return m <= r.After || m >= seq })
	if len(messages) == 0 || slices.Max(messages) <= uploads[len(uploads)-1].Head { // the newest upload was unsent
		return false, nil
	}
	for after := max(slices.Min(messages), seq-min(seq, maxQuoteDistance)); after+1 < seq; {
		page, err := q.page(ctx, after, uint32(min(seq-after-1, wire.PageEvents)))
		if err != nil || len(page.Events) == 0 {
			return false, err
		}
		for _, stored := range page.Events {
			e := stored.Room()
			if after = e.Seq; after < seq && deletesMessages(&e) && e.Detail.Upto <= e.Detail.Target { // a range may spare messages
				messages = slices.DeleteFunc(messages, func(m uint64) bool { return m == e.Detail.Target })
			}
		}
	}
	if len(messages) == 0 {
		q.lateQuote, q.found.Gone = seq, true
	}
	return len(messages) == 0, nil
}
