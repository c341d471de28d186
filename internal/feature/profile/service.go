package profile

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/keyring"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/revocations"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/home/localstore"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Config configures a Service.
type Config struct {
	Cluster     *cluster.Cluster
	Revocations *revocations.Mirror
	Registry    *query.Registry
	Replicas    *replica.Replicas
	Keys        *replica.Keys
	Router      *router.Router
	Tasks       *tasks.Group
	Log         *slog.Logger
	// Keyring signs the URLs of avatars.
	Keyring *keyring.Ring
	// NoRateLimits lifts the limits on how often a user may edit and search.
	NoRateLimits bool

	// Nearest is upstream.Upstream.Nearest.
	Nearest func(id room.ID, group uint32) (node string, err error)

	Files     Files
	Bots      Bots
	External  External
	Filters   Filters
	Usage     *usage.Meter
	Directory *dirsync.Directory
	Local     *localstore.Store // for copies and waiting changes
}

// Bots is the part of access.Service that knows the users without an inbox.
type Bots interface {
	IsBot(app, user string) bool
}

// Filters is the part of filter.Service that checks the text that users set themselves.
type Filters interface {
	Text(app, text string) (string, error)
}

// Files is the part of attachment.Service that makes avatars fail as files do.
type Files interface {
	Refuse(w http.ResponseWriter, err error)
}

// Service serves the profile operations and uploaded avatars.
type Service struct {
	cfg           Config
	beforeWaiting []func(ctx context.Context, app, user string) error

	edits, searches userLimiter
	decoding, scans slots
	claims          claimQueues
	indexes         *indexes
	names           nameCache
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{
		cfg: cfg, decoding: newSlots(maxDecodings), scans: newSlots(maxScans),
		edits:    userLimiter{what: "profile changes", limit: maxEdits, window: editWindow, off: cfg.NoRateLimits},
		searches: userLimiter{what: "user searches", limit: maxSearches, window: searchWindow, off: cfg.NoRateLimits},
	}
	s.indexes = newIndexes(cfg.Tasks, cfg.Replicas.Read, s.storedName)
	s.followNames()
	query.Handle(cfg.Registry, admin.Profiles, s.profiles)
	query.Handle(cfg.Registry, peerop.Profiles, s.profilesHere)
	query.Handle(cfg.Registry, admin.SetProfile, s.set)
	query.Handle(cfg.Registry, admin.SetAvatar, s.setAvatar)
	query.Handle(cfg.Registry, admin.ListUsers, s.list)
	query.Handle(cfg.Registry, peerop.ScanUsers, s.scanHere)
	cfg.Cluster.OnAppEnded(s.claims.endApp)
	cfg.Cluster.OnAppEnded(s.edits.endApp)
	cfg.Cluster.OnAppEnded(s.searches.endApp)
	return s
}

// Name returns a user's display name. It is "" if the user has none or it cannot be read now.
func (s *Service) Name(ctx context.Context, app, user string) string {
	if name, ok := s.localName(inboxOf(app, user)); ok {
		return name
	}
	if found := s.lookup(ctx, app, []string{user}, false)[0]; found.Profile != nil {
		return found.Profile.Name
	}
	return ""
}

// Known reports whether a user has an inbox with more than invitations, or is a bot. The error is retryable.
func (s *Service) Known(ctx context.Context, app, user string) (bool, error) {
	if checkUser(user) != nil {
		return false, nil
	}
	found := s.lookup(ctx, app, []string{user}, false)[0]
	if found.Unavailable {
		return false, wire.Errorf(wire.CodeUnavailable, "the group that stores the profile of %q is not responding", user).After(time.Second)
	}
	return found.Profile != nil, nil
}

func inboxOf(app, user string) room.ID { return room.ID{App: app, Room: room.InboxID(user)} }

// checkUser refuses what cannot be a user ID. Users are named as rooms are.
func checkUser(user string) error {
	if (room.ID{App: user, Room: user}).Validate() != nil {
		return wire.Errorf(wire.CodeBadRequest, "invalid user ID %.40q: must have 1 to %d bytes and no control characters", user, room.NameBytes)
	}
	return nil
}
