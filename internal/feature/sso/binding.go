package sso

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A binding ties a user to one account at a provider. It is a record in the user's inbox, so it moves,
// is restored and is erased with the user. A pointer from the account to the user finds a person whose
// user claim has changed. It is in one of 256 inboxes of system users, and counts only if the binding agrees.

const (
	bindingFormat       = 1
	bindingName         = "sso"
	shardPrefix, shards = room.AccountsUserPrefix, 256
	// bindingTimeout limits the reads and writes of one step.
	bindingTimeout = 4 * time.Second
)

// retries covers an election, a concurrent change and an inbox that is moving.
var retries = retry.Policy{Delay: cluster.RetryDelay, MaxDelay: time.Second, If: func(e *wire.Error) bool {
	return e.Code == wire.CodeConflict || e.Retryable && e.OfflineSite == ""
}}

// account identifies a person at a provider, in the era of an app's bindings; see settings.Era.
type account struct {
	Era uint64 `json:"era,omitzero"`
	// Hash covers the issuer and the subject. It is empty in a binding that was released.
	Hash string `json:"account,omitzero"`
}

func (d *settings) account(subject string) account {
	return account{d.Era, fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendf(nil, "%q %q", d.Issuer, subject)))}
}

// shard returns the system user whose inbox has the account's pointer.
func (a account) shard() string { return shardPrefix + a.Hash[:2] }

// PointerRooms returns those of an app's inboxes with pointers that a replica holds.
func PointerRooms(r room.Reader, app string) (names []string) {
	prefix := room.InboxID(shardPrefix)
	for _, info := range room.List(r, app, prefix, shards) {
		if strings.HasPrefix(info.ID.Room, prefix) {
			names = append(names, info.ID.Room)
		}
	}
	return names
}

type binding struct {
	Format int `json:"format"`
	account

	version  uint64 // the seq of its record; 0 if there is none
	hasInbox bool
}

// nobody is the hash in the binding of a user whose account was transferred to another user. No account has it.
const nobody = "-"

// isOf reports whether the user belongs to a. A binding has a later era than the settings on a node that is
// behind, or after they were restored from an older backup. It then still counts.
func (b binding) isOf(a account) bool { return b.Hash == a.Hash && b.Era >= a.Era }

// excludes reports whether the user belongs to another account than a.
func (b binding) excludes(a account) bool { return b.Hash != "" && b.Era >= a.Era && b.Hash != a.Hash }

// readRecord returns the zero event if there is no such record.
func (s *Service) readRecord(ctx context.Context, app, user, collection, name string) (_ room.Event, hasInbox bool, _ error) {
	if s.cfg.Router.RoomCutOff(room.ID{App: app, Room: room.InboxID(user)}) {
		e := wire.Errorf(wire.CodeUnavailable, "node %s cannot reach the record of the account; try again later", s.cfg.Cluster.Node).After(time.Second)
		if s.cfg.Cluster.AtSite() {
			e.OfflineSite = s.cfg.Cluster.Region
		}
		return room.Event{}, false, e
	}
	events, page, err := s.cfg.Router.RecordsWithPage(ctx, app, user, collection, name, true)
	return append(events, room.Event{})[0], page.GetHeadSeq() > 0, err
}

func (s *Service) bindingOf(ctx context.Context, app, user string) (b binding, err error) {
	e, hasInbox, err := s.readRecord(ctx, app, user, room.RecordAccount, bindingName)
	if err == nil && e.Seq > 0 && (json.Unmarshal([]byte(e.Content), &b) != nil || b.Format != bindingFormat) {
		err = wire.Errorf(wire.CodeNewerFormat, "the account of %q has format %d; this release supports format %d", user, b.Format, bindingFormat)
	}
	b.version, b.hasInbox = e.Seq, hasInbox
	return b, err
}

// HasAccount reports whether a user is bound to an account, in an app that still has a provider. Only then
// does it need current settings, which an offline site may lack.
func (s *Service) HasAccount(ctx context.Context, app, user string) (bool, error) {
	b, err := s.bindingOf(ctx, app, user)
	if err != nil || b.Hash == "" || b.Hash == nobody {
		return false, err
	}
	if err := s.providers.Ready(ctx, app); err != nil {
		return false, err
	}
	p, ok := s.providers.Get(app)
	return ok && p.ID != "", nil
}

// userOf returns the user who is bound to an account, or "".
func (s *Service) userOf(ctx context.Context, app string, a account) (string, binding, error) {
	pointer, _, err := s.readRecord(ctx, app, a.shard(), room.RecordSubjects, a.Hash)
	if err != nil || pointer.Content == "" {
		return "", binding{}, err
	}
	b, err := s.bindingOf(ctx, app, pointer.Content)
	if err != nil || !b.isOf(a) {
		return "", binding{}, err
	}
	return pointer.Content, b, nil
}

// replaceBinding binds a user whose binding is still old. An account without a hash releases the user.
func (s *Service) replaceBinding(ctx context.Context, app, user string, old binding, a account) error {
	if a.Hash != "" && a.Hash != nobody { // first, because a pointer alone has no effect
		if _, err := s.cfg.Router.SendWait(ctx, room.PutRecord(app, a.shard(), room.RecordSubjects, a.Hash, user)); err != nil {
			return err
		}
	}
	value, _ := json.Marshal(binding{Format: bindingFormat, account: a}) // strings and numbers
	_, err := s.cfg.Router.SendWait(ctx, room.PutRecord(app, user, room.RecordAccount, bindingName, string(value)).IfVersion(old.version))
	if err == nil && old.Hash != a.Hash {
		s.dropPointer(ctx, app, user, old.account)
	}
	return err
}

// dropPointer removes the pointer of an account to a user, if it can. One that stays has no effect.
func (s *Service) dropPointer(ctx context.Context, app, user string, a account) {
	if a.Hash == "" || a.Hash == nobody {
		return
	}
	if pointer, _, _ := s.readRecord(ctx, app, a.shard(), room.RecordSubjects, a.Hash); pointer.Content == user {
		_, _ = s.cfg.Router.SendWait(ctx, room.PutRecord(app, a.shard(), room.RecordSubjects, a.Hash, "").IfVersion(pointer.Seq))
	}
}

// forgetAccount removes the pointer to a user who is about to be erased.
func (s *Service) forgetAccount(ctx context.Context, e *access.Ending) error {
	app, user := e.App, e.User
	if _, hadLogin := s.providers.Get(app); !hadLogin || !s.binds() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, bindingTimeout)
	defer cancel()
	if b, err := s.bindingOf(ctx, app, user); err == nil {
		s.dropPointer(ctx, app, user, b.account)
	}
	return nil
}
