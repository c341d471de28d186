package external

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// removalYears is how long the revocation log must keep a channel's removal. It outlasts any backup.
const removalYears = 100

// A request is a change of one user.
type request struct {
	admin.ExternalChange
	app, user string
	// by is the administrator whose rights apply in rooms; "" = the backend's.
	by string
}

// MakeExternal implements access.ExternalUsers.
func (s *Service) MakeExternal(ctx context.Context, app, user, by string, channels []string) error {
	change := admin.ExternalChange{External: new(true), Give: channels}
	return s.apply(ctx, request{change, app, user, by}, cmp.Or(by, directory.SystemApp))
}

// prepare makes this node's copies of an app's marks, channels and administrators current.
func (s *Service) prepare(ctx context.Context, app string) error {
	if _, exists := s.cfg.Cluster.State().App(app); !exists {
		return cluster.NoApp(app)
	}
	site, _ := s.cfg.Cluster.State().Site(s.cfg.Cluster.Region)
	switch {
	case app == directory.SystemApp:
		return wire.Errorf(wire.CodeBadRequest, "the system app %q has no external users", app)
	case site.Limited:
		return wire.Errorf(wire.CodeForbidden, "a limited site cannot manage external users")
	case !s.cfg.Directory.AwaitLevel(ctx, directory.LevelRelease07):
		return s.cfg.Cluster.Require(directory.LevelRelease07, "an external user")
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := s.cfg.Store.Sync(ctx, app); err != nil {
		return err
	}
	return cmp.Or(s.stored.Ready(ctx, app), s.cfg.Revocations.Sync(ctx, app))
}

// checkNames refuses what cannot be the IDs of one user's channels.
func checkNames(app string, names []string) error {
	if len(names) > admin.MaxExternalChannels {
		return errTooManyChannels
	}
	for _, name := range names {
		if err := (room.ID{App: app, Room: name}).Validate(); err != nil {
			return cluster.WireError(err)
		}
		if private, _ := room.Private(name, ""); private {
			return wire.Errorf(wire.CodeBadRequest, "%.140q is a direct conversation or an inbox, not a channel", name)
		}
	}
	return nil
}

var errTooManyChannels = wire.Errorf(wire.CodeTooMany,
	"an external user can have at most %d channels", admin.MaxExternalChannels)

// check refuses a request before it has changed anything.
func (s *Service) check(r request) error {
	err := cmp.Or(s.cfg.Team.CheckPerson(r.app, r.user), checkNames(r.app, r.Give), checkNames(r.app, r.Take))
	if err != nil {
		return err
	}
	isTaken := func(name string) bool { return slices.Contains(r.Take, name) }
	switch {
	case r.External == nil && !s.cfg.Access.IsExternal(r.app, r.user):
		return wire.Errorf(wire.CodeConflict, "%q is a full member, not an external user", r.user)
	case r.External != nil && !*r.External && len(r.Give)+len(r.Take) > 0:
		return wire.Errorf(wire.CodeBadRequest, "a full member has no channels to give or take")
	case r.External != nil && *r.External && s.cfg.Team.IsAdmin(r.app, r.user):
		return wire.Errorf(wire.CodeConflict, "%q is an administrator: remove that role first", r.user)
	case slices.ContainsFunc(r.Give, isTaken):
		return wire.Errorf(wire.CodeBadRequest, "a channel cannot be both given and taken")
	}
	return s.checkSpace(r.app, r.user)
}

// checkSpace refuses users for whom the document has no space.
func (s *Service) checkSpace(app string, users ...string) error {
	stored, _ := s.stored.Get(app)
	count := len(stored)
	for _, user := range users {
		if _, found := stored[user]; !found {
			count++
		}
	}
	if count > max(len(stored), admin.MaxExternalUsers) {
		return wire.Errorf(wire.CodeTooMany, "an app can have at most %d external users", admin.MaxExternalUsers)
	}
	return nil
}

// apply carries out a request. It closes before it opens, so a failure leaves the user with less than was
// asked for, and repeating the request completes it. actor names the caller in the audit log.
func (s *Service) apply(ctx context.Context, r request, actor string) error {
	if err := s.prepare(ctx, r.app); err != nil {
		return err
	}
	if err := s.check(r); err != nil {
		return err
	}
	if r.External != nil && !*r.External {
		return s.lift(ctx, r, actor)
	}
	channels, err := s.describeAll(ctx, r)
	if err != nil {
		return err
	}
	if err := s.checkOwnership(ctx, r); err != nil {
		return err
	}
	if err := s.append(ctx, r.app, append(s.marks(r.app, r.user), s.removals(r.app, r.user, r.Take)...)); err != nil {
		return err
	}
	s.audit(r, actor, "SetExternalUser")
	err = s.update(ctx, r.app, func(users map[string]record) error {
		return s.give(users, r.app, r.user, r.Give, func(string) string { return rand.Text() })
	})
	if err != nil {
		return err
	}
	return cmp.Or(s.joinAll(ctx, r, channels), s.leaveOthers(ctx, r.app, r.user, r.Take))
}

// audit counts the channels, because administrators read the log too, and the ID of a private one can be secret.
func (s *Service) audit(r request, actor, action string) {
	fields := map[string]string{"user": r.user, "given": fmt.Sprint(len(r.Give)), "taken": fmt.Sprint(len(r.Take))}
	s.cfg.Record(r.app, admin.AuditEntry{By: actor, Action: action, Fields: fields})
}

// lift makes a user a full member.
func (s *Service) lift(ctx context.Context, r request, actor string) error {
	if !s.cfg.Access.IsExternal(r.app, r.user) {
		return nil
	}
	e := s.newMark(r.app, r.user)
	e.Until = e.At
	if err := s.append(ctx, r.app, []entry.Entry{e}); err != nil {
		return err
	}
	s.audit(r, actor, "SetFullMember")
	_ = s.update(ctx, r.app, func(map[string]record) error { return nil }) // otherwise the next change drops the record
	return nil
}

// newMark returns an entry that replaces a user's last one, whatever the clocks say.
func (s *Service) newMark(app, user string) entry.Entry {
	at := max(s.cfg.Cluster.Now().UnixMilli(), s.cfg.Revocations.MarkedAt(app, user)+1)
	return entry.Entry{Key: entry.Key{Kind: entry.External, ID: entry.UserID(user)}, At: at}
}

// marks returns the entries that make users external who are not yet.
func (s *Service) marks(app string, users ...string) (entries []entry.Entry) {
	for _, user := range users {
		if !s.cfg.Access.IsExternal(app, user) {
			entries = append(entries, s.newMark(app, user))
		}
	}
	return entries
}

// importedGrant returns the ID under which an import gives a channel. It is the same in each import under one
// mark, so a channel that was taken stays so.
func importedGrant(since int64, name string) string { return fmt.Sprint("import/", since, "/", name) }

// removals returns the entries that take channels from a user.
func (s *Service) removals(app, user string, names []string) (entries []entry.Entry) {
	r, _ := s.recordOf(app, user)
	now := s.cfg.Cluster.Clock.Latest()
	for _, name := range names {
		if !s.isValid(app, user, r.Grants[name]) {
			continue
		}
		for _, id := range slices.Compact([]string{r.Grants[name], importedGrant(r.Since, name)}) {
			grant := access.Credential{User: user, ID: id}
			entries = append(entries, access.Removal(grant, now, now.AddDate(removalYears, 0, 0)))
		}
	}
	return entries
}

func (s *Service) append(ctx context.Context, app string, entries []entry.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return retries.Do(ctx, func() error { return s.cfg.Revocations.Append(ctx, app, entries...) })
}

// give adds channels to the record of an external user, and drops those that were taken.
func (s *Service) give(users map[string]record, app, user string, names []string, newID func(string) string) error {
	since := s.cfg.Revocations.ExternalSince(app, user)
	if since == 0 {
		return wire.Errorf(wire.CodeConflict, "%q has meanwhile become a full member", user)
	}
	r := users[user]
	if r.Since > since {
		return wire.Errorf(wire.CodeConflict, "%q was changed by another request at the same time: try again", user)
	}
	if r.Since < since {
		r = record{Since: since, Grants: map[string]string{}}
	}
	for _, name := range names {
		if !s.isValid(app, user, r.Grants[name]) {
			r.Grants[name] = newID(name)
		}
	}
	maps.DeleteFunc(r.Grants, func(_, id string) bool { return !s.isValid(app, user, id) })
	if len(r.Grants) > admin.MaxExternalChannels {
		return errTooManyChannels
	}
	users[user] = r
	return nil
}

// update changes the document, and returns once this node has the result. It drops the records whose mark has
// ended. One whose mark this node has yet to receive stays.
func (s *Service) update(ctx context.Context, app string, change func(map[string]record) error) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	err := s.stored.Update(ctx, app, func(d *document) error {
		d.Format = format
		if d.Users == nil {
			d.Users = map[string]record{}
		}
		maps.DeleteFunc(d.Users, func(user string, r record) bool { return s.cfg.Revocations.MarkedAt(app, user) > r.Since })
		return change(d.Users)
	})
	if err != nil {
		return err
	}
	return s.stored.AwaitUpdate(ctx, app)
}
