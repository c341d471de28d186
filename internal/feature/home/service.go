// Package home sets the homes of users. A home is the site or region that stores a user's inbox and
// direct conversations.
//
// An app's first homes are in the directory (directory.UserHome), and package migration delegates
// and moves their rooms; see docs/adr/0041-homes-and-delegation.md. Further homes are records in
// their users' inboxes, and this package moves their rooms; see docs/adr/0056-homes-in-inboxes.md.
//
// Its tests run on clusters, in test/mesh/sites/homes_*.go.
package home

import (
	"context"
	"crypto/rand"
	"log/slog"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/revocations"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/home/localstore"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Config configures a Service.
type Config struct {
	Cluster     *cluster.Cluster
	Revocations *revocations.Mirror
	Registry    *query.Registry
	Directory   *dirsync.Directory
	Replicas    *replica.Replicas
	Router      *router.Router
	Consumers   *consumers.Set
	Local       *localstore.Store
	Log         *slog.Logger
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
	query.Handle(cfg.Registry, peerop.StoreHomes, s.storeHere)
	query.Handle(cfg.Registry, peerop.FollowHomes, s.followHere)
	cfg.Consumers.Add(consumers.Consumer{
		Name: consumerName, Wants: s.wants, Visit: s.visit, Timeout: consumers.NoTimeout, MaxConcurrent: maxConcurrentRooms, WaitsForRestore: true,
		RunsInRehearsal: true,
	})
	return s
}

// show handles admin.ShowUserHome.
func (s *Service) show(ctx context.Context, _ relay.Peer, a admin.ShowUserHomeArgs) (admin.UserHome, error) {
	if _, exists := s.cfg.Cluster.State().App(a.App); !exists {
		return admin.UserHome{}, cluster.NoApp(a.App)
	}
	if err := checkUser(a.User); err != nil {
		return admin.UserHome{}, err
	}
	h, err := s.homeOf(ctx, a.App, a.User)
	return describe(s.cfg.Cluster.State(), a.User, h), err
}

func describe(state *directory.State, user string, h record) admin.UserHome {
	if site, _ := state.Site(h.Region); site.Removed != 0 {
		return admin.UserHome{User: user, Home: h.Region, SiteRemoved: true}
	}
	return admin.UserHome{User: user, Home: h.Region, Ready: h.Region != "" && h.Ready}
}

// set handles admin.SetUserHomes.
func (s *Service) set(ctx context.Context, _ relay.Peer, a admin.SetUserHomesArgs) (homes []admin.UserHome, _ error) {
	if len(a.Users) == 0 {
		return nil, errBatchSize(0)
	}
	if err := s.cfg.Cluster.Require(directory.LevelLifecycle, "setting the home of a user"); err != nil {
		return nil, err
	}
	args := peerop.StoreHomesArgs{App: a.App, Force: true}
	for _, user := range a.Users {
		args.Homes = append(args.Homes, peerop.HomeChoice{User: user, Region: a.Home, At: s.cfg.Cluster.Now().UnixMilli()})
	}
	unreachable, err := s.Store(ctx, args)
	if err != nil {
		return nil, err
	}
	if len(unreachable) > 0 {
		return nil, wire.Errorf(wire.CodeUnavailable, "cannot set the home of %d users, such as %q, because their inboxes are unreachable; the other homes are set", len(unreachable), unreachable[0]).After(cluster.RetryDelay)
	}
	state := s.cfg.Cluster.State()
	for _, user := range a.Users {
		h, known := inDirectory(state, a.App, user)
		if !known {
			h.Region = a.Home
		}
		homes = append(homes, describe(state, user, h))
	}
	return homes, nil
}

// restore handles admin.RestoreUserHomes.
func (s *Service) restore(ctx context.Context, _ relay.Peer, a admin.RestoreUserHomesArgs) (leftOut int, _ error) {
	if len(a.Users) > 0 {
		return s.restoreInboxHomes(ctx, a.App, a.Users)
	}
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
