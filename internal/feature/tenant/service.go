package tenant

import (
	"context"
	"log/slog"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/revocations"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/keyset"
)

// Config configures a Service.
type Config struct {
	Cluster     *cluster.Cluster
	Revocations *revocations.Mirror
	Access      Access
	Registry    *query.Registry
	Directory   *dirsync.Directory
	Log         *slog.Logger

	// Sessions counts a user's sessions on this node (edge.Door.SessionsOf).
	Sessions func(app, user string) int
	// Disconnect closes the sessions of matching users on this node and returns
	// their number (edge.Door.Disconnect).
	Disconnect func(app string, match func(user string) bool) int
	// Recheck ends the sessions and calls of an app that have lost their authority, and
	// returns their number (edge.Door.Recheck).
	Recheck func(app string) int
	// SetTURN is call.Service.SetTURN.
	SetTURN func(ctx context.Context, app, urls string, secret *string) error
}

// Access is the part of access.Service that authenticates tokens and revokes sessions.
type Access interface {
	Register(access.Column)
	IssuerOf(keySet string) edge.Issuer
	KeySets() *keyset.Cache
}

// Service serves the operations on apps and authenticates their clients.
type Service struct {
	cfg   Config
	epoch uint64 // of the directory at its last change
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
	// A stolen site's tokens end when the operator replaces its keys.
	cfg.Access.Register(access.Column{Kind: accessend.Sessions, Unsalted: true, Revoked: s.closeSessions})
	cfg.Cluster.OnAppEnded(s.recheck) // a replaced directory can have the next app before its watchers run
	cfg.Revocations.OnChange(s.logChanged)
	cfg.Directory.Watch(dirsync.Watcher{After: s.directoryChanged})
	return s
}

// Open notes the directory's epoch, and follows the key sets.
func (s *Service) Open() error {
	s.cfg.Access.KeySets().OnChange(s.keySetChanged)
	s.epoch = s.cfg.Cluster.Copy().Epoch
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
