package attachment

import (
	"context"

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
		if !s.cfg.Router.GroupCutOff(g.ID) {
			if loc, err := s.cfg.Router.Probe(ctx, g.ID, id, true); err == nil && !loc.Exists && loc.Placement <= current.State.Placement() {
				continue
			}
		}
		return wire.Errorf(wire.CodeStale, "room %q may be in group %d since the directory was recovered", id.Room, g.ID).After(cluster.RetryDelay)
	}
	return nil
}
