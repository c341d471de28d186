package attachment

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// After a recovery of the directory, a missing app or room may have been lost instead of deleted.
// Likewise, a bucket may hold the files of an earlier cluster whose backup is yet to be restored.

// deletedApps is files.Config.DeletedApps.
func (s *Service) deletedApps(inBucket bool) (apps []files.DeletedApp, only bool) {
	current := s.cfg.Cluster.Copy()
	for _, d := range current.State.Deletions() {
		// The deletion of a lost app cannot name its ID. Both numbers are times.
		apps = append(apps, files.DeletedApp{Name: d.App, ID: d.ID, AnyID: current.Recovered() && d.Number >= current.Epoch})
	}
	return apps, inBucket || current.Recovered()
}

// checkAbsence returns an error unless every group denies having a room that was not found. A lost
// placement may have put it anywhere.
func (s *Service) checkAbsence(ctx context.Context, id room.ID) error {
	current := s.cfg.Cluster.Copy()
	if !current.Recovered() {
		return nil
	}
	for _, g := range current.State.Groups() {
		if !current.State.Serves(g.Region, id.App) {
			continue
		}
		if !s.cfg.Router.NeededGroupCutOff(g.ID) {
			if loc, err := s.cfg.Router.Probe(ctx, g.ID, id, true); err == nil && !loc.Exists && loc.Placement <= current.State.Placement() {
				continue
			}
		}
		return wire.Errorf(wire.CodeStale, "room %q may be in group %d since the directory was recovered", id.Room, g.ID).After(cluster.RetryDelay)
	}
	return nil
}

// maxUploadSkew is how far the clocks that date an upload and an event may differ.
const maxUploadSkew = time.Minute

var errRoomLost = errors.New("the file's room may have been lost in a recovery, or may await a restore")

// clusterCreated returns the time of the directory's first change, in Unix milliseconds.
func (s *Service) clusterCreated(ctx context.Context) (int64, error) {
	if created := s.created.Load(); created != 0 {
		return created, nil
	}
	page, err := s.cfg.Router.Read(ctx, cluster.DirectoryRoom, &wire.History{Limit: 1}, wire.PageBytes)
	if err != nil {
		return 0, err
	}
	if len(page.Events) == 0 {
		return 0, wire.Errorf(wire.CodeStale, "the nearest replica of the directory is empty")
	}
	s.created.Store(page.Events[0].Room().TS)
	return s.created.Load(), nil
}

// lossAfter returns when rooms may have been lost since an upload: the time of a recovery, or of the
// creation of a cluster that has inherited the bucket. Otherwise it returns 0.
func (s *Service) lossAfter(ctx context.Context, u files.Upload) (int64, error) {
	current := s.cfg.Cluster.Copy()
	if current.Recovered() && u.Since <= int64(current.Epoch)+maxUploadSkew.Milliseconds() {
		return int64(current.Epoch), nil
	}
	if current.Recovered() || s.bucket == nil || s.cfg.Cluster.AtSite() { // a site may not read the directory's log
		return 0, nil
	}
	created, err := s.clusterCreated(ctx)
	if err != nil || u.Since >= created {
		return 0, err
	}
	return created, nil
}

// checkSameRoom returns an error if a file is older than such a loss, and its room is missing or has
// started again since. The file's messages may then be in a lost group or in a backup.
func (s *Service) checkSameRoom(ctx context.Context, r files.Record) error {
	if r.Deleted {
		return nil
	}
	uploads := r.AllUploads()
	oldest := uploads[0]
	lost, err := s.lossAfter(ctx, oldest)
	if err != nil || lost == 0 {
		return err
	}
	page, err := s.cfg.Router.Read(ctx, refOf(r).id(), &wire.History{Limit: 1, Linearizable: true}, wire.PageBytes)
	if err != nil || page.Deleted || page.CutSeq > 0 { // retention would have removed older messages too
		return err
	}
	began := lost
	if oldest.Head > 0 { // an earlier recovery may have lost the room
		began = min(began, oldest.Since+maxUploadSkew.Milliseconds())
	}
	if len(page.Events) > 0 && page.Events[0].Room().TS < began ||
		!slices.ContainsFunc(uploads, func(u files.Upload) bool { return !s.erased(ctx, r.App, u.User, u.Since) }) {
		return nil
	}
	return errRoomLost
}
