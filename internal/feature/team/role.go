package team

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxAdmins limits the administrators of one app.
	maxAdmins = 100
	// removalYears is how long the revocation log must keep a removal. It outlasts any backup.
	removalYears = 100
)

func (s *Service) hasEnded(app string, r record) bool {
	return access.Ended(s.cfg.Access.Check(r.credential(app)))
}

func (s *Service) isValid(app string, r record) bool { return !r.Removed && !s.hasEnded(app, r) }

// find returns a user's valid grant in this node's copy.
func (s *Service) find(app, user string) (record, bool) {
	all, _ := s.stored.Get(app)
	return s.findIn(all, app, user)
}

func (s *Service) findIn(all []record, app, user string) (record, bool) {
	for _, r := range all {
		if r.User == user && s.isValid(app, r) {
			return r, true
		}
	}
	return record{}, false
}

// prepare checks an operator's or a backend's request, and makes this node's copy current.
func (s *Service) prepare(ctx context.Context, app string) error {
	if _, exists := s.cfg.Cluster.State().App(app); !exists {
		return cluster.NoApp(app)
	}
	if app == directory.SystemApp {
		return wire.Errorf(wire.CodeBadRequest, "the system app %q has no administrators", app)
	}
	if !s.cfg.Directory.AwaitLevel(ctx, directory.LevelRelease06) {
		return s.cfg.Cluster.Require(directory.LevelRelease06, "naming administrators")
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return s.sync(ctx, app)
}

// list handles admin.Administrators.
func (s *Service) list(ctx context.Context, _ relay.Peer, a admin.AppArgs) ([]admin.Administrator, error) {
	if err := s.prepare(ctx, a.App); err != nil {
		return nil, err
	}
	all, _ := s.stored.Get(a.App)
	valid := s.validOf(a.App, all)
	list := []admin.Administrator{}
	for _, r := range valid {
		row := admin.Administrator{User: r.User, Since: r.Created}
		if i := slices.IndexFunc(valid, func(by record) bool { return r.isAppointedBy(by.User) }); i >= 0 {
			row.AppointedBy = valid[i].User
		}
		list = append(list, row)
	}
	return list, nil
}

// Admins returns an app's administrators from this node's copy, so it must not be what permits an action.
func (s *Service) Admins(app string) (users []string) {
	all, _ := s.stored.Get(app)
	for _, r := range s.validOf(app, all) {
		users = append(users, r.User)
	}
	return users
}

func (s *Service) validOf(app string, all []record) []record {
	return slices.DeleteFunc(slices.Clone(all), func(r record) bool { return !s.isValid(app, r) })
}

// checkCandidate refuses a user who cannot have the role, whoever wants to give it.
func (s *Service) checkCandidate(app, user string) error {
	if s.cfg.Access.IsExternal(app, user) {
		return wire.Errorf(wire.CodeConflict, "%q is an external user: make them a full member first", user)
	}
	return cmp.Or(s.checkPerson(app, user), s.cfg.Access.CheckUser(app, user))
}

// CheckPerson is checkPerson, for the features that also manage people.
func (s *Service) CheckPerson(app, user string) error { return s.checkPerson(app, user) }

// checkPerson refuses an ID that no person can sign in with.
func (s *Service) checkPerson(app, user string) error {
	if (room.ID{App: user, Room: user}).Validate() != nil {
		return wire.Errorf(wire.CodeBadRequest, "invalid user ID %.40q: must have 1 to %d bytes and no control characters", user, room.NameBytes)
	}
	reserved, err := s.cfg.Access.IsBotOrGuest(app, user)
	if reserved || room.OfMesh(user) || strings.HasPrefix(user, admin.WebhookUserPrefix) {
		return wire.Errorf(wire.CodeBadRequest, "the user ID %q belongs to a bot, a webhook, a guest or the system", user)
	}
	return err
}

// add handles admin.AddAdministrator.
func (s *Service) add(ctx context.Context, p relay.Peer, a admin.AdministratorArgs) (result admin.AddedAdministrator, _ error) {
	if p.Lacks != 0 || p.Rooms != "" {
		return result, errNarrowToken
	}
	if err := s.prepare(ctx, a.App); err != nil {
		return result, err
	}
	if err := s.checkCandidate(a.App, a.User); err != nil {
		return result, err
	}
	result.User = a.User
	if _, found := s.find(a.App, a.User); found {
		return result, nil
	}
	if _, hadAdmins := s.stored.Get(a.App); !hadAdmins { // before the grant, so that a repeated call completes it
		if err := s.setUpChannels(ctx, p, a.App, &result); err != nil {
			return result, err
		}
	}
	stamp := s.cfg.Access.Stamp(a.App, a.User)
	grant := record{
		ID: rand.Text(), User: a.User, Created: s.cfg.Cluster.Now().UnixMilli(),
		Seen: stamp.Seen, Signer: p.Signer, Salt: stamp.Salt,
	}
	if err := s.replace(ctx, a.App, a.User, grant); err != nil {
		return result, err
	}
	s.cfg.Record(a.App, admin.AuditEntry{By: p.User, Action: "AddAdministrator", Fields: map[string]string{"user": a.User}})
	return result, nil
}

// remove handles admin.RemoveAdministrator.
func (s *Service) remove(ctx context.Context, p relay.Peer, a admin.AdministratorArgs) (bool, error) {
	if err := s.prepare(ctx, a.App); err != nil {
		return false, err
	}
	r, found := s.find(a.App, a.User)
	if !found {
		return false, nil
	}
	if err := s.logRemoval(ctx, a.App, r); err != nil {
		return false, err
	}
	s.cfg.Record(a.App, admin.AuditEntry{By: p.User, Action: "RemoveAdministrator", Fields: map[string]string{"user": a.User}})
	s.forget(ctx, a.App, a.User)
	return true, nil
}

// logRemoval ends a grant in the revocation log, so that no restore or recovery brings it back.
func (s *Service) logRemoval(ctx context.Context, app string, r record) error {
	now := s.cfg.Cluster.Clock.Latest()
	return s.cfg.Revocations.Append(ctx, app, access.Removal(r.credential(app), now, now.AddDate(removalYears, 0, 0)))
}

// erased is the access.Step that removes an erased user's ID from the document.
func (s *Service) erased(ctx context.Context, e *access.Ending) error {
	s.forget(ctx, e.App, e.User)
	return nil
}

// forget deletes the record of a user whose role has ended. If that fails, the next change deletes it.
func (s *Service) forget(ctx context.Context, app, user string) {
	all, _ := s.stored.Get(app)
	if !slices.ContainsFunc(all, func(r record) bool { return r.User == user }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := s.replace(ctx, app, user); err != nil {
		s.cfg.Log.Warn("cannot delete the record of a former administrator; the role has ended anyway", "app", app, "code", wire.Code(err))
	}
}

// replace stores the grants in place of a user's records, and drops all records that have ended.
func (s *Service) replace(ctx context.Context, app, user string, grants ...record) error {
	return s.stored.Update(ctx, app, func(d *document) error { return s.replaceIn(d, app, user, grants...) })
}

// replaceIn keeps a removed record until the revocation log has its removal.
func (s *Service) replaceIn(d *document, app, user string, grants ...record) error {
	isObsolete := func(r record) bool { return r.User == user && !r.Removed || s.hasEnded(app, r) }
	others := slices.DeleteFunc(d.Admins, isObsolete)
	if len(others)+len(grants) > maxAdmins {
		return wire.Errorf(wire.CodeTooMany,
			"app %q has %d administrators, which is the limit: remove one first", app, maxAdmins)
	}
	d.Format, d.Admins = format, append(others, grants...)
	return nil
}
