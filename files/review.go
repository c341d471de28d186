package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/starling-im/starling/room"
)

// uploadGracePeriod is the minimum time that a file is kept after an upload. A new message with the
// file may be in flight when an earlier one is deleted.
const uploadGracePeriod = 10 * time.Minute

// maxAwaitedAge is the age from which an upload counts as sent, because any scheduled message is due.
const maxAwaitedAge = 368 * 24 * time.Hour

var errUndecided = errors.New("cannot check whether the file is in use")

// Review compares a room's file in this store with the room's messages, and returns the updated
// record. It is Leaving if no message needs the file. Without a record, the error is fs.ErrNotExist.
func (f *Files) Review(ctx context.Context, id room.ID, file string) (Record, error) {
	name := f.record(id.App, id.Room, file)
	sealed, err := f.cfg.Store.Get(ctx, name)
	if err != nil {
		return Record{}, err
	}
	r, err := f.decodeRecord(id.App, name, sealed)
	if err != nil {
		return Record{}, err
	}
	return f.review(ctx, r, sealed)
}

func (f *Files) review(ctx context.Context, r Record, sealed []byte) (Record, error) {
	if r.Leaving {
		return r, nil
	}
	renewErr := f.renew(ctx, r, sealed)
	next, err := f.checkReferences(ctx, r)
	if err == nil && next.Leaving && f.cfg.CheckApps != nil {
		err = f.cfg.CheckApps(ctx)
	}
	switch {
	case renewErr != nil && (err != nil || !next.Leaving): // a new record would hide that parts have the old key
		return r, renewErr
	case err != nil:
		return r, fmt.Errorf("%w: %v", errUndecided, err)
	}
	return next, f.update(ctx, r, next)
}

// renew re-encrypts a file whose stored record has an old key.
func (f *Files) renew(ctx context.Context, r Record, sealed []byte) error {
	if r.Leaving || !f.cfg.Old(r.App, sealed) {
		return nil
	}
	return ignoreNotExist(f.reencryptFile(ctx, r, f.record(r.App, r.Room, r.File)))
}

// Reinstate stores a record again that was marked, deleted or overwritten although the file is
// needed. It fails with ErrDamaged if the content is gone.
func (f *Files) Reinstate(ctx context.Context, r Record) error {
	name := f.record(r.App, r.Room, r.File)
	err := f.checkParts(ctx, r)
	if r.Leaving = false; err == nil {
		_, r, err = f.merge(ctx, name, r, r, "")
	}
	if err != nil {
		return err
	}
	return f.reencryptFile(ctx, r, name) // a marked file may have missed a new key
}

// checkReferences searches for a message that refers to a file. It returns the record without
// expired uploads, or marked as Leaving if the file has expired.
func (f *Files) checkReferences(ctx context.Context, r Record) (Record, error) {
	if r.Said && len(r.Uploads) < 2 && f.cfg.StillSent != nil && f.cfg.StillSent(r) {
		return r, nil
	}
	found, err := f.cfg.Find(ctx, r)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		r.Leaving = true
	case err != nil:
		return r, err
	case found.Seq > 0:
		r.After, r.Said, r.Expired, r.Deleted = found.Seq-1, true, 0, false
		return f.dropExpired(ctx, r, found)
	default:
		r.After, r.Said = found.Upto, r.Said || found.Gone
		if r.Deleted = r.Said; f.expired(r.Since, r.Said) {
			r.Expired = cmp.Or(r.Expired, f.cfg.Now().UnixMilli())
			r.Leaving, err = f.unneeded(ctx, r)
		}
		return r, err
	}
	return r, nil
}

// unneeded reports whether no message is on its way for a file that its room does not refer to.
func (f *Files) unneeded(ctx context.Context, r Record) (_ bool, err error) {
	if r.Trimmed > 0 && f.cfg.Earliest().Sub(time.UnixMilli(r.Trimmed)) < maxAwaitedAge {
		return false, nil // a user whom the record no longer lists may have scheduled it
	}
	for _, u := range r.uploads() {
		if len(r.Uploads) > 1 {
			u, _, err = f.track(ctx, r, u)
		}
		if err != nil || f.awaitsMessage(ctx, r, u) {
			return false, err
		}
	}
	found, err := f.cfg.Find(ctx, r) // a waiting message may have arrived since the first search
	return err == nil && found.Seq == 0, err
}

// awaitsMessage reports whether an upload without a message in its room may still get one. If not,
// search the room again, because the message may have arrived in between.
func (f *Files) awaitsMessage(ctx context.Context, r Record, u Upload) bool {
	renamed := func(later Upload) bool { return later.User == u.User && later.Since >= u.Since && later.Said }
	r.Said = u.Said || r.Said && len(r.Uploads) < 2 || slices.ContainsFunc(r.Uploads, renamed)
	if !r.Said && !f.expired(u.Since, false) {
		return true
	}
	r.Said = r.Said || f.cfg.Earliest().Sub(time.UnixMilli(u.Since)) > maxAwaitedAge
	r.Since = u.Since
	return f.cfg.Awaited != nil && f.cfg.Awaited(ctx, r, u.User)
}

// trackWaiting is track that also looks for a message on its way, if mayWait allows that.
func (f *Files) trackWaiting(ctx context.Context, r Record, u Upload, mayWait func(Upload) bool) (_ Upload, sent, waits bool, err error) {
	if u, sent, err = f.track(ctx, r, u); err == nil && !sent && mayWait(u) {
		if waits = f.awaitsMessage(ctx, r, u); !waits {
			u, sent, err = f.track(ctx, r, u)
		}
	}
	return u, sent, waits, err
}

// dropExpired removes the uploads without a message from the record of a file that is in use.
func (f *Files) dropExpired(ctx context.Context, r Record, found Found) (Record, error) {
	if len(r.Uploads) < 2 {
		return r, nil
	}
	var kept []Upload
	for _, u := range r.Uploads {
		u, sent, waits, err := f.trackWaiting(ctx, r, u, func(u Upload) bool { return f.expired(u.Since, u.Said) })
		if err != nil {
			return r, err
		}
		if sent || waits || !f.expired(u.Since, u.Said) {
			kept = append(kept, u)
		}
	}
	if len(kept) == 0 {
		kept = []Upload{uploadOf(r, found)}
	}
	return f.withUploads(r, kept), nil
}
