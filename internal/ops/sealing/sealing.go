// Package sealing makes encryption at rest a requirement of each app for which a node has an active content
// key. A node that later starts without the key then refuses the app's messages, and stores no plain text.
//
// The nodes of sites take no part, because a key on one of them must not stop the app everywhere else.
package sealing

import (
	"context"
	"crypto/rand"
	"log/slog"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/replica"
)

// checkInterval is the longest time for which a key is active before its app requires it.
const checkInterval = 250 * time.Millisecond

// Config lists what a Service needs.
type Config struct {
	Cluster   *cluster.Cluster
	Keys      *replica.Keys
	Directory *dirsync.Directory
	Log       *slog.Logger
}

// Service sets directory.Settings.Sealed.
type Service struct{ cfg Config }

// New returns a Service.
func New(cfg Config) *Service { return &Service{cfg} }

// Run checks the node's keys until ctx ends. It polls, because keys become active at a time of their own.
func (s *Service) Run(ctx context.Context) error {
	if !s.cfg.Keys.Configured() {
		return nil
	}
	for ; ctx.Err() == nil; backoff.Sleep(ctx, checkInterval) {
		for _, app := range s.cfg.Keys.Ring().Apps() {
			if !s.isDue(app) {
				continue
			}
			if err := s.seal(ctx, app); err != nil {
				s.cfg.Log.Debug("cannot require encryption at rest yet", "app", app, "err", err)
			}
		}
	}
	return nil
}

func (s *Service) isDue(name string) bool {
	c := s.cfg.Cluster
	// During a rolling upgrade, nodes without the key must keep working, and a rollback must find the app unchanged.
	if !c.Supports(directory.LevelRelease08) {
		return false
	}
	app, exists := c.State().App(name)
	return exists && !app.Sealed && !app.Unsealed && !c.AtSite() && s.cfg.Keys.Ring().Has(name, c.Now())
}

func (s *Service) seal(ctx context.Context, app string) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	// An outdated directory may lack an operator's decision.
	if err := s.cfg.Directory.CatchUp(ctx); err != nil || !s.isDue(app) {
		return err
	}
	change := directory.Change{SetApp: directory.AppSettings{App: app, Settings: directory.Settings{Sealed: true}}}
	if err := s.cfg.Directory.Change(ctx, rand.Text(), directory.SystemApp, change); err != nil {
		return err
	}
	s.cfg.Log.Info("the app has a content key, and now requires encryption at rest", "app", app)
	return nil
}
