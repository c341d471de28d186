package deploy

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/function/sandbox"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// Config configures a Service.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Store    *appstore.Store
	Sandbox  *sandbox.Pool
	Tasks    *tasks.Group
	Log      *slog.Logger
}

// Deployed is the active version of a function, with what is needed to run it.
type Deployed struct {
	admin.Function
	Module  sandbox.Module
	Secrets map[string]string
}

// Service holds the functions of all apps. It is safe for concurrent use.
type Service struct {
	cfg       Config
	apps      sync.Map   // app name to *snapshot
	loading   sync.Mutex // keeps an older snapshot from replacing a newer one
	observers []func(app string)
	running   atomic.Bool

	writers appLocks
	uploads uploads
	jobs    jobs
	warmups warmups
}

// snapshot is one version of an app's document. It is never modified.
type snapshot struct {
	hash     string
	doc      document
	deployed []Deployed // in the order of doc.Functions
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg}
	s.writers.held = map[string]chan struct{}{}
	s.warmups.slots, s.warmups.running = make(chan struct{}, maxConcurrentWarmups), map[peerop.WarmFunctionArgs]chan struct{}{}
	cfg.Store.OnChange(s.reload)
	query.Handle(cfg.Registry, admin.Functions, s.list)
	query.Handle(cfg.Registry, admin.ShowFunction, s.show)
	query.Handle(cfg.Registry, admin.UploadFunction, s.upload)
	query.Handle(cfg.Registry, admin.DeployFunction, s.deploy)
	query.Handle(cfg.Registry, admin.RollbackFunction, s.rollback)
	query.Handle(cfg.Registry, admin.DeleteFunction, s.delete)
	query.Handle(cfg.Registry, admin.PutFunctionSecret, s.putSecret)
	query.Handle(cfg.Registry, admin.DeleteFunctionSecret, s.deleteSecret)
	query.Handle(cfg.Registry, peerop.UploadFunction, s.uploadHere)
	query.Handle(cfg.Registry, peerop.DeployFunction, s.deployHere)
	query.Handle(cfg.Registry, peerop.WarmFunction, s.warmHere)
	query.Handle(cfg.Registry, peerop.FunctionsChanged, s.changed)
	return s
}

// Open loads the functions from this node's disk, so that they are known before the first message.
func (s *Service) Open() error {
	for _, app := range s.cfg.Cluster.State().Apps() {
		s.reload(app.Name)
	}
	return nil
}

// Run keeps functions warm across changes until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	s.running.Store(true)
	s.warmAtStart()
	<-ctx.Done()
	s.uploads.clear()
	return nil
}

// OnChange registers a function that is called after an app's functions have changed on
// this node. It must not block. Call OnChange before the node runs.
func (s *Service) OnChange(fn func(app string)) { s.observers = append(s.observers, fn) }

// Functions returns the functions of an app, sorted by name. It takes no lock and
// does no I/O. The caller must not modify the result.
func (s *Service) Functions(app string) []Deployed { return s.snapshot(app).deployed }

var noFunctions = new(snapshot)

func (s *Service) snapshot(app string) *snapshot {
	if current, ok := s.apps.Load(app); ok {
		return current.(*snapshot)
	}
	return noFunctions
}

// Ready waits until Functions reflects every change that this node's directory announces.
// It makes no request if that is already so.
func (s *Service) Ready(ctx context.Context, app string) error {
	if s.cfg.Store.Current(app) && s.refresh(app) == nil {
		return nil
	}
	return s.sync(ctx, app)
}

// sync waits until Functions reflects every change that completed before the call.
func (s *Service) sync(ctx context.Context, app string) error {
	if err := s.cfg.Store.Sync(ctx, app); err != nil {
		return err
	}
	return s.refresh(app)
}

// changed handles peerop.FunctionsChanged.
func (s *Service) changed(ctx context.Context, _ relay.Peer, a peerop.FunctionsChangedArgs) ([]string, error) {
	if err := s.awaitStore(ctx, a.App); err != nil {
		return nil, err
	}
	return []string{s.cfg.Cluster.Node}, s.sync(ctx, a.App)
}

// awaitStore waits until the directory announces an app's first value. The store does nothing before that.
func (s *Service) awaitStore(ctx context.Context, name string) error {
	for {
		next := s.cfg.Cluster.Changed()
		if app, _ := s.cfg.Cluster.State().App(name); app.StoreVersion != "" {
			return nil
		}
		select {
		case <-next:
		case <-ctx.Done():
			return cluster.NoApp(name)
		}
	}
}

func (s *Service) reload(app string) {
	// After unavailable, the store downloads the value and calls again.
	if err := s.refresh(app); err != nil && wire.Code(err) != wire.CodeUnavailable {
		s.cfg.Log.Warn("cannot load the functions of an app", "app", app, "err", err)
	}
}

// refresh updates the snapshot of an app from this node's copy of the store.
func (s *Service) refresh(app string) error {
	info, err := s.cfg.Store.Stat(app, documentName)
	if wire.Code(err) == wire.CodeNotFound {
		err = nil
	}
	if info.SHA256 == s.snapshot(app).hash {
		return err
	}
	previous, current, err := s.load(app)
	if previous.hash != current.hash {
		if s.running.Load() {
			s.warmChanged(app, previous, current)
		}
		for _, fn := range s.observers {
			fn(app)
		}
	}
	return err
}

// load replaces the snapshot of an app. It keeps the old one if the new document cannot be read.
func (s *Service) load(app string) (previous, current *snapshot, err error) {
	s.loading.Lock()
	defer s.loading.Unlock()
	previous = s.snapshot(app)
	if _, err := s.cfg.Store.Stat(app, documentName); err != nil {
		s.apps.Delete(app)
		if wire.Code(err) == wire.CodeNotFound {
			err = nil
		}
		return previous, noFunctions, err
	}
	doc, info, err := s.read(app)
	if err != nil {
		return previous, previous, err
	}
	current = &snapshot{hash: info.SHA256, doc: doc}
	for _, f := range doc.Functions {
		current.deployed = append(current.deployed, Deployed{Function: f.describe().Function, Module: s.module(app, f.active().Code), Secrets: f.Secrets})
	}
	s.apps.Store(app, current)
	return previous, current, nil
}
