package attachment

import (
	"cmp"
	"context"
	"io/fs"
	"slices"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// firstPageEvents is how many events a search reads before it asks the index.
const firstPageEvents = 8

// These keys mark the context of a check of a file's use.
type (
	downloadKey struct{}
	backupKey   struct{}
	reviewKey   struct{}
)

// newSearch returns a search for any message that refers to a file.
func (s *Service) newSearch(r files.Record) *search {
	uploads := r.AllUploads()
	newest := files.Upload{User: r.User, Since: r.Since, Head: uploads[len(uploads)-1].Head, After: r.After, Said: r.Said}
	return &search{service: s, file: refOf(r), record: r, upload: newest, anyMessage: true}
}

// findReference searches a room for a message that refers to a file. It is files.Config.Find.
// The search for a marked file is the last before its deletion, so it includes the sends in flight.
func (s *Service) findReference(ctx context.Context, r files.Record) (files.Found, error) {
	if r.Leaving {
		if err := s.awaitSends(ctx, refOf(r)); err != nil {
			return files.Found{}, err
		}
	}
	q := s.newSearch(r)
	err := q.run(ctx)
	if err == nil && q.found.Seq == 0 && ctx.Value(reviewKey{}) != nil {
		err = s.checkSameRoom(ctx, r)
	}
	if check := useCheckOf(ctx); check != nil {
		check.found = q.found.Seq > 0
	}
	return q.found, err
}

// findUpload searches a room for the message of one upload. It is files.Config.FindUpload.
func (s *Service) findUpload(ctx context.Context, r files.Record, u files.Upload) (files.Found, error) {
	q := &search{service: s, file: refOf(r), record: r, upload: u}
	err := q.run(ctx)
	return q.found, err
}

// A search looks for a message with a file. The index only tells it which events it can skip: the
// result comes from linearizable reads, and without an index it reads all events after the upload.
type search struct {
	service    *Service
	file       fileRef
	record     files.Record
	upload     files.Upload
	anyMessage bool // and not only the uploader's
	useCopy    bool // a backup reads the copy of an offline site

	found     files.Found
	deleted   []room.Event // the uploader's deleted messages that weigh has yet to see
	doubtful  uint64       // the first of them that has no tags and may have had the file
	lateQuote uint64       // the first quote that follows the deletion of the file
}

// weigh decides whether a deleted message had the file. Below feature level 5 messages have no tags, so
// one that the index has not seen stops downloads until the file is sent.
func (q *search) weigh(ctx context.Context, index *peerop.FileMentions) {
	cautious := q.upload.Said || !q.service.tagsFiles() && (ctx.Value(downloadKey{}) != nil || ctx.Value(backupKey{}) != nil)
	for _, e := range q.deleted {
		indexed := e.Seq > index.Forgotten && e.Seq <= index.Head
		if slices.Contains(index.Seqs, e.Seq) || q.service.hadFile(&e, q.file.File) || cautious && !indexed {
			q.found.Gone = true
		} else if !indexed && !q.service.tagsFiles() {
			q.doubtful = cmp.Or(q.doubtful, e.Seq)
		}
	}
	q.deleted = nil
}

func (q *search) run(ctx context.Context) error {
	rt := q.service.cfg.Router
	q.useCopy = ctx.Value(backupKey{}) != nil && rt.OfflineSite(rt.LikelyGroup(q.file.id())) != ""
	err := q.scan(ctx)
	if u := q.upload; err == nil && q.found.Seq == 0 && !q.found.Gone && !u.Said {
		q.found.Gone = q.service.erased(ctx, q.file.App, u.User, u.Since)
	}
	return err
}

func (q *search) scan(ctx context.Context) error {
	q.found.Upto = q.upload.After
	page, err := q.advance(ctx, firstPageEvents)
	if err != nil || q.found.Seq > 0 || page.HeadSeq == 0 {
		return err
	}
	if page.Encrypted {
		if err := q.findGroupInfo(ctx); err != nil || q.found.Seq > 0 {
			return err
		}
	}
	index := q.mentions(ctx, page.Epoch)
	for _, seq := range index.Seqs {
		// An earlier message counts too: the upload may repair its file, or the room has lost events.
		if seq > q.found.Upto || q.anyMessage && seq <= q.upload.After {
			if _, err := q.read(ctx, seq-1, 1); err != nil || q.found.Seq > 0 {
				return err
			}
		}
	}
	for {
		if q.weigh(ctx, index); len(page.Events) == 0 || !page.HasMore {
			if q.doubtful > 0 && !q.found.Gone {
				q.found.Upto = q.doubtful - 1 // later searches must see it too
			}
			return nil
		}
		if q.upload.Said || q.found.Gone || q.found.Upto >= index.Forgotten {
			q.found.Upto = max(q.found.Upto, index.Head)
		}
		if page, err = q.advance(ctx, wire.PageEvents); err != nil || q.found.Seq > 0 {
			return err
		}
	}
}

// offline reports whether the search must make do with the nearest replica. That can refuse a
// download, but never deletes a file.
func (q *search) offline(ctx context.Context) bool {
	return q.useCopy || ctx.Value(downloadKey{}) != nil && q.service.cfg.Router.RoomCutOff(q.file.id())
}

// mentions returns what the leader's index has about the file. It is empty after a failure.
func (q *search) mentions(ctx context.Context, epoch uint64) *peerop.FileMentions {
	if !q.offline(ctx) {
		if ref, _ := q.service.lookUp(ctx, q.file); ref.Mentions != nil && ref.Mentions.Epoch == epoch {
			return ref.Mentions
		}
	}
	return &peerop.FileMentions{}
}

// advance reads the next events.
func (q *search) advance(ctx context.Context, limit uint32) (*wire.Page, error) {
	page, err := q.read(ctx, q.found.Upto, limit)
	if err == nil && len(page.Events) > 0 {
		q.found.Upto = page.Events[len(page.Events)-1].Seq
	}
	return page, err
}

// page returns up to limit events after a seq.
func (q *search) page(ctx context.Context, after uint64, limit uint32) (*wire.Page, error) {
	return q.history(ctx, &wire.History{AfterSeq: after, Limit: limit})
}

func (q *search) history(ctx context.Context, h *wire.History) (*wire.Page, error) {
	s, id := q.service, q.file.id()
	h.Linearizable = !q.offline(ctx)
	page, err := s.cfg.Router.ReadOrCached(ctx, id, h, wire.PageBytes)
	if err == nil && page.HeadSeq == 0 {
		err = s.checkAbsence(ctx, id)
	}
	if check := useCheckOf(ctx); check != nil && err == nil {
		check.answered = true
	}
	if wire.Code(err) == wire.CodeDeleted {
		err = fs.ErrNotExist
	} else if err != nil && wire.AsError(err).Retryable {
		s.outages.add(id)
	}
	return page, err
}

// read examines up to limit events after a seq.
func (q *search) read(ctx context.Context, after uint64, limit uint32) (*wire.Page, error) {
	u := q.upload
	page, err := q.page(ctx, after, limit)
	if err != nil {
		return nil, err
	}
	for _, stored := range page.Events {
		e := stored.Room()
		author := authorOf(e.User, e.Detail)
		if e.Removed != "" && author == u.User && e.Seq > u.Head {
			q.deleted = append(q.deleted, e)
		}
		names := q.service.neededNames(&e, q.file.File)
		if len(names) > 0 && (q.anyMessage || author == u.User) && !shares(&e, q.record) {
			if late, err := q.followsDeletion(ctx, e.Seq, page.Epoch); err != nil {
				return nil, err
			} else if late {
				continue
			}
		}
		for _, name := range names {
			if q.anyMessage || author == u.User && (name == "" || name == u.Name) {
				q.found.Seq, q.found.User, q.found.Name = e.Seq, author, name
				return page, nil
			}
		}
	}
	return page, nil
}
