package moderation

import (
	"context"
	"crypto/rand"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxSuspensionReasonBytes limits the reason for a suspension.
	maxSuspensionReasonBytes = 1024
	// maxSuspensionLookups limits the users in one admin.Suspensions.
	maxSuspensionLookups = 200
	// logTimeout is how long a suspension waits for the app's log before it goes to the directory.
	logTimeout = 4 * time.Second
)

// isUserContent reports whether a command shows others something new from its user, or moderates
// with their role. The backend can still manage a suspended user's memberships and data, import
// history, and end a streamed message.
func isUserContent(c *room.Command) bool {
	p, ok := origin.Peer(c.Caller).(*relay.Peer)
	byBackendItself := ok && p.ActAs && p.User == c.User && !origin.ActsAs(c.Caller)
	if byBackendItself || c.Detail != nil && c.Detail.Sent != 0 {
		return false
	}
	switch c.Kind {
	case room.Message, room.Action, room.Later, room.React, room.Invite:
		return true
	case room.Edit: // closing a report edits it in its author's name
		return c.Rank != room.Owner && (c.Detail == nil || c.Detail.Stream == nil)
	case room.Pin, room.Set, room.Kick, room.Mute, room.Appoint, room.Delete:
		return c.Rank != room.Owner
	case room.Ban: // a silent one is a block
		return c.Rank != room.Owner && (c.Detail == nil || !c.Detail.Silent)
	}
	return false
}

// isFromBackend reports whether a command's caller may act for any user.
func isFromBackend(c *room.Command) bool {
	p, ok := origin.Peer(c.Caller).(*relay.Peer)
	return ok && p.ActAs
}

// suspend handles admin.SuspendUser.
func (s *Service) suspend(ctx context.Context, p relay.Peer, a admin.SuspendUserArgs) (admin.Suspension, error) {
	return s.setSuspended(ctx, p, a, s.storeSuspension)
}

// Deactivate suspends a user of p's app, or lifts that, for p, who must be one of its administrators.
// It leaves an operator's suspension as it is, and hands over no private room.
func (s *Service) Deactivate(ctx context.Context, p relay.Peer, a admin.TeamSuspendArgs) (admin.Suspension, error) {
	return s.setSuspended(ctx, p, admin.SuspendUserArgs{App: p.App, User: a.User, Undo: a.Undo}, s.storeDeactivation)
}

// storeFunc records that a user is suspended, or no longer.
type storeFunc func(ctx context.Context, p relay.Peer, a admin.SuspendUserArgs) error

func (s *Service) setSuspended(
	ctx context.Context, p relay.Peer, a admin.SuspendUserArgs, store storeFunc,
) (none admin.Suspension, _ error) {
	switch {
	case a.Undo && a.HandOver:
		return none, wire.Errorf(wire.CodeBadRequest, "lifting a suspension hands over no rooms: omit hand_over")
	case room.OfMesh(a.User) || a.User == directory.SystemApp || !a.Undo && strings.HasPrefix(a.User, peerop.ConsoleUserPrefix):
		return none, wire.Errorf(wire.CodeBadRequest, "the user ID %.140q is reserved for the system", a.User)
	case (room.ID{App: a.User, Room: "-"}).Validate() != nil:
		return none, wire.Errorf(wire.CodeBadRequest, "invalid user %.140q: must be 1 to %d bytes without control characters", a.User, room.NameBytes)
	case len(a.Reason) > maxSuspensionReasonBytes:
		return none, wire.TooLarge("the reason", uint64(len(a.Reason)), maxSuspensionReasonBytes)
	}
	if err := s.cfg.Cluster.Require(directory.LevelDerivedLists, "suspending users"); err != nil {
		return none, err
	}
	if err := s.cfg.Revocations.Admit(p); err != nil {
		return none, err
	}
	if err := store(ctx, p, a); err != nil {
		return none, err
	}
	audited := admin.AuditEntry{By: p.User, Action: "SuspendUser", Fields: map[string]string{"user": a.User}, Reason: a.Reason}
	if a.HandOver {
		audited.Fields["handOver"] = "true"
	}
	if a.Undo {
		audited.Fields["undo"] = "true"
	}
	s.cfg.Record(a.App, audited)
	ending := access.Ending{Way: accessend.Suspension, App: a.App, User: a.User, By: p.User, PrivateRooms: a.HandOver}
	if !a.Undo {
		if err := s.cfg.End(ctx, &ending); err != nil { // the suspension refuses them meanwhile
			s.cfg.Log.Warn("cannot remove the credentials of a suspended user", "app", a.App, "code", wire.Code(err))
		}
	}
	since := s.cfg.Revocations.SuspendedSince(a.App, a.User)
	return admin.Suspension{User: a.User, Since: since, Owners: ending.Owners}, nil
}

// newRecord returns a record that is later than all others of its user. Only a newer time ends sign-ins.
func (s *Service) newRecord(a admin.SuspendUserArgs) directory.Suspension {
	at := max(s.cfg.Cluster.Now().UnixMilli(), s.cfg.Revocations.SignedOutAt(a.App, a.User)+1)
	return directory.NewSuspension(a.User, at, a.Undo)
}

// storeDeactivation records an administrator's change. The check of the role has just made this node's
// copy of the log current.
func (s *Service) storeDeactivation(ctx context.Context, p relay.Peer, a admin.SuspendUserArgs) error {
	log := s.cfg.Revocations
	switch {
	case a.Undo && log.SuspendedByOperator(a.App, a.User):
		return wire.Errorf(wire.CodeForbidden, "only an operator can lift the suspension of %q", a.User)
	case log.Suspended(a.App, a.User) != a.Undo:
		return nil
	case !a.Undo && !s.cfg.Cluster.Supports(directory.LevelRelease07):
		return s.storeSuspension(ctx, p, a) // it then counts as the operator's
	}
	e := entry.OfSuspension(s.newRecord(a))
	e.Kind = entry.Deactivation
	return log.Append(ctx, a.App, e)
}

// storeSuspension records a change by an operator or the backend, which supersedes an administrator's. It
// writes to the app's revocation log or, if that is unavailable, to the directory.
func (s *Service) storeSuspension(ctx context.Context, p relay.Peer, a admin.SuspendUserArgs) error {
	log := s.cfg.Revocations
	deactivated := func() bool { return log.Suspended(a.App, a.User) && !log.SuspendedByOperator(a.App, a.User) }
	unchanged := func() bool { return log.Suspended(a.App, a.User) != a.Undo && !deactivated() }
	if a.App != directory.SystemApp && log.Reachable(a.App) {
		attempt, cancel := context.WithTimeout(ctx, logTimeout)
		defer cancel()
		err := log.Sync(attempt, a.App) // another node's clock may have been ahead
		if err == nil && !unchanged() {
			err = log.Append(attempt, a.App, entry.OfSuspension(s.newRecord(a)))
		}
		if err == nil || wire.Code(err) == wire.CodeTooMany {
			return err
		}
	}
	// Force compares with the directory's own record, which the log may have superseded.
	force := !deactivated() && log.Suspended(a.App, a.User) == s.cfg.Cluster.State().Suspended(a.App, a.User)
	users := []directory.Suspension{s.newRecord(a)}
	return s.change(ctx, p, directory.Suspensions{App: a.App, Users: users, Force: force})
}

// restore handles admin.RestoreSuspensions.
func (s *Service) restore(ctx context.Context, p relay.Peer, a admin.RestoreSuspensionsArgs) (struct{}, error) {
	return struct{}{}, s.change(ctx, p, directory.Suspensions{App: a.App, Users: a.Users})
}

func (s *Service) change(ctx context.Context, p relay.Peer, c directory.Suspensions) error {
	return s.cfg.Directory.Change(ctx, rand.Text(), p.User, directory.Change{Suspend: c})
}

// suspensions handles admin.Suspensions.
func (s *Service) suspensions(_ context.Context, _ relay.Peer, a admin.SuspensionsArgs) ([]admin.Suspension, error) {
	if len(a.Users) > maxSuspensionLookups {
		return nil, wire.Errorf(wire.CodeTooMany, "the request has %d users; the limit is %d", len(a.Users), maxSuspensionLookups)
	}
	state, found := s.cfg.Cluster.State(), []admin.Suspension{}
	if _, exists := state.App(a.App); !exists {
		return nil, cluster.NoApp(a.App)
	}
	for _, user := range a.Users {
		if since := s.cfg.Revocations.SuspendedSince(a.App, user); since > 0 {
			found = append(found, admin.Suspension{User: user, Since: since})
		}
	}
	return found, nil
}
