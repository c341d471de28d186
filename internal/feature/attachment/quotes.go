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
	slices.Sort(messages)
	for _, m := range slices.Backward(slices.Compact(messages)) {
		if by, err := q.deletedBy(ctx, m); err != nil || by == 0 || by > seq {
			return false, err
		}
	}
	q.lateQuote, q.found.Gone = seq, true
	return true, nil
}

// deletedBy returns the seq of the event that has deleted a message, or 0.
func (q *search) deletedBy(ctx context.Context, seq uint64) (uint64, error) {
	page, err := q.page(ctx, seq-1, 1)
	if err != nil || len(page.Events) == 0 || page.Events[0].Room().Removed == "" {
		return 0, err
	}
	page, err = q.history(ctx, &wire.History{AfterSeq: seq - 1, BeforeSeq: seq + 1, Limit: 1, Folded: true, Thread: page.Events[0].GetDetail().GetThread()})
	if err != nil || len(page.Events) == 0 {
		return 0, err
	}
	return page.Events[0].GetFold().GetRecalledBy(), nil
}
