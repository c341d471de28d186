// Package sso signs people in to the web chat and the console through an OpenID Connect provider,
// with the authorization code flow and PKCE.
//
// The settings are in the app store, those of the console under the system app. A login in progress
// exists only in the browser's cookie, so any node can finish it. A chat login ends in a device of
// package signin, whose token exchanges and notifications ask the provider again.
// docs/adr/0058-single-sign-on.md explains the design.
package sso

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/signin"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks/keyed"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Config is what a Service needs.
type Config struct {
	Cluster   *cluster.Cluster
	Access    Access
	Registry  *query.Registry
	Router    *router.Router
	Directory *dirsync.Directory
	Store     *appstore.Store
	SignIns   *signin.Service
	Log       *slog.Logger
	// Transport reaches the issuer's host, which an operator has chosen.
	// Outbound reaches the other hosts that the issuer names, under the address rules of hooks.
	Transport, Outbound http.RoundTripper
	// Secret is the same at all ordinary nodes, and sites lack it.
	Secret []byte
}

// Access is the part of access.Service that decides who may log in, and whether the settings are valid.
type Access interface {
	AddStep(accessend.Way, accessend.Kind, access.Step)
	Check(access.Credential) error
	CheckUser(app, user string) error
	IsBotOrGuest(app, user string) (bool, error)
}

// Service serves logins and their settings.
type Service struct {
	cfg       Config
	providers *appstore.Document[settings, *provider]
	refreshes refreshes
	requests  keyed.Semaphores // by requestKey
	warnings  rate.Sometimes
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, warnings: rate.Sometimes{Interval: time.Minute}}
	s.providers = appstore.NewDocument(cfg.Store, appstore.DocumentConfig[settings, *provider]{
		Name: appstore.LoginSettings, Title: "single sign-on settings", Decode: decodeSettings, View: s.newProvider,
	})
	query.Handle(cfg.Registry, admin.SSO, s.show)
	query.Handle(cfg.Registry, admin.PutSSO, s.put)
	query.Handle(cfg.Registry, admin.DeleteSSO, s.delete)
	query.Handle(cfg.Registry, admin.TrySSO, s.try)
	query.Handle(cfg.Registry, admin.BindAccount, s.bindAccount)
	query.Handle(cfg.Registry, admin.ReleaseAccounts, s.releaseAccounts)
	query.Handle(cfg.Registry, peerop.BindLogin, s.bindLogin)
	query.Handle(cfg.Registry, peerop.HasLogin, func(_ context.Context, _ relay.Peer, a peerop.HasLoginArgs) (bool, error) {
		return s.SettingsID(a.App) != "", nil
	})
	query.Handle(cfg.Registry, peerop.StartLogin, func(ctx context.Context, _ relay.Peer, a peerop.LoginArgs) (string, error) {
		p, err := s.providerOf(ctx, a.App)
		if err != nil {
			return "", err
		}
		return p.loginURL(a)
	})
	query.Handle(cfg.Registry, peerop.FinishLogin, s.finishChatLogin)
	query.Handle(cfg.Registry, peerop.RefreshLogin, s.refreshOnce)
	cfg.Access.AddStep(accessend.Erasure, accessend.Sessions, s.forgetAccount)
	cfg.SignIns.ConfirmWith(s.confirm)
	return s
}

// SettingsID identifies the settings whose sign-ins are valid. It is "" if there are none.
func (s *Service) SettingsID(app string) string {
	if p, ok := s.providers.Get(app); ok {
		return s.validID(app, &p.settings)
	}
	return ""
}

var errRevoked = wire.Errorf(wire.CodeNotFound, "single sign-on is off, because an operator key has leaked or a site was stolen: set it up again with edge-node sso put")

func (s *Service) providerOf(ctx context.Context, app string) (*provider, error) {
	if err := s.providers.Ready(ctx, app); err != nil {
		return nil, err
	}
	if p, ok := s.providers.Get(app); ok && p.ID != "" {
		if s.validID(app, &p.settings) == "" {
			return nil, errRevoked
		}
		return p, nil
	}
	return nil, wire.Errorf(wire.CodeNotFound, "single sign-on is not set up here: see edge-node sso put")
}

// nodeFor returns the node that talks to the provider about a key. Nodes with the same links agree on it.
// It prefers one that the residency rules let read the binding in an inbox.
func (s *Service) nodeFor(key string, inbox room.ID) string {
	ranked := geo.Rank(key, s.cfg.Cluster.Coordinators())
	if inbox.Room == "" || !s.binds() {
		return ranked[0]
	}
	group, view := s.cfg.Router.LikelyGroup(inbox), s.cfg.Cluster.View()
	allowed := slices.IndexFunc(ranked, func(node string) bool {
		member, _ := view.Member(node)
		return s.cfg.Cluster.AllowsTransit(inbox, group, member.Region)
	})
	return ranked[max(allowed, 0)]
}

// loginNode returns the node that serves a login of an app. A site uses its uplink while it has one,
// because it may lack the settings or a route to the provider.
func (s *Service) loginNode(app string) string {
	if site, ok := s.cfg.Cluster.State().Site(s.cfg.Cluster.Region); ok && site.HasApp(app) {
		return s.nodeFor(app, room.ID{})
	}
	return s.cfg.Cluster.Node
}
