package setup

import (
	"context"
	"errors"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// lookupTimeout limits the DNS lookups for one change.
const lookupTimeout = time.Second

func badRequest(err error) error { return wire.Errorf(wire.CodeBadRequest, "%v", err) }

// current returns the settings of an app, which are zero if it has not enabled push.
func (s *Service) current(ctx context.Context, app string) (Settings, error) {
	if _, ok := s.cfg.Cluster.State().App(app); !ok {
		return Settings{}, cluster.NoApp(app)
	}
	err := s.Ready(ctx, app)
	settings, _ := s.Settings(app)
	return settings, err
}

// show handles admin.PushConfig.
func (s *Service) show(ctx context.Context, _ relay.Peer, a admin.PushConfigArgs) (admin.PushConfigInfo, error) {
	settings, err := s.current(ctx, a.App)
	return settings.describe(a.App), err
}

// key handles admin.PushKey.
func (s *Service) key(ctx context.Context, p relay.Peer, _ admin.NoArgs) (admin.PushKeyInfo, error) {
	settings, err := s.current(ctx, p.App)
	if err == nil && settings.Credentials.WebPush == nil {
		if err := s.setUpForTeam(ctx, p.App); err != nil { // the next client tries again
			s.cfg.Log.Info("cannot set up Web Push yet", "app", p.App, "err", err)
		}
		settings, err = s.current(ctx, p.App)
	}
	return settings.forClients(), err
}

// configure handles admin.ConfigurePush.
func (s *Service) configure(ctx context.Context, p relay.Peer, a admin.ConfigurePushArgs) (admin.PushConfigInfo, error) {
	if err := s.check(ctx, p, a); err != nil {
		return admin.PushConfigInfo{}, err
	}
	var updated document
	err := s.stored.Update(ctx, a.App, func(d *document) (err error) {
		updated, err = d.apply(a.Change)
		*d = updated
		return err
	})
	if err != nil {
		return admin.PushConfigInfo{}, err
	}
	query.Gather(ctx, s.cfg.Registry, peerop.PushConfigured, peerop.PushConfiguredArgs{App: a.App})
	settings, _ := updated.settings() // the change was checked, and parse reports older keys
	return settings.describe(a.App), nil
}

// check refuses a change that is wrong whatever the present settings are.
func (s *Service) check(ctx context.Context, p relay.Peer, a admin.ConfigurePushArgs) error {
	if _, ok := s.cfg.Cluster.State().App(a.App); !ok {
		return cluster.NoApp(a.App)
	}
	if a.App == directory.SystemApp {
		return wire.Errorf(wire.CodeBadRequest, "the system app %q cannot send push notifications", a.App)
	}
	if !p.Grants(grant.Read, "") {
		return wire.Errorf(wire.CodeForbidden, "setting up push also requires the read scope, because notifications contain messages")
	}
	if err := s.cfg.Cluster.Require(directory.LevelConsumers, "push"); err != nil {
		return err
	}
	d, err := document{}.apply(a.Change)
	if err != nil {
		return badRequest(err)
	}
	settings, err := d.settings()
	if err != nil {
		return badRequest(err)
	}
	if d.SharedDevices {
		if err := s.cfg.Cluster.Require(directory.LevelRelease08, "sharing push devices"); err != nil {
			return err
		}
	}
	if key := settings.Credentials.APNs; key != nil && len(key.Topics()) > 1 {
		if err := s.cfg.Cluster.Require(directory.LevelDerivedLists, "a second APNs topic"); err != nil {
			return err
		}
	}
	// This only reports a mistake early. Each request is checked again when it connects.
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	for _, url := range settings.Credentials.CustomURLs() {
		if err := s.cfg.CheckAddress(ctx, url); errors.Is(err, hook.ErrNotAllowed) {
			return wire.Errorf(wire.CodeBadRequest, "nodes cannot call %s: %v", url, err)
		}
	}
	return nil
}
