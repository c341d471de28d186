// Package knowledge stores the documents of apps' knowledge bases, and searches them.
//
// An app's documents, vectors and embedding model are records in its hidden room
// room.KnowledgeRoom, so they are replicated, encrypted, backed up and deleted with
// the app. Writers only append records and recall obsolete ones, and need no lock.
// A node that searches reads the room into memory and derives the index from it.
// Every call first reads the room's head from the leader, so it sees all earlier writes. If the
// leader is unreachable, a search uses the nearest replica or, at a site, a mirror on the disk.
//
// docs/adr/0028-knowledge-bases.md explains the design.
//
// Subpackages:
//   - textindex splits text into tokens and passages, and ranks them by BM25 and by vectors.
//   - doctext extracts the text of HTML, PDF and DOCX files, for the command line and bots' workers.
package knowledge

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/wire"
)

// The limits of one app. Concurrent writes can exceed them by what they have in flight.
const (
	MaxBases       = 100
	MaxDocuments   = 50_000
	MaxTextBytes   = 32 << 20
	MaxVectorBytes = 128 << 20
)

const (
	// MaxCacheBytes limits the memory of all apps' documents and indexes on a node.
	// The least recently used apps are dropped, and read again when needed.
	MaxCacheBytes = 512 << 20
	// idleTimeout is how long an unused app stays in memory.
	idleTimeout = 6 * time.Hour
	// maxBaseNameBytes limits the name of a knowledge base.
	maxBaseNameBytes = 64
)

// Config is what a Service needs.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Replicas *replica.Replicas
	Keys     *replica.Keys
	Router   *router.Router
	Tasks    *tasks.Group
	Log      *slog.Logger
	// HTTP calls embedding servers.
	HTTP  *http.Client
	Usage *usage.Meter
}

// Service is a node's access to all knowledge bases. It is safe for concurrent use.
// Its errors are *wire.Error.
type Service struct {
	cfg Config

	mirroring chan struct{} // a lock held while a mirror is written
	mirrorDue chan struct{}

	mu   sync.Mutex
	apps map[string]*appCopy
}

// appCopy is this node's copy of one app's room.
type appCopy struct {
	app     string
	reading chan struct{} // held while events are read and applied
	usedAt  time.Time     // guarded by Service.mu
	bytes   atomic.Int64  // the last estimate of state's memory
	deleted atomic.Bool   // the app was deleted

	mu       sync.RWMutex
	state    *state
	complete bool // state has reached the room's head at least once
	embedder embedderStatus
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, apps: map[string]*appCopy{}, mirroring: make(chan struct{}, 1), mirrorDue: make(chan struct{}, 1)}
	cfg.Keys.AddStore(replica.EncryptedStore{Name: "knowledge bases", Reencrypt: s.reencrypt})
	cfg.Cluster.OnAppPurge(func(app cluster.EndedApp) error { return s.dropMirror(app.Name) })
	cfg.Cluster.OnAppEnded(func(app string) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if c := s.apps[app]; c != nil {
			c.deleted.Store(true)
			delete(s.apps, c.app)
		}
	})
	query.Handle(cfg.Registry, admin.AddKnowledge, s.add)
	query.Handle(cfg.Registry, admin.RestoreKnowledge, s.restore)
	query.Handle(cfg.Registry, admin.RemoveKnowledge, s.remove)
	query.Handle(cfg.Registry, admin.KnowledgeBases, s.listBases)
	query.Handle(cfg.Registry, admin.KnowledgeSources, s.listSources)
	query.Handle(cfg.Registry, admin.SearchKnowledge, s.serveSearch)
	query.Handle(cfg.Registry, admin.SetEmbeddingModel, s.setModel)
	query.Handle(cfg.Registry, admin.Embeddings, s.showModel)
	query.Handle(cfg.Registry, admin.EmbedKnowledge, s.awaitEmbeddings)
	return s
}

// Run drops unused apps from memory, and updates a site's mirrors, until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var mirrors sync.WaitGroup
	defer mirrors.Wait()
	if s.cfg.Cluster.AtSite() {
		mirrors.Go(func() { s.runMirrors(ctx) })
	}
	for {
		select {
		case <-time.After(idleTimeout / 6):
			s.evict(nil, MaxCacheBytes)
		case <-ctx.Done():
			return nil
		}
	}
}

// copyOf returns the copy of an app, which may be empty or outdated.
func (s *Service) copyOf(app string) (*appCopy, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.cfg.Cluster.State().App(app); !ok || app == directory.SystemApp { // backups skip the system app
		return nil, cluster.NoApp(app)
	}
	c := s.apps[app]
	if c == nil {
		c = &appCopy{app: app, reading: make(chan struct{}, 1), state: newState(0)}
		s.apps[app] = c
	}
	c.usedAt = time.Now()
	return c, nil
}

// current returns the copy of an app with all writes that completed before the call.
func (s *Service) current(ctx context.Context, app string) (*appCopy, error) {
	c, err := s.copyOf(app)
	if err != nil {
		return nil, err
	}
	s.preload(ctx, c)
	return c, retries.Do(ctx, func() error { return s.sync(ctx, c) })
}

// writable is current for a write: it also checks the feature level.
func (s *Service) writable(ctx context.Context, app string) (*appCopy, error) {
	if err := s.cfg.Cluster.Require(directory.LevelConsumers, "knowledge bases"); err != nil {
		return nil, err
	}
	return s.current(ctx, app)
}

// update changes a copy under its lock, and keeps the cache within its limit.
func (s *Service) update(c *appCopy, change func(*state)) {
	c.mu.Lock()
	change(c.state)
	size := int64(c.state.memory())
	grew := c.bytes.Swap(size) < size
	c.mu.Unlock()
	if grew {
		s.evict(c, MaxCacheBytes)
	}
}

// evict drops idle apps, and then the least recently used ones but keep, until the rest fit in limit bytes.
func (s *Service) evict(keep *appCopy, limit int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		var total int64
		var oldest *appCopy
		for _, c := range s.apps {
			if total += c.bytes.Load(); c != keep && (oldest == nil || c.usedAt.Before(oldest.usedAt)) {
				oldest = c
			}
		}
		if oldest == nil || total <= limit && time.Since(oldest.usedAt) < idleTimeout {
			return
		}
		delete(s.apps, oldest.app)
	}
}

func checkBaseName(name string) error {
	invalid := func(r rune) bool {
		return !unicode.In(r, unicode.L, unicode.N, unicode.M) && !strings.ContainsRune("._-", r)
	}
	if name == "" || len(name) > maxBaseNameBytes || strings.ContainsFunc(name, invalid) {
		return wire.Errorf(wire.CodeBadRequest, "invalid knowledge base name %.80q: must be 1 to %d bytes of letters, digits, dots, dashes and underscores", name, maxBaseNameBytes)
	}
	return nil
}

func noBase(app, name string) error {
	return wire.Errorf(wire.CodeNotFound, "app %q has no knowledge base %.80q", app, name)
}
