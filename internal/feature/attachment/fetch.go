package attachment

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/core/space"
	"github.com/starling-im/starling/wire"
)

const (
	// maxFetchesPerNode limits the files that this node asks one other node to fetch at once. Each
	// takes one of the link's streams.
	maxFetchesPerNode = 16
	// fetchTimeout limits one attempt to copy a file. The next attempt resumes it.
	fetchTimeout = 15 * time.Minute
)

// A fetchRequest asks a node to copy a file to its folder.
type fetchRequest struct {
	fileRef
	From string `json:"from"` // a node, or "" for the bucket
	// Upload is set for an upload in progress, which no message can refer to yet. Otherwise the
	// receiver copies only what sent or waiting messages refer to, and with Unsent also the
	// recent uploads that await their message.
	Upload bool `json:"upload,omitzero"`
	Unsent bool `json:"unsent,omitzero"`
	// Replaces is as in peerop.LinkFileArgs.
	Replaces string `json:"replaces,omitempty"`
	// Handoff is set if the source will delete its copy. The receiver verifies its own, and refuses
	// unless it is a replica of the room. With Count, it takes over the file's usage.
	Handoff bool `json:"handoff,omitzero"`
	Count   bool `json:"count,omitzero"`

	// withContent, on the sender, means that the receiver is unlikely to have the content; see push.
	withContent bool
	// located, on the sender, means that the room's group has just answered. Otherwise the room may have
	// moved to a region that its files must not leave, so the receiver decides before any content travels.
	located bool
	// pushed, on the receiver, has the objects that came with the request.
	pushed files.Source
}

// An outcome is the result of a fetchRequest.
type outcome string

const (
	fetchStored        outcome = "stored"
	fetchUnreferenced  outcome = "unreferenced"
	fetchSourceDamaged outcome = "damaged"
)

var errUnreferenced = errors.New("no message refers to the file")

// copyTimeout limits a copy to or from a node. Across an uplink, a client waits until its upload stalls.
func (s *Service) copyTimeout(node string, req fetchRequest) time.Duration {
	if req.Upload && s.hasGateways() && s.cfg.Cluster.BeyondUplink(node) {
		return files.UploadLife
	}
	return fetchTimeout
}

// requestFetch sends a fetchRequest to a node, which may be this one.
func (s *Service) requestFetch(ctx context.Context, node string, req fetchRequest) (outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, s.copyTimeout(node, req))
	defer cancel()
	release, err := s.fetchSlots.Acquire(ctx, node, maxFetchesPerNode)
	if err != nil {
		return "", err
	}
	defer release()
	if s.mayPush(node, req) {
		return s.push(ctx, node, req)
	}
	return callNode(ctx, s, node, fetchPath, s.fetch, req)
}

// fetch handles a fetchRequest.
func (s *Service) fetch(ctx context.Context, req fetchRequest) (outcome, error) {
	if err := s.cfg.Cluster.Require(directory.LevelLifecycle, "copying files"); err != nil {
		return "", err
	}
	g, err := s.groupOf(ctx, req.id())
	if err != nil && !req.Upload {
		return "", err
	}
	if !s.mayStore(s.local.node, g) || req.Handoff && !slices.Contains(replicasOf(g), s.local.node) {
		return "", wire.Errorf(wire.CodeStale, "node %s is not a replica of group %d", s.local.node, g.ID)
	}
	if !req.Upload && !s.hasSpace(s.local.node) { // an upload in progress may finish
		if _, err := s.local.files.Intact(ctx, req.id(), req.File); err != nil {
			return "", space.FilesRefused()
		}
	}
	return s.copyTo(ctx, s.local, req)
}

// lockContent keeps other copies and releases of the same content on this node waiting.
func (s *Service) lockContent(ctx context.Context, ref fileRef) (unlock func(), _ error) {
	return s.contentLocks.Acquire(ctx, ref.App+"/"+ref.File, 1)
}

// copyTo carries out a fetchRequest for one of this node's stores.
func (s *Service) copyTo(ctx context.Context, to *store, req fetchRequest) (outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, s.copyTimeout(req.From, req))
	defer cancel()
	unlock, err := s.lockContent(ctx, req.fileRef)
	if err != nil {
		return "", err
	}
	defer unlock()
	options := files.CopyOptions{Replaces: req.Replaces, Verify: req.Handoff, Source: req.pushed}
	if !req.Upload {
		options.Select = func(r files.Record) (files.Record, error) { return s.referencedPart(ctx, r, req.Unsent) }
	}
	r, err := to.files.CopyFrom(ctx, req.From, req.id(), req.File, options)
	if err == nil || errors.Is(err, files.ErrDamaged) { // an upload without a message may still resume
		s.parts.drop(req.fileRef)
	}
	switch {
	case errors.Is(err, errUnreferenced):
		return fetchUnreferenced, nil
	case errors.Is(err, files.ErrDamaged):
		s.suspect(req.From, req.fileRef)
		return fetchSourceDamaged, nil
	case err != nil:
		s.copyFailures.Add(1)
		return "", err
	case req.Count:
		to.files.Count(r, true)
	}
	s.copies.Add(1)
	return fetchStored, nil
}

// referencedPart returns a record with the uploads that the room's leader confirms.
func (s *Service) referencedPart(ctx context.Context, r files.Record, unsent bool) (files.Record, error) {
	var doubt error
	r, err := s.files.Portable(ctx, r, func(u files.Upload) bool {
		if unsent {
			return true
		}
		waits, _, err := s.findWaiting(ctx, refOf(r), u.User)
		doubt = cmp.Or(doubt, err)
		return waits
	})
	if err == nil && len(r.Uploads) == 0 {
		err = cmp.Or(doubt, errUnreferenced)
	}
	return r, err
}

// suspect makes a node verify its copy of a file, in the background.
func (s *Service) suspect(node string, ref fileRef) {
	type key struct {
		node string
		fileRef
	}
	if node == "" { // the bucket's copy is the only one
		return
	}
	if _, running := s.verifying.LoadOrStore(key{node, ref}, true); running {
		return
	}
	s.cfg.Tasks.Go(func() {
		defer s.verifying.Delete(key{node, ref})
		ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), fetchTimeout)
		defer cancel()
		_, _ = callNode(ctx, s, node, verifyPath, s.verifyNow, ref) // otherwise its daily check finds the damage
	})
}

// verifyNow verifies this node's copy of a file.
func (s *Service) verifyNow(ctx context.Context, ref fileRef) (none struct{}, _ error) {
	r, err := s.local.files.Intact(ctx, ref.id(), ref.File)
	if err == nil {
		s.verify(ctx, r, nil)
	} else if !errors.Is(err, fs.ErrNotExist) {
		s.noteDamage(ref)
	}
	return none, nil
}

// verify checks the content of a local copy, and starts its repair if it is damaged.
func (s *Service) verify(ctx context.Context, r files.Record, pace func(bytes int)) {
	err := s.local.files.Verify(ctx, r, pace)
	if !errors.Is(err, files.ErrDamaged) {
		return
	}
	if _, now := s.local.files.Intact(ctx, refOf(r).id(), r.File); errors.Is(now, files.ErrDamaged) { // and not just deleted
		s.damagedCopies.Add(1)
		s.cfg.Log.Warn("an attachment on this node's disk is damaged; it will be replaced if another copy exists", "app", r.App, "err", err)
		s.noteDamage(refOf(r))
	}
}

func (s *Service) noteDamage(ref fileRef) {
	s.inventory.edit(ref, func(h *heldFile) { h.hash = 0 })
	s.local.repairs.add(ref, 0)
}
