package setup

import (
	"context"
	"encoding/json"
	"log/slog"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// valueName is the name of an app's settings in the app store.
const valueName = "push"

// Config configures a Service.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Store    *appstore.Store
	Log      *slog.Logger
	// CheckAddress returns why this node cannot call a URL (hook.Caller.CheckAddress).
	CheckAddress func(ctx context.Context, url string) error
}

// Service holds the push settings of all apps. It is safe for concurrent use.
type Service struct {
	cfg     Config
	apps    sync.Map   // app name to *snapshot; no entry for an app without push
	loading sync.Mutex // keeps an older snapshot from replacing a newer one
}

// snapshot is one version of an app's settings.
type snapshot struct {
	hash     string
	settings Settings
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg}
	cfg.Store.OnChange(s.reload)
	query.Handle(cfg.Registry, admin.PushConfig, s.show)
	query.Handle(cfg.Registry, admin.ConfigurePush, s.configure)
	query.Handle(cfg.Registry, admin.PushKey, s.key)
	query.Handle(cfg.Registry, peerop.PushConfigured, s.configured)
	return s
}

// Open loads the settings from this node's disk, so that they are known before the first message.
func (s *Service) Open() error {
	for _, app := range s.cfg.Cluster.State().Apps() {
		s.reload(app.Name)
	}
	return nil
}

// Settings returns an app's settings, and whether it has enabled push. It takes no lock and does no I/O.
func (s *Service) Settings(app string) (Settings, bool) {
	if current, ok := s.apps.Load(app); ok {
		return current.(*snapshot).settings, true
	}
	return Settings{}, false
}

// Current reports whether Settings reflects every change that this node's directory announces.
func (s *Service) Current(app string) bool {
	if !s.cfg.Store.Current(app) {
		return false
	}
	info, _ := s.cfg.Store.Stat(app, valueName) // a current copy fails only if it has no such value
	if current, ok := s.apps.Load(app); ok {
		return current.(*snapshot).hash == info.SHA256
	}
	return info.SHA256 == ""
}

// Ready waits until Settings reflects every change that this node's directory announces.
// It makes no request if that is already so.
func (s *Service) Ready(ctx context.Context, app string) error {
	if s.cfg.Store.Current(app) && s.refresh(app) == nil {
		return nil
	}
	return s.sync(ctx, app)
}

// sync waits until Settings reflects every change that completed before the call.
func (s *Service) sync(ctx context.Context, app string) error {
	if err := s.cfg.Store.Sync(ctx, app); err != nil {
		return err
	}
	return s.refresh(app)
}

// configured handles peerop.PushConfigured.
func (s *Service) configured(ctx context.Context, _ relay.Peer, a peerop.PushConfiguredArgs) ([]string, error) {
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
		s.cfg.Log.Warn("cannot load the push settings of an app", "app", app, "err", err)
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
	if err != nil || d.Format == 0 { // a value that was just deleted is reported again
		return err
	}
	settings, err := d.settings()
	if err != nil { // the other providers still work
		s.cfg.Log.Warn("a stored push key is not valid in this release", "app", app, "err", err)
	}
	s.apps.Store(app, &snapshot{info.SHA256, settings})
	return nil
}

// read returns the document in this node's copy of the store, or the zero document.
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
		return document{}, info, wire.Errorf(wire.CodeConflict, "the push settings of app %q are stored in format %d, and this release reads format %d: upgrade this node", app, d.Format, format)
	}
	return d, info, nil
}
