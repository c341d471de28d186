package catalog

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	// valueName is the name of an app's bots in the app store.
	valueName = "bots"
	// format is the version of document.
	format = 1
)

// document is the stored form of an app's bots: sorted by name, without defaults.
type document struct {
	Format int         `json:"v"`
	Bots   []admin.Bot `json:"bots"`
	// Created is when each bot was added, in Unix milliseconds. Replacing a bot keeps it.
	Created map[string]int64 `json:"created,omitempty"`
}

// Config configures a Service.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Store    *appstore.Store
	Log      *slog.Logger

	// HTTP calls model servers.
	HTTP *http.Client
	// CheckAddress returns why this node cannot call a URL (hook.Caller.CheckAddress).
	CheckAddress func(ctx context.Context, url string) error
	// AdmitTokens and CountTokens apply the token quota (usage.Meter).
	AdmitTokens func(app string) error
	CountTokens func(app string, input, output int)
}

// Service holds the bots of all apps. It is safe for concurrent use.
type Service struct {
	cfg     Config
	apps    sync.Map   // app name to *snapshot; no entry for an app without bots
	loading sync.Mutex // keeps an older snapshot from replacing a newer one
	probes  probes
}

// snapshot is one version of an app's bots. It is never modified.
type snapshot struct {
	hash    string
	bots    []admin.Bot
	created map[string]int64
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg}
	cfg.Store.OnChange(s.reload)
	query.Handle(cfg.Registry, admin.Bots, s.list)
	query.Handle(cfg.Registry, admin.ShowBot, s.show)
	query.Handle(cfg.Registry, admin.PutBot, s.put)
	query.Handle(cfg.Registry, admin.DeleteBot, s.delete)
	query.Handle(cfg.Registry, admin.TestBot, s.test)
	query.Handle(cfg.Registry, peerop.CheckBotURLs, s.checkURLsHere)
	query.Handle(cfg.Registry, peerop.BotsChanged, s.changed)
	return s
}

// Open loads the bots from this node's disk, so that they are known before the first message.
func (s *Service) Open() error {
	for _, app := range s.cfg.Cluster.State().Apps() {
		s.reload(app.Name)
	}
	return nil
}

// Run waits until ctx ends, and then stops the tests in progress.
func (s *Service) Run(ctx context.Context) error {
	<-ctx.Done()
	s.probes.stop()
	return nil
}

// Bots returns the bots of an app, sorted by name, with their keys and defaults.
// It takes no lock and does no I/O. The caller must not modify the result.
func (s *Service) Bots(app string) []admin.Bot {
	if current, ok := s.apps.Load(app); ok {
		return current.(*snapshot).bots
	}
	return nil
}

// Created returns when a bot was added. Like Bots, it takes no lock and does no I/O.
func (s *Service) Created(app, bot string) time.Time {
	if current, ok := s.apps.Load(app); ok {
		return time.UnixMilli(current.(*snapshot).created[bot])
	}
	return time.Time{}
}

// Ready waits until Bots reflects every change that this node's directory announces.
// It makes no request if that is already so.
func (s *Service) Ready(ctx context.Context, app string) error {
	if s.cfg.Store.Current(app) && s.refresh(app) == nil {
		return nil
	}
	return s.sync(ctx, app)
}

// sync waits until Bots reflects every change that completed before the call.
func (s *Service) sync(ctx context.Context, app string) error {
	if err := s.cfg.Store.Sync(ctx, app); err != nil {
		return err
	}
	return s.refresh(app)
}

// changed handles peerop.BotsChanged.
func (s *Service) changed(ctx context.Context, _ relay.Peer, a peerop.BotsChangedArgs) ([]string, error) {
	for { // the store does nothing until the directory announces an app's first value
		next := s.cfg.Cluster.Changed()
		if app, _ := s.cfg.Cluster.State().App(a.App); app.StoreVersion != "" {
			return []string{s.cfg.Cluster.Node}, s.sync(ctx, a.App)
		}
		select {
		case <-next:
		case <-ctx.Done():
			return nil, cluster.NoApp(a.App)
		}
	}
}

func (s *Service) reload(app string) {
	// After unavailable, the store downloads the value and calls again.
	if err := s.refresh(app); err != nil && wire.Code(err) != wire.CodeUnavailable {
		s.cfg.Log.Warn("cannot load the bots of an app", "app", app, "err", err)
	}
}

// refresh updates the snapshot of an app from this node's copy of the store.
func (s *Service) refresh(app string) error {
	s.loading.Lock()
	defer s.loading.Unlock()
	info, err := s.cfg.Store.Stat(app, valueName)
	if err != nil {
		s.apps.Delete(app)
		if wire.Code(err) == wire.CodeNotFound {
			return nil
		}
		return err
	}
	if current, ok := s.apps.Load(app); ok && current.(*snapshot).hash == info.SHA256 {
		return nil
	}
	d, info, err := s.read(app)
	if err != nil {
		return err
	}
	for i, b := range d.Bots {
		d.Bots[i] = effective(b)
	}
	s.apps.Store(app, &snapshot{hash: info.SHA256, bots: d.Bots, created: d.Created})
	return nil
}

// read returns the bots in this node's copy of the store, as they were put.
func (s *Service) read(app string) (document, appstore.Info, error) {
	value, info, err := s.cfg.Store.Get(app, valueName)
	if wire.Code(err) == wire.CodeNotFound {
		return document{}, info, nil
	}
	if err != nil {
		return document{}, info, err
	}
	var d document
	if json.Unmarshal(value, &d) != nil || d.Format != format { // the decoder's error could quote a key
		return document{}, info, wire.Errorf(wire.CodeConflict, "the bots of app %q are stored in format %d, and this release reads format %d: upgrade this node", app, d.Format, format)
	}
	return d, info, nil
}
