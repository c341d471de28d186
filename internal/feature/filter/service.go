// Package filter applies the word and link filters of apps to any text that users show to others.
//
// A filter is one of its app's hooks in the directory, and a large list is in the app's store. Package
// webhook manages the hooks, and applies a [Policy] to each command before it is sent.
//
// The subpackage wordfilter finds listed words and links. Most tests run on clusters, in test/mesh.
package filter

import (
	"slices"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/filter/wordfilter"
)

// Config configures a Service.
type Config struct {
	Cluster   *cluster.Cluster
	Registry  *query.Registry
	Store     *appstore.Store
	Functions Functions
}

// Functions is the part of function.Service that knows whether functions check an app's messages.
type Functions interface {
	Loading(app string) bool
	HasBeforeSend(app string) bool
}

// Service compiles and applies filters.
type Service struct {
	cfg       Config
	lists     listCache
	compiling sync.Mutex // held while a stored list is compiled

	mu       sync.Mutex
	policies map[string]*Policy // by app
}

// New returns a Service and registers its operation.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, policies: map[string]*Policy{}}
	cfg.Cluster.OnAppEnded(s.endApp)
	cfg.Store.OnChange(s.storeChanged)
	query.Handle(cfg.Registry, admin.FilterEntries, s.filterEntries)
	return s
}

// endApp forgets the policy of a deleted app. Its stored lists go with the app store.
func (s *Service) endApp(app string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.policies, app)
}

// noFilters is the policy of every app without hooks.
var noFilters = new(Policy)

// Of returns the current policy of an app, which is compiled on first use.
func (s *Service) Of(app string) *Policy {
	settings, _ := s.cfg.Cluster.State().App(app)
	return s.policyFor(app, settings.Hooks)
}

func (s *Service) policyFor(app string, hooks []directory.Hook) *Policy {
	if len(hooks) == 0 {
		return noFilters
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// Directory states are immutable, so the same slice means the same hooks.
	if p := s.policies[app]; p != nil && len(p.hooks) == len(hooks) && &p.hooks[0] == &hooks[0] {
		return p
	}
	p := &Policy{service: s, app: app, hooks: hooks}
	for _, h := range hooks {
		if h.Kind == directory.Filter {
			p.filters = append(p.filters, filter{h, wordfilter.New(h.Words, h.Domains)})
		}
	}
	s.policies[app] = p
	return p
}

// Text returns text with an app's filters applied, or an error if one rejects it.
func (s *Service) Text(app, text string) (string, error) { return s.Of(app).Text(text) }

// DecidedElsewhere reports whether a pre-send hook or a function has, or may have, the last word on
// an app's messages. Text that passes the filters is then not yet approved.
func (s *Service) DecidedElsewhere(app string) bool {
	isPreSend := func(h directory.Hook) bool { return h.Kind == directory.BeforeSend }
	settings, _ := s.cfg.Cluster.State().App(app)
	functions := s.cfg.Functions.Loading(app) || s.cfg.Functions.HasBeforeSend(app)
	return functions || slices.ContainsFunc(settings.Hooks, isPreSend)
}
