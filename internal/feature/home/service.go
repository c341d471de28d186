// Package home sets the homes of users. A home is the site or region that stores a user's inbox and
// direct conversations.
//
// Homes are part of the directory (directory.UserHome). This package writes them for a backend or a
// token's claim, and package migration then delegates and moves the rooms.
// docs/adr/0041-homes-and-delegation.md explains the design.
package home

import (
	"context"
	"crypto/rand"
	"log/slog"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/home/localstore"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Config configures a Service.
type Config struct {
	Cluster   *cluster.Cluster
	Registry  *query.Registry
	Directory *dirsync.Directory
	Local     *localstore.Store
	Log       *slog.Logger
	// ClaimLimited takes the place of a change of the directory at a limited site.
	ClaimLimited func(ctx context.Context, app string, users []string) error
}

// Service serves the operations on homes, and stores the home claims of tokens.
type Service struct {
	cfg     Config
	claimed chan struct{} // holds a token after a new claim
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, claimed: make(chan struct{}, 1)}
	query.Handle(cfg.Registry, admin.ShowUserHome, s.show)
	query.Handle(cfg.Registry, admin.SetUserHomes, s.set)
	query.Handle(cfg.Registry, admin.RestoreUserHomes, s.restore)
	return s
}

// show handles admin.ShowUserHome.
func (s *Service) show(_ context.Context, _ relay.Peer, a admin.ShowUserHomeArgs) (admin.UserHome, error) {
	state := s.cfg.Cluster.State()
	if _, exists := state.App(a.App); !exists {
		return admin.UserHome{}, cluster.NoApp(a.App)
	}
	return describe(state, a.App, a.User), checkUser(a.User)
}

func describe(state *directory.State, app, user string) admin.UserHome {
	region := state.UserHome(app, user).Region
	if site, _ := state.Site(region); site.Removed != 0 {
		return admin.UserHome{User: user, Home: region, SiteRemoved: true}
	}
	return admin.UserHome{User: user, Home: region, Ready: region != "" && state.Delegated(app, region)}
}

// set handles admin.SetUserHomes.
func (s *Service) set(ctx context.Context, _ relay.Peer, a admin.SetUserHomesArgs) (homes []admin.UserHome, _ error) {
	if len(a.Users) == 0 || len(a.Users) > directory.MaxHomesPerChange {
		return nil, wire.Errorf(wire.CodeBadRequest, "the request names %d users: must name between 1 and %d", len(a.Users), directory.MaxHomesPerChange)
	}
	if err := s.cfg.Cluster.Require(directory.LevelLifecycle, "setting the home of a user"); err != nil {
		return nil, err
	}
	change := directory.UserHomes{App: a.App, Force: true}
	for _, user := range a.Users {
		if err := checkHome(s.cfg.Cluster.State(), a.App, user, a.Home); err != nil {
			return nil, err
		}
		change.Homes = append(change.Homes, directory.NewUserHome(user, a.Home, s.cfg.Cluster.Now().UnixMilli()))
	}
	if err := s.submit(ctx, change); err != nil {
		return nil, err
	}
	for _, user := range a.Users {
		homes = append(homes, describe(s.cfg.Cluster.State(), a.App, user))
	}
	return homes, nil
}

// restore handles admin.RestoreUserHomes.
func (s *Service) restore(ctx context.Context, _ relay.Peer, a admin.RestoreUserHomesArgs) (leftOut int, _ error) {
	state, all := s.cfg.Cluster.State(), len(a.Homes)
	homes := slices.DeleteFunc(a.Homes, func(h directory.UserHome) bool { return state.CheckUserHome(a.App, h.Region) != nil })
	if len(homes) == 0 {
		return all, nil
	}
	return all - len(homes), s.submit(ctx, directory.UserHomes{App: a.App, Homes: homes})
}

// submit tries a change on the local directory first, because a refused one would stay in the log.
func (s *Service) submit(ctx context.Context, homes directory.UserHomes) error {
	change := directory.Change{SetHomes: homes}
	if _, err := s.cfg.Cluster.State().Apply(change); err != nil {
		return cluster.WireError(err)
	}
	return s.cfg.Directory.Change(ctx, rand.Text(), directory.SystemApp, change)
}

func checkUser(user string) error {
	if (room.ID{App: user, Room: user}).Validate() != nil || room.OfMesh(user) {
		return wire.Errorf(wire.CodeBadRequest, "invalid user ID %.40q: must have 1 to %d bytes, no control characters, and not start with starling/", user, room.NameBytes)
	}
	return nil
}

// checkHome returns an error if a region cannot be a user's home.
func checkHome(state *directory.State, app, user, region string) error {
	err := checkUser(user)
	if err == nil {
		err = state.CheckUserHome(app, region)
	}
	if err == nil && region != "" {
		_, err = state.Home(app, room.InboxID(user), region) // a rule may require a policy that the region lacks
	}
	return cluster.WireError(err)
}
