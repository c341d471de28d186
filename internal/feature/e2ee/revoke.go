package e2ee

import (
	"cmp"
	"context"
	"encoding/base64"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	consumerName = "e2ee"
	// logPrefix tells the IDs of devices from those of sign-ins in the revocation log.
	logPrefix = "e2ee/"
	// logYears is how long that log keeps a device, whose certificate never expires.
	logYears = 100
	// renewableSuffix marks a second entry for a renewable device, which lasts for one year.
	renewableSuffix = "/renewable"
	// logTimeout is how long a revocation waits for that log, and an erasure for its devices.
	logTimeout = time.Second
)

func errRevoked(id string) error { return wire.Errorf(wire.CodeForbidden, "device %s was revoked", id) }

func (d device) credential(a account) access.Credential {
	return access.Credential{
		Kind: accessend.EncryptionDevices, App: a.app, User: a.user, ID: logPrefix + d.id, SignIn: d.SignIn,
		Stamp: access.Stamp{Seen: d.SignedOut},
	}
}

// isLogged reports whether this node's copy of the revocation log has a device.
func (s *Service) isLogged(a account, id string) bool {
	return s.cfg.Access.IsRemoved(device{id: id}.credential(a))
}

func (s *Service) isRevoked(a account, d device) bool {
	return d.Revoked || access.Ended(s.cfg.Access.Check(d.credential(a)))
}

// isRenewable reports whether a device is revoked, but may get new keys without asking its user. One that
// the user has revoked may be stolen.
func (s *Service) isRenewable(a account, d device) bool {
	switch {
	case d.Revoked:
		return d.Renewable
	case s.isLogged(a, d.id):
		return s.isLogged(a, d.id+renewableSuffix)
	}
	return s.isRevoked(a, d)
}

// revoke handles admin.E2EERevoke.
func (s *Service) revoke(ctx context.Context, p relay.Peer, args admin.E2EERevokeArgs) (none admin.E2EERevoked, _ error) {
	a, err := accountOf(p, args.User)
	if err = cmp.Or(err, s.admitRequest(p, admin.E2EERevoke.Name)); err != nil {
		return none, err
	}
	if id, err := base64.RawURLEncoding.DecodeString(args.ID); err != nil || len(id) != deviceIDBytes || !s.inUse(a.app) {
		return none, wire.Errorf(wire.CodeNotFound, "user %q has no device %.40q", a.user, args.ID)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	ids := []string{args.ID}
	failed := s.reach(ctx, a.inbox(), func(ctx context.Context) error {
		return s.revokeIf(ctx, a, func(d device) bool { return d.id == args.ID }, false)
	})
	if !s.isLogged(a, args.ID) { // the inbox is unreachable, or a restore may have lost the record
		if !s.allow(s.newDevices, a.app, a.user, admin.E2EERevoke.Name) {
			return none, wire.Errorf(wire.CodeRateLimited, "%s has revoked too many unknown devices", a.user).After(newDeviceInterval)
		}
		if err := s.log(ctx, a, ids); err != nil {
			return none, err
		}
	}
	return admin.E2EERevoked{Incomplete: failed != nil || s.notifyRooms(ctx, a, &progress{devices: ids}) != nil}, nil
}

// RevokeSignIn revokes the devices that have registered under a sign-in.
func (s *Service) RevokeSignIn(ctx context.Context, app, user, signIn string) error {
	return s.revokeIf(ctx, account{app, user}, func(d device) bool { return d.SignIn == signIn }, true)
}

// RevokeUser revokes the devices from before a user's sign-out at a time in Unix milliseconds.
func (s *Service) RevokeUser(ctx context.Context, app, user string, at int64) error {
	return s.revokeIf(ctx, account{app, user}, func(d device) bool { return d.SignedOut < at }, true)
}

// revokeErased keeps the devices of a user who is being erased from registering again, if the inbox is
// reachable. The erasure itself removes them from the inbox and the rooms.
func (s *Service) revokeErased(ctx context.Context, e *access.Ending) error {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	a := account{e.App, e.User}
	all, _ := s.devices(ctx, a) // an erasure must not wait for one group
	return s.log(ctx, a, idsOf(all, anyDevice))
}

func anyDevice(device) bool { return true }

func idsOf(all []device, match func(device) bool) (ids []string) {
	for _, d := range all {
		if match(d) {
			ids = append(ids, d.id)
		}
	}
	return ids
}

// logNames returns the entries of the revocation log for the revoked devices.
func logNames(all []device) (names []string) {
	for _, d := range all {
		if d.Revoked && d.Renewable {
			names = append(names, d.id+renewableSuffix)
		}
	}
	return append(names, idsOf(all, func(d device) bool { return d.Revoked })...)
}

// revokeIf marks and logs the matching devices.
func (s *Service) revokeIf(ctx context.Context, a account, match func(device) bool, renewable bool) error {
	var all []device
	err := retryConflicts(ctx, func() (err error) {
		all, err = s.devices(ctx, a)
		return cmp.Or(err, s.markRevoked(ctx, a, all, match, renewable))
	})
	if err != nil {
		return err
	}
	return s.log(ctx, a, logNames(all))
}

// markRevoked changes the matching devices, also in all. One that is already revoked in any way stays as
// renewable as it is.
func (s *Service) markRevoked(ctx context.Context, a account, all []device, match func(device) bool, renewable bool) error {
	return forEach(all, func(i int, d device) error {
		if d.Revoked || !match(d) {
			return nil
		}
		if d.Renewable = renewable; s.isRevoked(a, d) {
			d.Renewable = s.isRenewable(a, d)
		}
		d.Revoked = true
		all[i] = d
		return s.putDevice(ctx, a, d)
	})
}

// log enters devices in the revocation log, now or when that is reachable.
func (s *Service) log(ctx context.Context, a account, ids []string) error {
	var entries []entry.Entry
	log, now := s.cfg.Revocations, s.cfg.Cluster.Clock.Latest()
	for _, id := range ids {
		if !s.isLogged(a, id) {
			until := now.AddDate(logYears, 0, 0)
			if strings.HasSuffix(id, renewableSuffix) {
				until = now.AddDate(1, 0, 0)
			}
			entries = append(entries, access.Removal(device{id: id}.credential(a), now, until))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	if len(entries) == 0 || log.Reachable(a.app) && log.Append(ctx, a.app, entries...) == nil {
		return nil
	}
	return log.Remember(a.app, entries...)
}
