package email

import (
	"cmp"
	"context"
	"crypto/rand"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A user's verified address is an encrypted record in their inbox, so it moves, is restored and is erased with
// them. A pointer, named by a keyed hash of the address, leads back to the user. It counts only while the
// user's record agrees with it, so a pointer that was left behind has no effect.

// removalYears is how long the revocation log keeps a removed address from returning with a backup.
const removalYears = 100

// ErrTaken is the error of Verify for an address that another user has. Compare it by identity.
var ErrTaken = wire.Errorf(wire.CodeExists, "the email address belongs to another user")

// retries covers an election, a concurrent change and an inbox that is moving.
var retries = retry.Policy{Delay: cluster.RetryDelay, MaxDelay: time.Second, If: func(e *wire.Error) bool {
	return e.Code == wire.CodeConflict || e.Retryable && e.OfflineSite == ""
}}

// Address returns the verified address of a user, or "" if the user has none or is suspended.
func (s *Service) Address(ctx context.Context, app, user string) (address string, _ error) {
	err := s.withBook(ctx, app, func(ctx context.Context, b book) error {
		rec, err := b.validRecord(ctx, user)
		if !rec.suspended {
			address = rec.Address
		}
		return err
	})
	return address, err
}

// Owner returns the user who has verified an address, or "" if there is none or the user is suspended.
func (s *Service) Owner(ctx context.Context, app, address string) (string, error) {
	rec, err := s.lookUp(ctx, app, address)
	if rec.suspended {
		return "", err
	}
	return rec.user, err
}

// Holder is like Owner, but also returns a suspended user. Whatever the address gives access to must inherit
// the signers of the stamp.
func (s *Service) Holder(ctx context.Context, app, address string) (user string, _ access.Stamp, _ error) {
	rec, err := s.lookUp(ctx, app, address)
	return rec.user, rec.Stamp, err
}

func (s *Service) lookUp(ctx context.Context, app, text string) (rec record, _ error) {
	address, err := ParseAddress(text)
	if err != nil {
		return record{}, err
	}
	err = s.withBook(ctx, app, func(ctx context.Context, b book) (err error) {
		rec, _, err = b.holder(ctx, address)
		return err
	})
	return rec, err
}

// Verify gives a user an address, in place of any other. Call it only after a secret that was mailed to the
// address, and shown to nobody else, has come back. stamp is that of the credential which carried the secret,
// so that whatever ends the access of an intruder also ends an address that they have attached.
func (s *Service) Verify(ctx context.Context, app, user, text string, stamp access.Stamp) error {
	address, err := ParseAddress(text)
	if err != nil {
		return err
	}
	if (room.ID{App: app, Room: user}).Validate() != nil || room.OfMesh(user) {
		return invalid("invalid user ID %.40q", user)
	}
	rec := record{ID: rand.Text(), Address: address, Stamp: stamp, user: user}
	err = cmp.Or(s.cfg.Cluster.Require(directory.LevelRelease07, "email"), s.cfg.Access.Check(rec.credential(app)))
	if err != nil {
		return err
	}
	if err := s.ensureKeys(ctx, app); err != nil {
		return err
	}
	claimed := false
	err = s.withBook(ctx, app, func(ctx context.Context, b book) error {
		claimed = true
		return b.claim(ctx, rec)
	})
	if err == nil && !claimed { // the app was deleted meanwhile
		return cluster.NoApp(app)
	}
	return err
}

// ensureKeys creates the keys of an app whose mails are printed. Other apps get theirs with a relay.
func (s *Service) ensureKeys(ctx context.Context, app string) error {
	v, err := s.viewOf(ctx, app)
	if err != nil || len(v.keys) > 0 && !s.hasEnded(app, access.Stamp{Salt: v.keySalt}) {
		return err
	}
	if !s.prints(app) {
		return wire.Errorf(wire.CodeNotFound, "app %q sends no email here", app)
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return s.stored.Update(ctx, app, func(d *document) error {
		s.renewKeys(app, d)
		return nil
	})
}

// claim makes rec the user's record, and the user the owner of its address. It writes the pointer last, on the
// condition that the pointer has not changed since the address was seen to be free. So of two concurrent claims,
// one starts again and finds the other's record. That is why it rewrites even a pointer that is right.
func (b book) claim(ctx context.Context, rec record) error {
	holder, pointerVersion, err := b.holder(ctx, rec.Address)
	if err != nil {
		return err
	}
	old, err := b.validRecord(ctx, rec.user)
	if err != nil {
		return err
	}
	if holder.user != "" && holder.user != rec.user {
		if old.Address == rec.Address { // from an attempt that has lost
			return cmp.Or(b.writeRecord(ctx, rec.user, "", old.version), error(ErrTaken))
		}
		return ErrTaken
	}
	if old.Address != rec.Address {
		if err := b.replace(ctx, old, rec.user, b.encodeRecord(rec)); err != nil {
			return err
		}
	}
	return b.writePointer(ctx, rec.Address, rec.user, pointerVersion)
}

// Forget removes the address of a user, if there is one.
func (s *Service) Forget(ctx context.Context, app, user string) error {
	return s.withBook(ctx, app, func(ctx context.Context, b book) error {
		old, err := b.validRecord(ctx, user)
		if err != nil || old.version == 0 {
			return err
		}
		return b.replace(ctx, old, user, "")
	})
}

// replace overwrites or deletes a user's record. It first logs the end of a valid one, so that no recovery or
// restore brings that back.
func (b book) replace(ctx context.Context, old record, user, value string) error {
	if old.Address != "" {
		now, log := b.cfg.Cluster.Clock.Latest(), b.cfg.Revocations
		removal := access.Removal(old.credential(b.app), now, now.AddDate(removalYears, 0, 0))
		if err := log.Append(ctx, b.app, removal); err != nil {
			return err
		}
	}
	if err := b.writeRecord(ctx, user, value, old.version); err != nil {
		return err
	}
	b.dropPointers(ctx, old.Address, user)
	return nil
}

// erased removes the pointer to a user who is about to be erased; the record goes with the inbox. An inbox that
// is unreachable must not hold up the erasure, and a pointer that stays is unreadable without the address.
func (s *Service) erased(ctx context.Context, e *access.Ending) error {
	_ = s.withBook(ctx, e.App, func(ctx context.Context, b book) error {
		rec, _ := b.readRecord(ctx, e.User)
		b.dropPointers(ctx, rec.Address, e.User)
		return nil
	})
	return nil
}

// withBook calls use until it succeeds or fails for good. It does nothing if the app cannot have addresses.
func (s *Service) withBook(ctx context.Context, app string, use func(context.Context, book) error) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	v, err := s.viewOf(ctx, app)
	if err != nil || len(v.keys) == 0 {
		return err
	}
	return retries.Do(ctx, func() error { return use(ctx, book{&s.cfg, app, v.keys}) })
}
