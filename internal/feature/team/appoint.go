package team

import (
	"context"
	"crypto/rand"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// Administrators appoint and remove each other. Each change checks the caller's role again in the document
// that it replaces, so changes take effect in one order: of two who remove each other, the second is refused.

var (
	errLastAdmin   = wire.Errorf(wire.CodeConflict, "the last administrator cannot be removed: appoint another first")
	errNarrowToken = wire.Errorf(wire.CodeForbidden,
		"naming an administrator needs a token with all scopes in all rooms")
)

// appointerHash stands for an appointer in a grant, so that the document keeps no ID of an erased user.
func appointerHash(grant, user string) string { return directory.Fingerprint([]byte(grant + user)) }

func (r record) isAppointedBy(user string) bool { return r.Appointer == appointerHash(r.ID, user) }

// appoint handles admin.TeamAddAdministrator.
func (s *Service) appoint(ctx context.Context, p relay.Peer, a admin.TeamUserArgs) (none struct{}, _ error) {
	if err := s.cfg.Cluster.Require(directory.LevelRelease07, "appointing by an administrator"); err != nil {
		return none, err
	}
	if p.Lacks != 0 || p.Rooms != "" {
		return none, errNarrowToken
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	stamp := s.cfg.Access.Stamp(p.App, a.User)
	if err := s.checkAppointee(ctx, p, a.User); err != nil {
		return none, err
	}
	caller, err := s.cfg.Access.StampFor(ctx, p)
	if err != nil {
		return none, err
	}
	grant := record{ID: rand.Text(), User: a.User, Seen: stamp.Seen, Salt: stamp.Salt}
	grant.Created, grant.Appointer = s.cfg.Cluster.Now().UnixMilli(), appointerHash(grant.ID, p.User)
	hadRole := false
	err = s.stored.Update(ctx, p.App, func(d *document) error {
		own, isAdmin := s.findIn(d.Admins, p.App, p.User)
		if !isAdmin {
			return errNotAdmin
		}
		_, hadRole = s.findIn(d.Admins, p.App, a.User)
		if hadRole {
			return nil
		}
		// An intruder with a leaked key must not outlast it by appointing somebody.
		signers := slices.Concat(caller.Signers, own.credential(p.App).Signers)
		grant.Signers = slices.Compact(slices.Sorted(slices.Values(signers)))
		return s.replaceIn(d, p.App, a.User, grant)
	})
	if err == nil && !hadRole {
		s.auditRole(p, "AddAdministrator", a.User)
	}
	return none, err
}

// checkAppointee refuses an account that nobody uses, which could otherwise become the last administrator.
func (s *Service) checkAppointee(ctx context.Context, p relay.Peer, user string) error {
	if err := s.checkCandidate(p.App, user); err != nil {
		return err
	}
	invitation, err := s.invitationOf(ctx, p.App, user, p.User)
	if err == nil && invitation.State != admin.InvitationAccepted {
		return wire.Errorf(wire.CodeConflict, "%q must sign in before becoming an administrator", user)
	}
	return err
}

// dismiss handles admin.TeamRemoveAdministrator. The document decides first, because only there can the
// check for the last administrator and the removal be one step.
func (s *Service) dismiss(ctx context.Context, p relay.Peer, a admin.TeamUserArgs) ([]admin.Administrator, error) {
	if err := s.cfg.Cluster.Require(directory.LevelRelease07, "removing by an administrator"); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	var after []record
	hadRole := false
	err := s.stored.Update(ctx, p.App, func(d *document) error {
		if _, isAdmin := s.findIn(d.Admins, p.App, p.User); !isAdmin {
			return errNotAdmin
		}
		_, hadRole = s.findIn(d.Admins, p.App, a.User)
		for i, r := range d.Admins {
			d.Admins[i].Removed = r.Removed || r.User == a.User
		}
		after = d.Admins
		if len(s.validOf(p.App, after)) == 0 {
			return errLastAdmin
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if hadRole {
		s.auditRole(p, "RemoveAdministrator", a.User)
	}
	if err := s.completeRemovals(ctx, p.App, after); err != nil { // the sweep repeats it
		s.cfg.Log.Warn("cannot log the removal of an administrator yet; the role has ended anyway",
			"app", p.App, "code", wire.Code(err))
	}
	appointed := []admin.Administrator{}
	for _, r := range s.validOf(p.App, after) {
		if r.isAppointedBy(a.User) {
			appointed = append(appointed, admin.Administrator{User: r.User, Since: r.Created})
		}
	}
	return appointed, nil
}

// completeRemovals logs the removals among some records, and then drops all records that have ended.
func (s *Service) completeRemovals(ctx context.Context, app string, all []record) error {
	for _, r := range all {
		if !r.Removed || s.hasEnded(app, r) {
			continue
		}
		if err := s.logRemoval(ctx, app, r); err != nil {
			return err
		}
	}
	return s.replace(ctx, app, "")
}

func (s *Service) auditRole(p relay.Peer, action, user string) {
	s.cfg.Record(p.App, admin.AuditEntry{By: p.User, Action: action, Fields: map[string]string{"user": user}})
}
