package tenant

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/revocations"
	"github.com/starling-im/starling/internal/feature/push"
	"github.com/starling-im/starling/internal/feature/signin"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/keyset"
)

// Config configures a Service.
type Config struct {
	Cluster     *cluster.Cluster
	Revocations *revocations.Mirror
	Registry    *query.Registry
	Replicas    *replica.Replicas
	Directory   *dirsync.Directory
	Log         *slog.Logger

	// TokenLife is the longest lifetime of a token that the node accepts.
	TokenLife time.Duration
	// KeySetLife is how long a fetched key set stays valid.
	KeySetLife time.Duration
	// Transport fetches key sets; nil = the default of net/http.
	Transport http.RoundTripper

	// Sessions counts a user's sessions on this node (edge.Door.SessionsOf).
	Sessions func(app, user string) int
	// Disconnect closes the sessions of matching users on this node and returns
	// their number (edge.Door.Disconnect).
	Disconnect func(app string, match func(user string) bool) int
	// Recheck ends the sessions and calls of an app that have lost their authority, and
	// returns their number (edge.Door.Recheck).
	Recheck func(app string) int
	// LastIssued is edge.Door.LastIssued.
	LastIssued func() time.Time
	// Push removes the devices and results of a user whose sessions are revoked.
	Push *push.Service
	// SignIns ends the device secrets of such a user.
	SignIns *signin.Service
	// SetTURN is call.Service.SetTURN.
	SetTURN func(ctx context.Context, app, urls string, secret *string) error
}

// Service serves the operations on apps and authenticates their clients.
type Service struct {
	cfg      Config
	keySets  *keyset.Cache // set by Open
	pending  pendingRevocations
	epoch    uint64   // of the directory at its last change
	limiters sync.Map // see limiterOf
}

// New returns a Service, and registers its operations and its directory watcher.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg}
	reg := cfg.Registry
	query.Handle(reg, admin.ShowApps, s.showApps)
	query.Handle(reg, admin.SetApp, s.setApp)
	query.Handle(reg, admin.AppKeys, s.listKeys)
	query.Handle(reg, admin.PutAppKey, s.putKey)
	query.Handle(reg, admin.DeleteAppKey, s.deleteKey)
	query.Handle(reg, admin.AppToken, s.issueToken)
	query.Handle(reg, admin.Issuers, s.listIssuers)
	query.Handle(reg, admin.PutIssuer, s.putIssuer)
	query.Handle(reg, admin.PutIssuerWithClaim, s.putIssuerWithClaim)
	query.Handle(reg, admin.DeleteIssuer, s.deleteIssuer)
	query.Handle(reg, admin.UserOnline, s.countSessions)
	query.Handle(reg, peerop.UserOnline, s.countLocalSessions)
	query.Handle(reg, peerop.ConnectedUsers, s.connectedUsers)
	query.Handle(reg, admin.DisconnectUser, s.disconnect)
	query.Handle(reg, peerop.DisconnectUser, s.disconnectLocal)
	cfg.Cluster.OnAppEnded(s.recheck) // a replaced directory can have the next app before its watchers run
	cfg.Revocations.OnChange(s.logChanged)
	cfg.Directory.Watch(dirsync.Watcher{After: s.directoryChanged})
	return s
}

// Open loads the key sets that this node has fetched before.
func (s *Service) Open() (err error) {
	s.keySets, err = keyset.Open(keyset.Config{
		Store: keySetStore{s.cfg.Replicas.Host()}, Life: s.cfg.KeySetLife, Transport: s.cfg.Transport, Log: s.cfg.Log,
	})
	if err != nil {
		return fmt.Errorf("reading key sets from the data folder: %w", err)
	}
	s.keySets.OnChange(s.keySetChanged)
	s.epoch = s.cfg.Cluster.Copy().Epoch
	s.trackKeySets(s.cfg.Cluster.State())
	return nil
}

// Run refreshes key sets and retries pending revocations until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	wg.Go(func() { s.keySets.Run(ctx) })
	s.retryRevocations(ctx)
	wg.Wait()
	return nil
}

// app returns an app, or a not_found error.
func (s *Service) app(name string) (directory.App, error) {
	app, ok := s.cfg.Cluster.State().App(name)
	if !ok {
		return app, cluster.NoApp(name)
	}
	return app, nil
}
