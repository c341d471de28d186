// Package team lets an app's administrators manage its people and public channels.
//
// The administrators are one document in the app store. The role is no part of a token or of a room:
// each operation checks it, and then does one narrow thing with the backend's rights. None reads a
// message, adds a member or changes who may read a room. The role ends when its user is revoked, and its
// removal is also in the revocation log, so that no restore or recovery brings it back.
//
// Its tests run on clusters, in test/mesh/access/team_admin*_test.go.
package team

import (
	"context"
	"encoding/json"
	"log/slog"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/revocations"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/feature/usage/keylimit"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// format is the version of the stored document.
	format = 1
	// An administrator may make callBurst calls through a node, and then one per callInterval.
	callBurst, callInterval = 100, 200 * time.Millisecond
	// stepTimeout limits the confirmation of a role, and one change to a room.
	stepTimeout = 5 * time.Second
)

// Config configures a Service.
type Config struct {
	Cluster     *cluster.Cluster
	Revocations *revocations.Mirror
	Access      Access
	Registry    *query.Registry
	Directory   *dirsync.Directory
	Router      *router.Router
	Store       *appstore.Store
	Usage       *usage.Meter
	Log         *slog.Logger
	// Filter is filter.Service.Text, and Record is audit.Log.Record.
	Filter func(app, text string) (string, error)
	Record func(app string, e admin.AuditEntry)
	// Deactivate is moderation.Service.Deactivate.
	Deactivate func(ctx context.Context, p relay.Peer, a admin.TeamSuspendArgs) (admin.Suspension, error)
	// Known is profile.Service.Known.
	Known func(ctx context.Context, app, user string) (bool, error)
}

// Access is the part of access.Service that decides who can be an administrator, and who still is.
type Access interface {
	Register(access.Column)
	Stamp(app, user string, signers ...string) access.Stamp
	StampFor(ctx context.Context, p relay.Peer) (access.Stamp, error)
	Check(access.Credential) error
	CheckUser(app, user string) error
	IsExternal(app, user string) bool
	IsBotOrGuest(app, user string) (bool, error)
}

// Service serves the operations on administrators, and those of administrators.
type Service struct {
	cfg    Config
	stored *appstore.Document[document, []record]
	calls  *keylimit.Limiter

	invitationOf InvitationReader
}

// document is the stored form of an app's administrators, oldest first. It needs feature level 6.
type document struct {
	Format int      `json:"v"`
	Admins []record `json:"admins"`
}

// record is one grant of the role. It may have ended: see Service.hasEnded.
type record struct {
	ID      string `json:"id"`
	User    string `json:"user"`
	Created int64  `json:"created"`
	// Seen, Signer and Salt are the access.Stamp of the grant.
	Seen   int64  `json:"seen,omitzero"`
	Signer string `json:"signer,omitzero"`
	Salt   string `json:"salt,omitzero"`

	// The other fields need feature level 7.

	// Appointer is the result of appointerHash if an administrator has made the grant, and Signers are
	// then the keys by which that one had access.
	Appointer string   `json:"appointer,omitzero"`
	Signers   []string `json:"signers,omitzero"`
	// Removed means that an administrator has ended the role, and the revocation log may not say so yet.
	Removed bool `json:"removed,omitzero"`
}

func (r record) credential(app string) access.Credential {
	stamp := access.Stamp{Seen: r.Seen, Signers: append([]string{r.Signer}, r.Signers...), Salt: r.Salt}
	return access.Credential{Kind: accessend.AdminRole, App: app, User: r.User, ID: r.ID, Stamp: stamp}
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, calls: keylimit.New(callInterval, callBurst)}
	s.stored = appstore.NewDocument(cfg.Store, appstore.DocumentConfig[document, []record]{
		Name: "administrators", Title: "administrators", Decode: decode, View: func(_ string, d document) []record { return d.Admins },
	})
	query.Handle(cfg.Registry, admin.Administrators, s.list)
	query.Handle(cfg.Registry, admin.AddAdministrator, s.add)
	query.Handle(cfg.Registry, admin.RemoveAdministrator, s.remove)
	handle(s, admin.TeamUsers, s.users)
	handle(s, admin.TeamInvitations, s.invitations)
	handle(s, admin.TeamAddAdministrator, s.appoint)
	handle(s, admin.TeamRemoveAdministrator, s.dismiss)
	handle(s, admin.TeamSuspend, s.suspend)
	handle(s, admin.TeamSetChannel, s.setChannel)
	handle(s, admin.TeamSetRole, s.setRole)
	handle(s, admin.TeamDeleteChannel, s.deleteChannel)
	cfg.Access.Register(access.Column{Kind: accessend.AdminRole, Steps: access.Steps{accessend.Erasure: s.erased}})
	return s
}

// handle registers an operation that only administrators may call.
func handle[A, R any](s *Service, op admin.Op[A, R], serve query.Handler[A, R]) {
	query.Handle(s.cfg.Registry, op, func(ctx context.Context, p relay.Peer, a A) (none R, _ error) {
		if err := s.Authorize(ctx, p.App, p.User); err != nil {
			return none, err
		}
		return serve(ctx, p, a)
	})
}

func decode(app string, value []byte) (d document, _ error) {
	if json.Unmarshal(value, &d) != nil || d.Format != format {
		return document{}, wire.Errorf(wire.CodeNewerFormat, "the administrators of app %q have format %d, and this release reads format %d: upgrade this node", app, d.Format, format)
	}
	return d, nil
}

var errNotAdmin = wire.Errorf(wire.CodeForbidden, "only the app's administrators may do this")

// IsAdmin answers from this node's copy, so it is good only for showing controls.
func (s *Service) IsAdmin(app, user string) bool {
	_, found := s.find(app, user)
	return found && s.honorsRole()
}

// honorsRole is false at a limited site, which has none of a backend's rights.
func (s *Service) honorsRole() bool {
	site, _ := s.cfg.Cluster.State().Site(s.cfg.Cluster.Region)
	return !site.Limited && s.cfg.Cluster.Supports(directory.LevelRelease06)
}

// Authorize confirms the role with the leaders, so a removal takes effect at once, and a node that is
// cut off refuses. Other users cause no such request.
func (s *Service) Authorize(ctx context.Context, app, user string) error {
	if !s.honorsRole() {
		return errNotAdmin
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := s.stored.Ready(ctx, app); err != nil {
		return err
	}
	if !s.IsAdmin(app, user) {
		return errNotAdmin
	}
	if !s.calls.Allow(app + "/" + user) {
		return wire.Errorf(wire.CodeRateLimited, "too many administrative calls: retry in a second").After(time.Second)
	}
	if err := s.sync(ctx, app); err != nil {
		return err
	}
	if !s.IsAdmin(app, user) {
		return errNotAdmin
	}
	return nil
}

// sync makes this node's copies of an app's administrators and revocations current.
func (s *Service) sync(ctx context.Context, app string) error {
	if s.cfg.Router.RoomCutOff(room.ID{App: app, Room: room.StoreRoom}) {
		return wire.Errorf(wire.CodeUnavailable, "node %s is cut off, and cannot confirm who is an administrator: retry later", s.cfg.Cluster.Node).After(time.Second)
	}
	if err := s.cfg.Store.Sync(ctx, app); err != nil {
		return err
	}
	if err := s.stored.Ready(ctx, app); err != nil {
		return err
	}
	return s.cfg.Revocations.Sync(ctx, app)
}

// backend returns a caller with the rights of the app's backend, whose calls are audited under a user's name.
func (s *Service) backend(app, user string) admin.Caller {
	return s.cfg.Registry.As(relay.Peer{App: app, User: user, ActAs: true})
}
