package access

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/keyset"
	"github.com/starling-im/starling/relay"
)

// Config configures a Service.
type Config struct {
	Cluster     *cluster.Cluster
	Revocations Revocations
	Registry    *query.Registry
	Replicas    *replica.Replicas
	Directory   *dirsync.Directory
	Log         *slog.Logger

	// TokenLife is the longest lifetime of a token that the node accepts.
	TokenLife time.Duration
	// LastIssued is edge.Door.LastIssued.
	LastIssued func() time.Time
	// IssuerLead is edge.Door.IssuerLead.
	IssuerLead func(app string) time.Duration
	// KeySetLife is how long a fetched key set stays valid.
	KeySetLife time.Duration
	// Transport fetches key sets; nil = the default of net/http.
	Transport http.RoundTripper
}

// Revocations is the part of revocations.Mirror that a Service needs.
type Revocations interface {
	Ready(app string) error
	RevokedAt(app, user string, now int64) int64
	DisconnectedAt(app, user string) int64
	SignedOutAt(app, user string) int64
	SignedOut(app, user, id string) bool
	Suspended(app, user string) bool
	BeingErased(app, user string) bool
	ExternalSince(app, user string) int64
	MarkedAt(app, user string) int64
	Knows(r directory.Expelled) bool
	OnChange(fn func(app string, added []entry.Entry))

	Enabled() bool
	Admit(p relay.Peer) error
	Reachable(app string) bool
	Append(ctx context.Context, app string, entries ...entry.Entry) error
	Remember(app string, entries ...entry.Entry) error
}

// Service checks credentials and ends access. It is safe for concurrent use once the node runs.
type Service struct {
	cfg      Config
	keySets  *keyset.Cache // set by Open
	pending  pendingRevocations
	undated  undatedRevocations
	limiters sync.Map // see limiterOf

	// These do not change once the node runs.
	columns []Column
	steps   map[cell][]Step
	sources Sources
}

// cell is a position in the table.
type cell struct {
	way  accessend.Way
	kind accessend.Kind
}

// New returns a Service, and registers its operations and its directory watcher.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, steps: map[cell][]Step{}}
	query.Handle(cfg.Registry, admin.DisconnectUser, s.disconnectUser)
	query.Handle(cfg.Registry, peerop.DisconnectUser, s.disconnectLocal)
	cfg.Revocations.OnChange(s.logChanged)
	cfg.Directory.Watch(dirsync.Watcher{After: s.directoryChanged})
	return s
}

// Open compares the registrations with the table, and loads the undated revocations and the key sets.
func (s *Service) Open() error {
	if err := s.checkColumns(); err != nil {
		return err
	}
	if err := s.undated.open(s.cfg.Replicas.Host()); err != nil {
		return err
	}
	return s.openKeySets()
}

// Run refreshes key sets and retries pending revocations until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	wg.Go(func() { s.keySets.Run(ctx) })
	s.retryRevocations(ctx)
	wg.Wait()
	return nil
}

func (s *Service) directoryChanged(a dirsync.Applied) {
	s.trackKeySets(a.New)
	if revoked := a.Change.Expel; revoked.App != "" {
		s.revocationStored(revoked)
	}
	for _, was := range a.Old.Apps() {
		if now, exists := a.New.App(was.Name); !exists || now.ID != was.ID {
			s.pending.removeApp(was.Name)
			s.undated.removeIf(func(r undatedRevocation) bool { return r.Key.App == was.Name })
			s.limiters.Delete(was.Name)
		}
	}
}
