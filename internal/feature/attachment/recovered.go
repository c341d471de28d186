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

// deletedApps is files.Config.DeletedApps.
func (s *Service) deletedApps() (apps []files.DeletedApp, only bool) {
	current := s.cfg.Cluster.Copy()
	for _, d := range current.State.Deletions() {
		// The deletion of a lost app cannot name its ID. Both numbers are times.
		apps = append(apps, files.DeletedApp{Name: d.App, ID: d.ID, AnyID: d.Number >= current.Epoch})
	}
	return apps, current.Recovered()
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

var errRoomLost = errors.New("the file's room may have been lost in a recovery of the directory")

// checkSameRoom returns an error if a file is older than a recovery, and its room is missing or has
// started again since. The file's messages may then be in a group that the directory has lost.
func (s *Service) checkSameRoom(ctx context.Context, r files.Record) error {
	current, uploads := s.cfg.Cluster.Copy(), r.AllUploads()
	recovered, oldest := int64(current.Epoch), uploads[0]
	if !current.Recovered() || r.Deleted || oldest.Since > recovered+maxUploadSkew.Milliseconds() {
		return nil
	}
	page, err := s.cfg.Router.Read(ctx, refOf(r).id(), &wire.History{Limit: 1, Linearizable: true}, wire.PageBytes)
	if err != nil || page.Deleted || page.CutSeq > 0 { // retention would have removed older messages too
		return err
	}
	began := recovered
	if oldest.Head > 0 { // an earlier recovery may have lost the room
		began = min(began, oldest.Since+maxUploadSkew.Milliseconds())
	}
	if len(page.Events) > 0 && page.Events[0].Room().TS < began ||
		!slices.ContainsFunc(uploads, func(u files.Upload) bool { return !s.erased(ctx, r.App, u.User, u.Since) }) {
		return nil
	}
	return errRoomLost
}
