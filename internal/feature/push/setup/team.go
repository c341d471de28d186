package setup

import (
	"context"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
)

const (
	// fallbackSubject is the contact of a team whose domain push services would refuse, such as localhost.
	fallbackSubject = "https://github.com/starling-im/starling"
	// teamSetupTimeout limits how long the first client waits for its key.
	teamSetupTimeout = 4 * time.Second
)

// setUpForTeam turns on Web Push for an app with a team's defaults, unless it has ever had a key. That
// waits for the first client, because a backup can replace only an app that has stored nothing.
func (s *Service) setUpForTeam(ctx context.Context, name string) error {
	c := s.cfg.Cluster
	app, _ := c.State().App(name)
	if site, _ := c.State().Site(c.Region); app.TeamDomain == "" || app.Restoring != "" || site.Limited {
		return nil
	}
	if d, _, err := s.stored.Read(name); err != nil || d.VAPIDKey != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, teamSetupTimeout)
	defer cancel()
	err := s.stored.Update(ctx, name, func(d *document) (err error) {
		if d.VAPIDKey != nil {
			return nil
		}
		if *d, err = d.apply(admin.PushChange{WebPush: &admin.WebPushSetup{Subject: "https://" + app.TeamDomain}}); err != nil {
			return err
		}
		if settings, _ := d.settings(); settings.Credentials.WebPush == nil {
			d.WebPush.Subject = fallbackSubject
		}
		return nil
	})
	if err == nil {
		query.Gather(ctx, s.cfg.Registry, peerop.PushConfigured, peerop.PushConfiguredArgs{App: name})
	}
	return err
}
