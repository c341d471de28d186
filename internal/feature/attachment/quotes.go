package attachment

import (
	"context"
	"slices"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/peerop"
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

// followsDeletion reports whether all messages with the file were deleted before the quote at seq.
func (q *search) followsDeletion(ctx context.Context, seq, epoch uint64) (bool, error) {
	r := q.record
	if r.Deleted || q.lateQuote > 0 && seq >= q.lateQuote {
		return true, nil
	}
	if seq <= r.After+1 {
		return false, nil
	}
	index, uploads := q.mentions(ctx, epoch), r.AllUploads()
	messages, newest, late := slices.Clone(index.Seqs), uploads[len(uploads)-1], false
	if r.Said {
		messages = append(messages, r.After+1)
	}
	messages = slices.DeleteFunc(messages, func(m uint64) bool { return m <= r.After || m >= seq })
	slices.Sort(messages)
	for _, m := range slices.Backward(slices.Compact(messages)) {
		page, err := q.page(ctx, m-1, 1)
		if err != nil || len(page.Events) == 0 || page.Events[0].Seq != m {
			return false, err
		}
		e := page.Events[0].Room()
		_, uploader := r.UploadedBy(authorOf(e.User, e.Detail), 0)
		switch removed, err := q.removedBefore(ctx, e, seq, page.CutSeq); {
		case err != nil:
			return false, err
		case e.Removed == "" && len(namesOf(&e, r.File)) == 0: // see anyFile
		case removed:
			late = late || m > newest.Head // otherwise the newest upload was unsent
		case uploader:
			return false, nil
		default: // another quote, which may be late itself
			return q.followsDeletion(ctx, m, epoch)
		}
	}
	if !late {
		return q.followsUnindexed(ctx, seq, newest, index)
	}
	q.lateQuote, q.found.Gone = seq, true
	return true, nil
}

// followsUnindexed reports whether the quote at seq follows the deletion or expiry of an upload's message
// whose content the index has not seen.
func (q *search) followsUnindexed(ctx context.Context, seq uint64, u files.Upload, index *peerop.FileMentions) (bool, error) {
	for after := max(q.record.After, u.Head); ; {
		if after >= index.Forgotten {
			after = max(after, index.Head)
		}
		if after+1 >= seq {
			return false, nil
		}
		page, err := q.scanPage(ctx, after, seq-after-1)
		if err != nil || len(page.Events) == 0 {
			return false, err
		}
		for _, stored := range page.Events {
			e := stored.Room()
			tagged := q.service.hadFile(&e, q.file.File)
			indexed := e.Seq > index.Forgotten && e.Seq <= index.Head
			mayHaveHad := tagged || !indexed && !q.service.tagsFiles()
			if after = e.Seq; authorOf(e.User, e.Detail) != u.User || !mayHaveHad {
				continue
			}
			var cut uint64
			if tagged { // any message expires, so without a tag that says nothing about the file
				cut = page.CutSeq
			}
			if removed, err := q.removedBefore(ctx, e, seq, cut); err != nil {
				return false, err
			} else if removed {
				q.lateQuote, q.deleted = seq, append(q.deleted, e) // weigh decides
				q.found.Gone = q.found.Gone || tagged
				return true, nil
			}
		}
	}
}

// removedBefore reports whether a message, or the message of an edit, was deleted or had expired before
// seq. cut is the room's last expired event.
func (q *search) removedBefore(ctx context.Context, e room.Event, seq, cut uint64) (bool, error) {
	message := e.Seq
	if e.Kind == room.Edit && e.Detail != nil {
		message = e.Detail.Target
	}
	if message > cut {
		if by, err := q.deletedBy(ctx, e); by > 0 || e.Removed == "" || err != nil {
			return by > 0 && by < seq, err
		}
	} else if expired, err := q.expiredBefore(ctx, message, seq); expired || err != nil {
		return expired, err
	}
	// History omits the state of a message that has expired since, so only the log shows its deletion.
	for after := e.Seq; after+1 < seq; {
		page, err := q.scanPage(ctx, after, seq-after-1)
		if err != nil || len(page.Events) == 0 {
			return false, err
		}
		for _, stored := range page.Events {
			after = stored.Seq
			if recalls(stored.Room(), message, e.User) {
				return true, nil
			}
		}
	}
	return false, nil
}

// scanPage returns the next page of a scan that has up to limit events left, within maxQuoteEvents.
func (q *search) scanPage(ctx context.Context, after, limit uint64) (*wire.Page, error) {
	check := useCheckOf(ctx)
	if check != nil && check.quoteEvents >= maxQuoteEvents {
		return nil, errUseUndecided
	}
	page, err := q.page(ctx, after, uint32(min(limit, wire.PageEvents)))
	if check != nil {
		check.quoteEvents += len(page.GetEvents())
	}
	return page, err
}

// recalls reports whether an event deletes a user's message, and not only reactions or settings.
func recalls(e room.Event, message uint64, user string) bool {
	d := e.Detail
	if e.Kind != room.Recall || d == nil {
		return false
	}
	covers := d.Target <= message && message <= max(d.Target, d.Upto)
	ofMessages := !d.Undo && d.Key == ""
	ofUser := d.Subject == "" || d.Subject == user
	return covers && ofMessages && ofUser
}

// expiredBefore reports whether an expired message did so before seq. Each expiry starts where the
// previous one has ended, so the first one after seq tells.
func (q *search) expiredBefore(ctx context.Context, message, seq uint64) (bool, error) {
	for after := seq; ; {
		page, err := q.scanPage(ctx, after, wire.PageEvents)
		if err != nil {
			return false, err
		}
		for _, stored := range page.Events {
			next := stored.Room()
			if after = next.Seq; next.Kind == room.Expire && next.Detail != nil {
				return message < next.Detail.Target, nil
			}
		}
		if after >= page.HeadSeq || len(page.Events) == 0 {
			return after == page.HeadSeq, nil
		}
	}
}

// deletedBy returns the seq of the event that has deleted a message or the message of an edit, or 0.
func (q *search) deletedBy(ctx context.Context, e room.Event) (uint64, error) {
	if e.Removed != "" && e.Kind == room.Edit && e.Detail != nil {
		page, err := q.page(ctx, e.Detail.Target-1, 1)
		if err != nil || len(page.Events) == 0 || page.Events[0].Seq != e.Detail.Target {
			return 0, err
		}
		e = page.Events[0].Room()
	}
	if e.Removed == "" {
		return 0, nil
	}
	h := &wire.History{AfterSeq: e.Seq - 1, BeforeSeq: e.Seq + 1, Limit: 1, Folded: true}
	if e.Detail != nil {
		h.Thread = e.Detail.Thread
	}
	page, err := q.history(ctx, h)
	if err != nil || len(page.Events) == 0 {
		return 0, err
	}
	return page.Events[0].GetFold().GetRecalledBy(), nil
}
