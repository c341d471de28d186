// Package limited knows which users and rooms belong to a limited site. Package sitegate asks it
// about each request of such a site, and package edge about each token that its key has signed.
// docs/adr/0055-limited-sites.md explains the design.
//
// Its tests run on clusters, in test/mesh/sites/site_limited_*.go.
package limited

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Homes is implemented by home.Service.
type Homes interface {
	HomeOf(ctx context.Context, app, user string) (region string, err error)
	Latest(ctx context.Context, app, user string) (peerop.HomeChoice, error)
	Store(ctx context.Context, a peerop.StoreHomesArgs) (unreachable []string, err error)
	Claiming(app, user string) bool
}

// Config configures a Service.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Replicas Replicas
	Router   Router
	Tasks    *tasks.Group
	Log      *slog.Logger

	Homes Homes
	// Nearest returns the nearest node with a replica of a group.
	Nearest func(id room.ID, group uint32) (string, error)
	// Reserved reports whether a user ID is in use although it needs no inbox, as that of a bot or a guest.
	Reserved func(app, user string) (bool, error)
}

// Router is the part of router.Router that locates and reads rooms, marks commands and checks pending sends.
type Router interface {
	Find(ctx context.Context, id room.ID) (router.Location, error)
	LikelyGroup(id room.ID) uint32
	Read(ctx context.Context, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error)
	Waits(id room.ID) bool
	Mark(c *room.Command)
	CheckPendingWith(check func(c room.Command, accepted time.Time) error)
}

// Replicas is the part of replica.Replicas that reads local replicas.
type Replicas interface {
	Has(group uint32) bool
	Read(group uint32, read func(consensus.Reader)) error
}

// Service implements sitegate.Users.
type Service struct {
	cfg Config

	mu      sync.Mutex
	readers map[siteRoom]reader // see findReader
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, readers: map[siteRoom]reader{}}
	query.Handle(cfg.Registry, peerop.ClaimUsers, s.claim)
	query.Handle(cfg.Registry, peerop.SiteAccess, s.accessHere)
	query.Handle(cfg.Registry, peerop.HomeOfUser, func(ctx context.Context, _ relay.Peer, a peerop.HomeOfUserArgs) (string, error) {
		if a.Latest {
			home, err := cfg.Homes.Latest(ctx, a.App, a.User)
			return home.Region, err
		}
		return cfg.Homes.HomeOf(ctx, a.App, a.User)
	})
	cfg.Router.CheckPendingWith(s.checkPending)
	return s
}

// Owns reports whether a site is a user's home.
func (s *Service) Owns(ctx context.Context, site, app, user string) (bool, error) {
	if site == "" || user == "" || room.OfMesh(user) {
		return false, nil
	}
	c := s.cfg.Cluster
	home, err := s.cfg.Homes.HomeOf(ctx, app, user)
	if c.AtSite() && site != c.Region && home != c.Region {
		home, err = query.Call(ctx, s.cfg.Registry, c.Coordinators()[0], peerop.HomeOfUser, peerop.HomeOfUserArgs{App: app, User: user})
	}
	return err == nil && home == site, err
}

// Mark implements sitegate.Users.
func (s *Service) Mark(c *room.Command) { s.cfg.Router.Mark(c) }

// CheckKeyUser is edge.Config.CheckKeyUser.
func (s *Service) CheckKeyUser(key edge.Key, user string) error {
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), cluster.RequestTimeout)
	defer cancel()
	owns, err := s.Owns(ctx, key.Site, key.App, user)
	if !owns && !s.cfg.Cluster.AtSite() { // the nearest replica may lag
		var latest peerop.HomeChoice
		latest, err = s.cfg.Homes.Latest(ctx, key.App, user)
		owns = latest.Region == key.Site
	}
	switch {
	case err != nil:
		return wire.Errorf(wire.CodeUnavailable, "cannot look up the home of user %q: %v", user, err).After(cluster.RetryDelay)
	case !owns:
		return wire.Errorf(wire.CodeUnauthenticated, "key %q is valid only for the users whose home is site %q", key.ID, key.Site)
	}
	return nil
}
