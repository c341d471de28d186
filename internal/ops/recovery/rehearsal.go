package recovery

import (
	"context"
	"crypto/rand"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// rehearsal handles admin.Rehearsal. It reads this node's copy, so it also answers without a quorum.
func (s *Service) rehearsal(context.Context, relay.Peer, admin.NoArgs) (bool, error) {
	return s.cfg.Cluster.State().Rehearsal(), nil
}

// beginRehearsal handles admin.BeginRehearsal.
func (s *Service) beginRehearsal(ctx context.Context, p relay.Peer, a admin.BeginRehearsalArgs) (struct{}, error) {
	var none struct{}
	if err := checkMode(a.Mode); err != nil {
		return none, err
	}
	if err := s.cfg.Directory.CatchUp(ctx); err != nil || s.cfg.Cluster.State().Rehearsal() {
		return none, err
	}
	if !s.cfg.Directory.AwaitLevel(ctx, directory.LevelRelease07) {
		refusal := s.cfg.Cluster.Require(directory.LevelRelease07, "a rehearsal")
		if refusal != nil { // retries would not help
			return none, wire.Errorf(wire.CodeConflict, "%s", wire.AsError(refusal).Message)
		}
	}
	if err := s.checkUnused(ctx); err != nil || a.Mode == admin.RestorePlan {
		return none, err
	}
	return none, s.cfg.Directory.Change(ctx, rand.Text(), p.User, directory.Change{Rehearsal: directory.BeginRehearsal})
}

// checkUnused keeps a command that goes to the wrong cluster from silencing production.
func (s *Service) checkUnused(ctx context.Context) error {
	for _, app := range s.cfg.Cluster.State().Apps() {
		if app.Name == directory.SystemApp {
			continue
		}
		used, err := s.hasRooms(ctx, app.Name)
		if err != nil {
			return err
		}
		if used {
			return wire.Errorf(wire.CodeConflict,
				"app %q has rooms in this cluster, and a rehearsal would stop its pushes, webhooks and bots: "+
					"rehearse in a new cluster", app.Name)
		}
	}
	return nil
}

// endRehearsal handles admin.EndRehearsal.
func (s *Service) endRehearsal(ctx context.Context, p relay.Peer, _ admin.NoArgs) (bool, error) {
	if err := s.cfg.Directory.CatchUp(ctx); err != nil || !s.cfg.Cluster.State().Rehearsal() {
		return false, err
	}
	return true, s.cfg.Directory.Change(ctx, rand.Text(), p.User, directory.Change{Rehearsal: directory.EndRehearsal})
}
