package signin

import (
	"cmp"
	"context"
	"math"
	"strconv"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/feature/home/localstore"
	"github.com/starling-im/starling/wire"
)

// A revocation ends a user's sign-ins at once, but below feature level 5 it is not kept for ever. So
// their records are removed too. If the inbox is unreachable, that waits on this node's disk.

const (
	// signOutTimeout limits one attempt to remove a user's records.
	signOutTimeout = 2 * time.Second
	// lookupTimeout limits the time by which revocationLife delays a revocation.
	lookupTimeout = 250 * time.Millisecond
	// signOutLife outlasts any sign-in that is not used again.
	signOutLife = deviceIdleLife + maxInvitationLife
	// signOutRetryDelay is the pause between two attempts.
	signOutRetryDelay = 5 * time.Second
)

// signOutUser is the access.Step that removes a user's devices and invitations, now or when the inbox is reachable.
func (s *Service) signOutUser(ctx context.Context, e *access.Ending) error {
	app, user := e.App, e.User
	if app == directory.SystemApp || !s.cfg.Cluster.Supports(directory.LevelDerivedLists) {
		return nil
	}
	r := ref{app: app, user: user}
	at := cmp.Or(s.cfg.Access.SignedOutAt(app, user), s.cfg.Cluster.Now().UnixMilli())
	if err := s.removeUpTo(ctx, r, math.MaxInt64); err == nil || err == errNotOwnUser {
		return err
	}
	if err := s.cfg.Local.Update(localstore.SignOut.Key(app, user), func(string) (string, error) { return strconv.FormatInt(at, 10), nil }); err != nil {
		return err
	}
	select {
	case s.queued <- struct{}{}:
	default:
	}
	return s.cfg.Local.Flush()
}

// endSignIn removes one sign-in. It first logs that, so that no recovery or restore brings it back.
func (s *Service) endSignIn(ctx context.Context, rec record) error {
	if log := s.cfg.Revocations; log.Enabled() && !s.revoked(rec) {
		now := s.cfg.Cluster.Clock.Latest()
		e := access.Removal(rec.credential(), now, now.Add(signOutLife))
		attempt, cancel := context.WithTimeout(ctx, signOutTimeout)
		defer cancel()
		if !log.Reachable(rec.app) || log.Append(attempt, rec.app, e) != nil {
			if err := log.Remember(rec.app, e); err != nil {
				s.cfg.Log.Error("cannot log the sign-out of a device; a recovery with loss could undo it", "app", rec.app, "err", err)
			}
		}
	}
	return s.remove(ctx, rec.ref)
}

// revocationLife returns how long the directory must keep a user's revocation for the sake of sign-ins.
// If the user may have any, it outlasts them, because the removal of their records can fail.
func (s *Service) revocationLife(ctx context.Context, app, user string) time.Duration {
	c, r := s.cfg.Cluster, ref{app: app, user: user}
	if app == directory.SystemApp || !c.Supports(directory.LevelDerivedLists) {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	records, _, err := s.read(ctx, r, false)
	unsure := err != nil || c.RemoteSite(s.cfg.Router.LikelyGroup(r.inbox())) != "" || s.cfg.Router.RoomCutOff(r.inbox())
	if a, _ := c.State().App(app); len(records) == 0 && !(unsure && a.ChatPage) {
		return 0
	}
	return signOutLife
}

func (s *Service) removeUpTo(ctx context.Context, r ref, at int64) error {
	ctx, cancel := context.WithTimeout(ctx, signOutTimeout)
	defer cancel()
	_, err := s.removeIf(ctx, r, func(rec record) bool { return rec.Seen < at })
	if err != nil {
		return err
	}
	return s.cfg.E2EE.RevokeUser(ctx, r.app, r.user, at)
}

// queuedSignOut returns the time of a user's waiting sign-out, or 0.
func (s *Service) queuedSignOut(app, user string) int64 {
	at, _ := strconv.ParseInt(s.cfg.Local.Get(localstore.SignOut.Key(app, user)), 10, 64)
	return at
}

// Run completes the waiting sign-outs until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	for ; ctx.Err() == nil; backoff.Sleep(ctx, signOutRetryDelay) {
		keys := s.cfg.Local.Keys(localstore.SignOut)
		for _, k := range keys {
			s.completeSignOut(ctx, k)
		}
		if len(keys) == 0 {
			select {
			case <-s.queued:
			case <-ctx.Done():
			}
		}
	}
	return nil
}

func (s *Service) completeSignOut(ctx context.Context, k localstore.Key) {
	r := ref{app: k.App, user: k.User}
	at := s.queuedSignOut(k.App, k.User)
	err := s.removeUpTo(ctx, r, at)
	if err == nil || wire.Code(err) == wire.CodeForbidden { // a limited site has no say over other users
		err = s.cfg.Local.Update(k, func(current string) (string, error) {
			if current != strconv.FormatInt(at, 10) {
				return current, nil
			}
			return "", nil
		})
	}
	if err != nil {
		s.cfg.Log.Debug("cannot sign a user's devices out yet", "app", k.App, "code", wire.Code(err))
	}
}
