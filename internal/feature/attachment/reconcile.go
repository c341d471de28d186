package attachment

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/wire"
)

const (
	// batchDelay is the pause in which changes gather, and uploadDelay the one in which an upload
	// usually gets its copies and its message.
	batchDelay, uploadDelay = time.Second, 5 * time.Second
	// releaseDelay separates marking a file from deleting it, so that uploads and sends that have
	// just found the file can finish.
	releaseDelay = 30 * time.Second
	// maxConcurrentReviews limits the files of a store whose references are checked at once.
	maxConcurrentReviews = 16
)

var errRoomUnsettled = errors.New("the room is unreachable or being restored")

// recordChanged is files.Config.Changed.
func (s *Service) recordChanged(st *store, r files.Record) {
	ref := refOf(r)
	if r.Leaving {
		s.removed.add(s.markOf(ref, 0))
	}
	switch {
	case r.Leaving && st == s.local:
		s.inventory.remove(ref)
	case r.Leaving:
		st.written.Delete(ref)
	case st == s.local:
		s.inventory.put(r, s.cfg.Router.LikelyGroup(ref.id()), true)
	default:
		st.written.Store(ref, &r)
	}
	s.revisits.Delete(ref)
	st.marked.Delete(ref)
	st.reviews.add(ref, uploadDelay)
}

// keepReviewing reconciles the queued files of a store until ctx ends.
func (s *Service) keepReviewing(ctx context.Context, st *store) {
	// Retries are frequent, because their failures measure an outage; see outageGrace.
	st.reviews.run(ctx, func(int) time.Duration { return minPassInterval }, func(refs []fileRef) (failed []fileRef) {
		var mu sync.Mutex
		var reviews errgroup.Group
		reviews.SetLimit(maxConcurrentReviews)
		for _, ref := range refs {
			reviews.Go(func() error {
				err := s.reconcile(ctx, st, ref)
				if err != nil {
					mu.Lock()
					defer mu.Unlock()
					failed = append(failed, ref)
				}
				return err
			})
		}
		if err := reviews.Wait(); err != nil {
			s.cfg.Log.Debug("keeping files whose use cannot be checked", "files", len(failed), "err", err)
		}
		return failed
	})
}

// reconcile decides about one file of a store. It releases a file that no message needs, and has any
// other copied to where its room needs it. After an error the file is kept.
func (s *Service) reconcile(ctx context.Context, st *store, ref fileRef) error {
	state := s.cfg.Cluster.State()
	if _, exists := state.App(ref.App); !exists || ctx.Err() != nil { // see purgeApps
		s.revisits.Delete(ref)
		st.written.Delete(ref)
		st.marked.Delete(ref)
		return nil
	}
	if err := s.confirmWrite(ctx, st, ref); err != nil || !s.tends(st) {
		return err
	}
	if s.cfg.Router.RoomCutOff(ref.id()) || state.Restoring(ref.App) {
		s.outages.add(ref.id())
		return errRoomUnsettled
	}
	s.waiting.Delete(ref)
	r, err := st.files.Review(context.WithValue(ctx, reviewKey{}, true), ref.id(), ref.File)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		st.marked.Delete(ref)
		return nil
	case err == nil && r.Leaving:
		return s.releaseMarked(ctx, st, r)
	case st == s.local || s.misplaced(st, s.likelyGroup(ref.id())):
		st.repairs.add(ref, 0) // a queue of its own, so that a long transfer delays no deletion
	}
	if left := sendGrace - s.age(r.Since); err == nil && left > 0 && !s.stillSent(r) {
		st.reviews.add(ref, left+batchDelay)
	}
	return err
}

// age returns the least time that has passed since a time in Unix milliseconds.
func (s *Service) age(since int64) time.Duration {
	return s.cfg.Cluster.Clock.Earliest().Sub(time.UnixMilli(since))
}

// releaseMarked deletes a file that has been marked for releaseDelay, unless a message with it has
// arrived since. Only an uploader's message brings back the file of an erased user.
func (s *Service) releaseMarked(ctx context.Context, st *store, r files.Record) error {
	ref := refOf(r)
	since, _ := st.marked.LoadOrStore(ref, time.Now())
	if left := releaseDelay - time.Since(since.(time.Time)); left > 0 {
		st.reviews.add(ref, left)
		return nil
	}
	needed, err := s.referencedPart(ctx, r, false)
	byUploader := slices.ContainsFunc(needed.Uploads, func(u files.Upload) bool { return r.HasUpload(u.User, "") })
	if err == nil && (byUploader || !s.erased(ctx, r.App, r.User, r.Since)) {
		if err := st.files.Reinstate(ctx, r); !errors.Is(err, files.ErrDamaged) {
			return err
		}
	} else if err != nil && !errors.Is(err, errUnreferenced) && wire.Code(err) != wire.CodeRegion {
		return err
	}
	unlock, err := s.lockContent(ctx, ref)
	if err != nil {
		return err
	}
	defer unlock()
	if err = st.files.Release(ctx, r); err == nil {
		st.marked.Delete(ref)
	} else if minute := time.Now().Unix() / 60; ctx.Err() == nil && st.warned.Swap(minute) != minute {
		s.cfg.Log.Warn("cannot delete an unused file; this will be retried", "app", r.App, "err", err)
	}
	return err
}

// confirmWrite reads back a record that this node has written to the bucket. A bucket has no locks,
// so a node that was releasing an earlier upload of the file may have overwritten or deleted it.
func (s *Service) confirmWrite(ctx context.Context, st *store, ref fileRef) error {
	value, ok := st.written.Load(ref)
	if !ok {
		return nil
	}
	written := *value.(*files.Record)
	stored, err := st.files.Record(ctx, st.node, ref.id(), ref.File)
	if wire.Code(err) == wire.CodeNotFound || err == nil && stored.Since < written.Since {
		if _, err = s.referencedPart(ctx, written, false); err == nil { // it may have been erased instead
			err = st.files.Reinstate(ctx, written)
		}
	}
	if err == nil || errors.Is(err, files.ErrDamaged) || s.age(written.Since) > sendGrace {
		st.written.CompareAndDelete(ref, value)
		return nil
	}
	return err
}

// keepRepairing copies and moves the queued files of a store until ctx ends.
func (s *Service) keepRepairing(ctx context.Context, st *store) {
	var failing time.Time // since when
	st.repairs.run(ctx, pauseFor, func(refs []fileRef) []fileRef {
		if !s.replicated() || !s.tends(st) {
			return nil
		}
		start, pass := time.Now(), s.newRepairPass(st)
		for batch := range slices.Chunk(refs, surveyBatch) {
			pass.visit(ctx, pass.load(ctx, batch))
		}
		s.repairTime.Store(int64(time.Since(start)))
		switch err := pass.err(); {
		case err == nil && st.repairs.len() == 0:
			failing = time.Time{}
		case err == nil, ctx.Err() != nil:
		case failing.IsZero():
			failing = start
		case time.Since(failing) > maxPassInterval: // short failures are routine
			failing = start
			s.cfg.Log.Warn("the repair of attachments keeps failing", "err", err)
		}
		return pass.failed
	})
}
