// Package external limits some users of an app to the channels that they were given.
//
// Two facts make an external user. The mark is an entry of the revocation log, so it reaches every node and
// outlasts a restore, as a suspension does. The channels are a document in the app store. A channel counts only
// for the mark under which it was given, and taking it is in the revocation log too. So a document that is
// missing or old never opens a channel that the log has closed.
//
// Other packages ask package access. These places enforce the limit:
//   - grant.Authorize refuses each action that is not listed for external users, and each other room. A
//     session has the channels in its identity, and ends when they change.
//   - [Service.PreSend] covers what others send to the user or in the user's name.
//   - Profiles, presence and search leave out other people, by [Service.Contacts].
//   - Lists, inbox updates, notifications and file links ask access.Service.MaySeeRoom. They do not rely on
//     the user having left the other rooms, which a restore can undo.
//
// The tests are in test/mesh/access/external*_test.go.
package external

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/revocations"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/wire"
)

const (
	// format is the version of the stored document.
	format = 1
	// stepTimeout limits one change of the document or of a room.
	stepTimeout = 5 * time.Second
	// maxConcurrentRooms limits the rooms that one request reads or changes at once.
	maxConcurrentRooms = 16
)

// Config configures a Service.
type Config struct {
	Cluster     *cluster.Cluster
	Revocations *revocations.Mirror
	Access      Access
	Team        Team
	Registry    *query.Registry
	Directory   *dirsync.Directory
	Router      *router.Router
	Index       *index.Index
	Store       *appstore.Store
	Tasks       *tasks.Group
	Log         *slog.Logger
	// Known is profile.Service.Known, Record is audit.Log.Record, and Recheck is edge.Door.Recheck.
	Known   func(ctx context.Context, app, user string) (bool, error)
	Record  func(app string, e admin.AuditEntry)
	Recheck func(app string) int
}

// Access is the part of access.Service that this package needs.
type Access interface {
	AddStep(accessend.Way, accessend.Kind, access.Step)
	IsExternal(app, user string) bool
	MaySeeRoom(app, user, name string) bool
}

// Team is the part of team.Service that knows administrators and people.
type Team interface {
	IsAdmin(app, user string) bool
	Authorize(ctx context.Context, app, user string) error
	CheckPerson(app, user string) error
}

// Service stores the channels of external users, and serves the operations on them.
type Service struct {
	cfg    Config
	stored *appstore.Document[document, map[string]record]
}

// document is the stored form of an app's external users. It needs feature level 7.
type document struct {
	Format int               `json:"v"`
	Users  map[string]record `json:"users"`
}

// record has the channels of one user. Some may have been taken: see Service.isValid.
type record struct {
	// Since is revocations.Mark.Since. The record counts only while that stays the same.
	Since int64 `json:"since"`
	// Grants has, for each room, the ID by which the revocation log takes it.
	Grants map[string]string `json:"grants"`
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg}
	s.stored = appstore.NewDocument(cfg.Store, appstore.DocumentConfig[document, map[string]record]{
		Name: "external-users", Title: "external users", Decode: decode, Merge: merge,
		View:     func(_ string, d document) map[string]record { return d.Users },
		OnChange: func(app string, _, _ map[string]record) { cfg.Recheck(app) },
	})
	query.Handle(cfg.Registry, admin.ExternalUsers, s.list)
	query.Handle(cfg.Registry, admin.SetExternalUser, s.set)
	query.Handle(cfg.Registry, admin.ImportExternalUsers, s.importUsers)
	query.Handle(cfg.Registry, admin.TeamExternalUser, s.showForTeam)
	query.Handle(cfg.Registry, admin.TeamSetExternalUser, s.setForTeam)
	query.Handle(cfg.Registry, peerop.RoomPeople, s.peopleHere)
	cfg.Registry.CheckExternalWith(s.checkQuery)
	cfg.Revocations.OnChange(s.logChanged)
	cfg.Access.AddStep(accessend.Erasure, accessend.Sessions, s.erased)
	return s
}

func decode(app string, value []byte) (d document, _ error) {
	if json.Unmarshal(value, &d) != nil || d.Format != format {
		return document{}, wire.Errorf(wire.CodeNewerFormat,
			"the external users of app %q have format %d, and this release reads format %d: upgrade this node",
			app, d.Format, format)
	}
	return d, nil
}

// merge adds the users whom only a backup has. The revocation log decides whether their records count.
func merge(_ string, current *document, archived document) (items []admin.RestoredItem) {
	users := map[string]record{}
	maps.Copy(users, archived.Users)
	maps.Copy(users, current.Users)
	if len(users) > len(current.Users) {
		items = append(items, admin.RestoredItem{Kind: "stored value", Name: "external-users", Status: admin.ItemMerged})
	}
	current.Format, current.Users = format, users
	return items
}

// logChanged ends the sessions whose user was marked, or may have lost a channel.
func (s *Service) logChanged(app string, added []entry.Entry) {
	users, _ := s.stored.Get(app)
	matters := func(e entry.Entry) bool { return e.Kind == entry.External || e.Kind == entry.SignOut && len(users) > 0 }
	if slices.ContainsFunc(added, matters) {
		s.cfg.Recheck(app)
	}
}

// recordOf returns the record that belongs to a user's present mark, from this node's copy.
func (s *Service) recordOf(app, user string) (record, bool) {
	users, _ := s.stored.Get(app)
	r, found := users[user]
	if !found || r.Since != s.cfg.Revocations.ExternalSince(app, user) {
		return record{}, false
	}
	return r, true
}

func (s *Service) isValid(app, user, grantID string) bool {
	return grantID != "" && !s.cfg.Revocations.SignedOut(app, user, grantID)
}

// channelsOf returns the sorted channels of a user.
func (s *Service) channelsOf(app, user string) []string {
	r, _ := s.recordOf(app, user)
	names := []string{}
	for name, id := range r.Grants {
		if s.isValid(app, user, id) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Channels implements access.ExternalUsers.
func (s *Service) Channels(app, user string) ([]string, error) {
	if _, found := s.recordOf(app, user); !found && !s.stored.Current(app) {
		return nil, wire.Errorf(wire.CodeUnavailable, "the user's channels have not reached this node yet").After(time.Second)
	}
	return s.channelsOf(app, user), nil
}

// HasChannel implements access.ExternalUsers.
func (s *Service) HasChannel(app, user, name string) bool {
	r, _ := s.recordOf(app, user)
	return s.isValid(app, user, r.Grants[name])
}

// erased is the access.Step that removes an erased user's ID from the document. The erasure's entry in the
// revocation log renews the mark, so a restored record gives no channel.
func (s *Service) erased(ctx context.Context, e *access.Ending) error {
	users, _ := s.stored.Get(e.App)
	if _, found := users[e.User]; !found {
		return nil
	}
	err := s.update(ctx, e.App, func(users map[string]record) error {
		delete(users, e.User)
		return nil
	})
	if err != nil {
		s.cfg.Log.Warn("cannot delete the record of an erased external user; the next change of one deletes it",
			"app", e.App, "code", wire.Code(err))
	}
	return nil
}
