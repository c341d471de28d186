package attachment

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	// eraseStep is how long one call starts further batches of files.
	eraseStep = 5 * time.Second
	// eraseTimeout limits one call, including its last batch.
	eraseTimeout = 20 * time.Second
)

// eraseFiles handles admin.EraseFiles. It skips offline nodes, and does nothing below
// feature level 2. The regular cleanup deletes those files.
func (s *Service) eraseFiles(ctx context.Context, _ relay.Peer, a admin.EraseFilesArgs) (info admin.ErasedFilesInfo, err error) {
	if !s.tracksUploads() {
		return info, nil
	}
	ctx, cancel := context.WithTimeout(ctx, eraseTimeout+query.GatherTimeout)
	defer cancel()
	var mu sync.Mutex
	var calls sync.WaitGroup
	collect := func(step admin.ErasedFilesInfo, failed error) {
		mu.Lock()
		defer mu.Unlock()
		if info.More = info.More || step.More; failed != nil && wire.Code(err) != wire.CodeInternal { // a final error wins
			err = failed
		}
	}
	for _, node := range s.cfg.Cluster.Serving(s.cfg.Cluster.Alive(), a.App) {
		calls.Go(func() { collect(query.Call(ctx, s.cfg.Registry, node, peerop.EraseFiles, a)) })
	}
	calls.Wait()
	if s.bucket != nil && (!info.More || err != nil) { // last, because files move there from the nodes
		collect(s.eraseInStore(ctx, s.bucket, a))
	}
	return info, err
}

// eraseLocalFiles handles peerop.EraseFiles. At a site it also waits for the files with the history of
// cloud rooms, which no purge of a group covers.
func (s *Service) eraseLocalFiles(ctx context.Context, _ relay.Peer, a admin.EraseFilesArgs) (admin.ErasedFilesInfo, error) {
	if err := s.checkNames(); err != nil {
		return admin.ErasedFilesInfo{}, err
	}
	s.parts.dropIf(func(ref fileRef, f *cachedFile) bool { return ref.App == a.App && slices.Contains(f.uploaders, a.User) })
	if err := s.cfg.Router.CatchUpRecent(ctx, a.App); err != nil {
		return admin.ErasedFilesInfo{}, err
	}
	if err := s.lateLinks.remove(s.lateFolder(a.App, a.User)); err != nil {
		return admin.ErasedFilesInfo{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, eraseTimeout)
	defer cancel()
	info, err := s.eraseInStore(ctx, s.local, a)
	if err == nil && !info.More && s.bucket != nil && s.tends(s.bucket) && s.bucketUp() {
		// This node re-encrypts the bucket, and only its own locks keep that from writing erased
		// objects back. eraseFiles repeats the step, and reports what fails.
		ctx, cancel := context.WithTimeout(ctx, eraseTimeout/2)
		defer cancel()
		more, failed := s.bucket.files.EraseUser(ctx, a.App, a.User, time.Now().Add(eraseStep))
		info.More = more && failed == nil
	}
	return info, err
}

func (s *Service) eraseInStore(ctx context.Context, st *store, a admin.EraseFilesArgs) (admin.ErasedFilesInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, eraseTimeout)
	defer cancel()
	more, err := st.files.EraseUser(ctx, a.App, a.User, time.Now().Add(eraseStep))
	if errors.Is(err, errBeingSent) { // the next step knows whether the message needs the file
		return admin.ErasedFilesInfo{More: true}, nil
	}
	if err != nil {
		s.cfg.Log.Warn("cannot delete all files of an erased user; the regular cleanup retries", "app", a.App, "err", err)
		if errors.Is(err, context.DeadlineExceeded) {
			err = errors.New("the store or a room did not respond in time")
		}
		// The error is final, so that callers report it and do not retry forever.
		err = &wire.Error{Code: wire.CodeInternal, Message: "node " + s.cfg.Cluster.Node + " cannot delete all files of " + a.User + ": " + err.Error()}
	}
	return admin.ErasedFilesInfo{More: more}, err
}

// erased reports whether a user is known to have been erased after an upload. A store that was offline
// then still has that upload.
func (s *Service) erased(ctx context.Context, app, user string, uploaded int64) bool {
	ctx, cancel := context.WithTimeout(ctx, roomReadTimeout)
	defer cancel()
	return uploaded > 0 && s.erasures.ErasedAfter(ctx, app, user, time.UnixMilli(uploaded))
}
