package signin

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/feature/email"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// An invitation can be renewed until its user first signs in, and must never open the account after that.
// The invitee record in the user's inbox decides: the first sign-in marks it for good, with a conditional
// write, and an invitation with record.First works only if it is the one that does so.
//
// A pointer from an address to its invitee keeps a second invitation from creating a second user. Like
// the pointers of single sign-on, with which it shares the inboxes of 256 system users, it counts only if
// the user's record agrees. The address is not verified yet, so the pointer admits nobody.

const (
	inviteeFormat = 1
	inviteeName   = "1"
	// acceptedEarlier stands for a sign-in from before the record.
	acceptedEarlier = "-"

	pointerShards, pointerPrefix = "starling/accounts/", "invited-"
	// claimLife is how long a pointer counts without its record. It outlasts the request that writes both.
	claimLife = 2 * requestTimeout
)

// invitee is the stored state of a user's invitation. It needs feature level 7.
type invitee struct {
	Format int `json:"format"`
	// Accepted is the ID of the user's first sign-in. From then on, only AddressHash is kept.
	Accepted    string `json:"accepted,omitzero"`
	AddressHash string `json:"address_hash,omitzero"`
	Address     string `json:"address,omitzero"`
	// LinkHolder is the holderHash of the inviter who has been shown a link. Nobody else may get one,
	// because colleagues can write to an invited person, and add them to private rooms.
	LinkHolder string `json:"link_holder,omitzero"`
	// ByOperator means that an operator or the backend has chosen the address.
	ByOperator bool `json:"by_operator,omitzero"`
	// Imported means that an import has recorded the address, and nobody has been mailed at it. It needs
	// feature level 8.
	Imported bool `json:"imported,omitzero"`
	// Mailed is when the relay last took an invitation, in Unix milliseconds.
	Mailed int64 `json:"mailed,omitzero"`
	// Epoch is that of the inbox. A recovery with data loss ends the LinkHolder's right to a new link,
	// because it may have lost the acceptance.
	Epoch uint64 `json:"epoch,omitzero"`
	// Stamp is from the time when the address or the link's holder was chosen.
	access.Stamp

	ref
	version    uint64 // the seq of its event; 0 if it is not stored
	written    int64  // the time of that event, in Unix milliseconds
	hasInbox   bool
	inboxEpoch uint64
	// wasOnline finds users who have signed in with a token, or before there were such records.
	wasOnline bool
}

func (v invitee) isPending() bool { return v.version != 0 && v.Accepted == "" }

// hashAddress has no key, so that it is the same after a restore into another cluster.
func hashAddress(address string) string {
	if address == "" {
		return ""
	}
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte(address)))
}

// holderHash stands for an inviter, so that the record keeps no ID of an erased user.
func holderHash(invitee, inviter string) string {
	return directory.Fingerprint(derive([]byte(invitee), inviter))
}

// readRecord returns the zero event if a user's inbox has no such record.
func (s *Service) readRecord(
	ctx context.Context, r ref, collection, name string, linearizable bool,
) (room.Event, *wire.Page, error) {
	if linearizable && s.cfg.Router.RoomCutOff(r.inbox()) {
		return room.Event{}, nil, s.errCutOff(r)
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	events, page, err := s.cfg.Router.RecordsWithPage(ctx, r.app, r.user, collection, name, linearizable)
	if page.GetBarred() {
		err = errNotOwnUser
	}
	return append(events, room.Event{})[0], page, err
}

func (s *Service) readInvitee(ctx context.Context, app, user string, linearizable bool) (invitee, error) {
	v := invitee{ref: ref{app: app, user: user}}
	e, page, err := s.readRecord(ctx, v.ref, room.RecordInvitation, inviteeName, linearizable)
	if err == nil && e.Seq > 0 && (json.Unmarshal([]byte(e.Content), &v) != nil || v.Format != inviteeFormat) {
		err = wire.Errorf(wire.CodeNewerFormat, "an invitation has the unknown format %d", v.Format)
	}
	seen := page.GetSeen()
	v.version, v.hasInbox, v.inboxEpoch = e.Seq, page.GetHeadSeq() > 0, page.GetEpoch()
	v.written = e.CommitTime()
	v.wasOnline = seen.GetLastMs() > 0 || seen.GetHidden() || seen.GetRoomsOnly()
	return v, err
}

// writeInvitee returns errChanged if the record has changed since it was read.
func (s *Service) writeInvitee(ctx context.Context, v *invitee) error {
	v.Format = inviteeFormat
	value, _ := json.Marshal(v) // strings and numbers
	put := room.PutRecord(v.app, v.user, room.RecordInvitation, inviteeName, string(value))
	ack, err := s.cfg.Router.SendWait(ctx, put.IfVersion(v.version))
	if wire.Code(err) == wire.CodeConflict {
		return errChanged
	}
	if err == nil {
		v.version = ack.Seq
	}
	return err
}

// accept records a user's first sign-in, and verifies the address of a mailed invitation. It may be repeated.
func (s *Service) accept(ctx context.Context, rec *record) error {
	if !rec.First && rec.Address == "" && !s.cfg.Cluster.Supports(directory.LevelRelease07) {
		return nil
	}
	v, err := s.readInvitee(ctx, rec.app, rec.user, true)
	if err == nil {
		err = v.admits(*rec)
	}
	if err == nil && rec.Address != "" {
		err = s.cfg.Email.Verify(ctx, rec.app, rec.user, rec.Address, rec.credential().Stamp)
	}
	if err == email.ErrTaken {
		return errCanceled
	}
	rec.First, rec.Address, rec.SponsorHash, rec.SponsorDevice = false, "", "", ""
	if err != nil || v.Accepted != "" {
		return err
	}
	accepted := invitee{ref: v.ref, version: v.version, Accepted: rec.id, AddressHash: v.AddressHash}
	if err := s.writeInvitee(ctx, &accepted); err != nil {
		return err
	}
	if v.isPending() { // the other invitations no longer work, and only clutter the list of devices
		_, _ = s.removeIf(ctx, v.ref, func(other record) bool { return other.First && other.id != rec.id })
	}
	return nil
}

// admits returns the refusal of an invitation that another one has overtaken or replaced.
func (v invitee) admits(rec record) error {
	switch {
	case rec.Address != "" && hashAddress(rec.Address) != v.AddressHash:
		return errCanceled
	case !rec.First, v.Accepted == rec.id:
		return nil
	case v.Accepted != "":
		return errUsed
	case rec.Address == "" && v.LinkHolder == "":
		return errCanceled
	}
	return nil
}

// A delivery is a way in which an inviter can renew an invitation.
type delivery int

const (
	undeliverable delivery = iota
	byMail
	byLink
)

func (s *Service) deliveryFor(ctx context.Context, v invitee, inviter string) delivery {
	// A disconnect is how an operator withdraws a mail to the wrong address.
	err := s.cfg.Access.Check(access.Credential{Kind: accessend.Invitations, App: v.app, User: v.user, Stamp: v.Stamp})
	switch {
	case !v.isPending(), err == access.ErrExposed, v.ByOperator && access.Ended(err):
		return undeliverable
	case v.Address != "" && s.cfg.Email.Enabled(ctx, v.app):
		return byMail
	case v.LinkHolder == holderHash(v.user, inviter) && v.Epoch == v.inboxEpoch:
		return byLink
	}
	return undeliverable
}

// invitationState is a team.InvitationReader.
func (s *Service) invitationState(ctx context.Context, app, user, by string) (state admin.InvitationState, _ error) {
	v, err := s.readInvitee(ctx, app, user, false)
	var records []record
	if err == nil && v.Accepted == "" {
		records, _, err = s.read(ctx, v.ref, false)
	}
	switch {
	case err != nil:
		return state, err
	case v.hasSignedIn(records):
		return admin.InvitationState{State: admin.InvitationAccepted}, nil
	case v.Imported && len(records) == 0:
		state.State = admin.InvitationNone
	case v.isPending() && v.LinkHolder == "" && v.Mailed == 0 && !v.hasLinkOnly(records):
		state.State = admin.InvitationUnsent
	case slices.ContainsFunc(records, func(rec record) bool { return s.isOpen(v, rec) }):
		state.State = admin.InvitationOpen
	case v.isPending() || len(records) > 0:
		state.State = admin.InvitationExpired
	default:
		state.State = admin.InvitationNone
	}
	state.Renewable = s.deliveryFor(ctx, v, by) != undeliverable
	return state, nil
}

func (v invitee) hasSignedIn(records []record) bool {
	isDevice := func(rec record) bool { return rec.Used != 0 }
	return v.Accepted != "" || v.wasOnline || slices.ContainsFunc(records, isDevice)
}

// FirstSignIn reports whether anybody is known to have signed in as a user, and when, in Unix milliseconds. A
// backend's token shows only if its session has reported presence, and its time is 0.
func (s *Service) FirstSignIn(ctx context.Context, app, user string) (at int64, signedIn bool, _ error) {
	v, err := s.readInvitee(ctx, app, user, true)
	if err != nil {
		return 0, false, err
	}
	if v.Accepted != "" {
		return v.written, true, nil
	}
	records, _, err := s.read(ctx, v.ref, true)
	return 0, v.hasSignedIn(records), err
}

// hasLinkOnly reports whether an operator has invited an imported user by link, and nobody by mail.
func (v invitee) hasLinkOnly(records []record) bool {
	return v.Imported && !slices.ContainsFunc(records, func(rec record) bool { return rec.Address != "" })
}

func (s *Service) isOpen(v invitee, rec record) bool {
	return rec.Used == 0 && s.valid(rec) && v.admits(rec) == nil && !s.hasLostSponsor(rec)
}

// hasLostSponsor predicts checkSponsor, which needs the invitation's code. It can recognize only administrators.
func (s *Service) hasLostSponsor(rec record) bool {
	if rec.SponsorHash == "" {
		return false
	}
	for _, user := range s.cfg.Team.Admins(rec.app) {
		if holderHash(rec.user, user) == rec.SponsorHash {
			return s.cfg.Revocations.SignedOut(rec.app, user, rec.SponsorDevice)
		}
	}
	app, _ := s.cfg.Cluster.State().App(rec.app)
	return !app.UserInvites
}

// A claim says which user an address stands for.
type claim struct {
	user     string // "" = nobody
	verified bool

	pointer ref    // its id is the name of the record
	version uint64 // of the pointer
}

func pointerOf(app, addressHash string) ref {
	return ref{app, pointerShards + addressHash[:2], pointerPrefix + addressHash}
}

// findClaim returns the user who has verified an address, was invited with it, or has it as their ID. It
// returns errChanged while a request for another user than candidate is claiming the address.
func (s *Service) findClaim(ctx context.Context, app, address, candidate string) (claim, error) {
	c := claim{pointer: pointerOf(app, hashAddress(address))}
	pointer, _, err := s.readRecord(ctx, c.pointer, room.RecordSubjects, c.pointer.id, true)
	if err != nil {
		return c, err
	}
	c.version = pointer.Seq
	c.user, _, err = s.cfg.Email.Holder(ctx, app, address)
	c.verified = c.user != ""
	if err != nil || c.verified {
		return c, err
	}
	if pointer.Content != "" {
		v, err := s.readInvitee(ctx, app, pointer.Content, true)
		isRecent := s.cfg.Cluster.Now().Sub(time.UnixMilli(pointer.CommitTime())).Abs() < claimLife
		switch {
		case err != nil:
			return c, err
		case v.AddressHash == hashAddress(address):
			c.user = v.user
			return c, nil
		case v.version == 0 && v.user != candidate && isRecent:
			return c, errChanged
		}
	}
	if checkUserID(address) != nil {
		return c, nil
	}
	namesake, err := s.readInvitee(ctx, app, address, true) // from an import or a single sign-on
	if namesake.hasInbox {
		c.user = address
	}
	return c, err
}

// takeClaim points an address to a user, or with "" to nobody, unless its pointer has changed.
func (s *Service) takeClaim(ctx context.Context, c claim, user string) error {
	put := room.PutRecord(c.pointer.app, c.pointer.user, room.RecordSubjects, c.pointer.id, user)
	_, err := s.cfg.Router.SendWait(ctx, put.IfVersion(c.version))
	if wire.Code(err) == wire.CodeConflict {
		return errChanged
	}
	return err
}

// dropClaim removes the pointer to an invitee, if it can. One that stays has no effect.
func (s *Service) dropClaim(ctx context.Context, v invitee) {
	if v.AddressHash == "" {
		return
	}
	r := pointerOf(v.app, v.AddressHash)
	if pointer, _, _ := s.readRecord(ctx, r, room.RecordSubjects, r.id, true); pointer.Content == v.user {
		_ = s.takeClaim(ctx, claim{pointer: r, version: pointer.Seq}, "")
	}
}

// leaveInvitedAddress frees the address at which a user was invited, once they have chosen another or none. A
// shared address may pass to a successor. If that fails, an operator can still give it away.
func (s *Service) leaveInvitedAddress(ctx context.Context, app, user, chosen string) {
	_ = retries.Do(ctx, func() error {
		old, err := s.readInvitee(ctx, app, user, true)
		if err != nil || old.Accepted == "" || old.AddressHash == "" || old.AddressHash == hashAddress(chosen) {
			return err
		}
		v := old
		v.AddressHash = ""
		if err := s.writeInvitee(ctx, &v); err != nil {
			return err
		}
		s.dropClaim(ctx, old)
		return nil
	})
}

// releaseAddress is the access.Step for a user who is about to be erased. The erasure itself deletes the
// records in the user's inbox.
func (s *Service) releaseAddress(ctx context.Context, e *access.Ending) error {
	if !s.cfg.Cluster.Supports(directory.LevelRelease07) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, signOutTimeout)
	defer cancel()
	if v, err := s.readInvitee(ctx, e.App, e.User, true); err == nil {
		s.dropClaim(ctx, v)
	}
	return nil
}
