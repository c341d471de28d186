package moderation

import (
	"context"
	"crypto/rand"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/origin"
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
)

// errSuspended has a code after which all released clients stop reconnecting.
var errSuspended = wire.Errorf(wire.CodeForbidden, "the user is suspended from this app")

// CheckUser is edge.Config.CheckUser.
func (s *Service) CheckUser(app, user string) error {
	if s.cfg.Cluster.State().Suspended(app, user) {
		return errSuspended
	}
	return nil
}

// isUserContent reports whether a command shows others something new from its user. The backend can
// still manage a suspended user's memberships and data, import history, and end a streamed message.
func isUserContent(c *room.Command) bool {
	if p, ok := origin.Peer(c.Caller).(*relay.Peer); ok && p.ActAs && p.User == c.User || c.Detail != nil && c.Detail.Sent != 0 {
		return false
	}
	switch c.Kind {
	case room.Message, room.Action, room.Later, room.React, room.Invite:
		return true
	case room.Edit: // closing a report edits it in its author's name
		return c.Rank != room.Owner && (c.Detail == nil || c.Detail.Stream == nil)
	}
	return false
}

// suspend handles admin.SuspendUser.
func (s *Service) suspend(ctx context.Context, p relay.Peer, a admin.SuspendUserArgs) (none admin.Suspension, _ error) {
	switch {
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
	at := max(s.cfg.Cluster.Now().UnixMilli(), s.cfg.Cluster.State().SignedOutAt(a.App, a.User)+1) // only a newer time ends sign-ins
	record := directory.NewSuspension(a.User, at, a.Undo)
	if err := s.change(ctx, p, directory.Suspensions{App: a.App, Users: []directory.Suspension{record}, Force: true}); err != nil {
		return none, err
	}
	entry := admin.AuditEntry{By: p.User, Action: "SuspendUser", Fields: map[string]string{"user": a.User}, Reason: a.Reason}
	if a.Undo {
		entry.Fields["undo"] = "true"
	} else if err := s.cfg.SignOut(ctx, a.App, a.User); err != nil { // the directory's record refuses them meanwhile
		s.cfg.Log.Warn("cannot remove the sign-ins of a suspended user", "app", a.App, "code", wire.Code(err))
	}
	s.Record(a.App, entry)
	return admin.Suspension{User: a.User, Since: s.cfg.Cluster.State().SuspendedSince(a.App, a.User)}, nil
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
		if since := state.SuspendedSince(a.App, user); since > 0 {
			found = append(found, admin.Suspension{User: user, Since: since})
		}
	}
	return found, nil
}
