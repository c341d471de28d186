package signin

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/feature/email"
	"github.com/starling-im/starling/internal/feature/signin/peoplelist"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/wire"
)

const (
	// maxListRequestBytes limits the body of a request with a pasted list.
	maxListRequestBytes = 256 << 10
	// remailInterval is the time before administrators can have an open invitation mailed again.
	remailInterval = 10 * time.Minute
	// noncePeriod divides time into periods, within which the same request finds the same person.
	noncePeriod = time.Hour
)

// The values of sponsored.Status.
const (
	statusLink         = "link"
	statusMailed       = "mailed"
	statusJustMailed   = "just_mailed"  // within remailInterval, so not again
	statusMailFailed   = "mail_failed"  // the relay is unreachable
	statusMailRefused  = "mail_refused" // by the relay
	statusExists       = "exists"
	statusDeactivated  = "deactivated"
	statusNotRenewable = "not_renewable"
	statusImported     = "imported" // and cannot be mailed
)

var (
	errOnlyAdmins  = wire.Errorf(wire.CodeForbidden, "only administrators may use email, renew or external")
	errBadAddress  = wire.Errorf(wire.CodeBadRequest, "email must be one valid address, and excludes renew")
	errNoInvitee   = wire.Errorf(wire.CodeNotFound, "the app has no such user")
	errBadList     = wire.Errorf(wire.CodeBadRequest, "the body must be JSON with secret and text, up to 256 KiB")
	errLevelTooLow = wire.Errorf(wire.CodeConflict, "this needs feature level 7: the upgrade is not complete")
)

// colleague is whom a device wants to invite: a new person, or with user one who has yet to accept.
type colleague struct {
	name, address, user string
	// nonce, if not empty, makes a repetition of the request find the same person.
	nonce    string
	language string // of the mail
	// external makes a new person an external user, who gets the channels.
	external bool
	channels []string
}

// inviteColleague invites a new user. The inviter has no say in the ID, because a chosen one could belong
// to someone else, now or after an import or a single sign-on.
func (s *Service) inviteColleague(ctx context.Context, c code, who colleague) (none sponsored, _ error) {
	device, err := s.admitInviter(ctx, c, who.address != "" || who.user != "" || who.external)
	if err != nil {
		return none, err
	}
	if err := s.checkColleague(c.app, &who); err != nil {
		return none, err
	}
	if s.cfg.Users.Take(usage.Invitations, c.app, c.user, 1) != nil {
		return none, errDailyLimit
	}
	i := Invitation{App: c.app, name: who.name, by: c.user, external: who.external, channels: who.channels}
	if s.cfg.Cluster.AtSite() {
		i.Home = s.cfg.Cluster.Region
	}
	var result sponsored
	if s.cfg.Cluster.Supports(directory.LevelRelease07) {
		result, err = s.inviteRecorded(ctx, device, i, who)
	} else { // nothing would show that a repetition finds an account in use
		i.User = s.userIDFor(device, colleague{})
		result, err = s.inviteFor(ctx, device, i)
		result.Status = statusLink
	}
	if wire.Code(err) == wire.CodeBadRequest { // the profile has further rules
		return none, errBadName
	}
	if err != nil {
		return none, err
	}
	switch result.Status {
	case statusLink, statusMailed, statusMailFailed, statusMailRefused:
		s.auditInvitation(c.app, c.user, result.User, result.Status)
	}
	return result, nil
}

func (s *Service) auditInvitation(app, by, user, status string) {
	fields := map[string]string{"user": user}
	if status != statusLink {
		fields["status"] = status
	}
	s.cfg.Record(app, admin.AuditEntry{By: by, Action: "CreateInvitation", Fields: fields})
}

// admitInviter returns the record of a device that may invite colleagues. Addresses are for administrators:
// others could use the relay for spam, and find out who has an account.
func (s *Service) admitInviter(ctx context.Context, c code, asAdmin bool) (record, error) {
	device, err := s.admitSponsor(ctx, c, true)
	if err == nil {
		err = s.checkInviter(ctx, c.app, c.user, errNoInvites)
	}
	if err != nil || !asAdmin {
		return device, err
	}
	if !s.cfg.Cluster.Supports(directory.LevelRelease07) {
		return device, errLevelTooLow
	}
	err = s.cfg.Team.Authorize(ctx, c.app, c.user)
	if wire.Code(err) == wire.CodeForbidden {
		return device, errOnlyAdmins
	}
	return device, err
}

// checkColleague also normalizes the name and the address.
func (s *Service) checkColleague(app string, who *colleague) (err error) {
	switch {
	case !who.external && len(who.channels) > 0, who.external && who.user != "":
		return errBadChannels
	case who.user != "" && who.address != "":
		return errBadAddress
	case who.user != "" && checkUserID(who.user) != nil:
		return errNoInvitee
	case who.user != "":
		return nil
	case who.address != "":
		who.address, err = email.ParseAddress(who.address)
	}
	if err != nil {
		return errBadAddress
	}
	who.name, err = s.checkName(app, who.name)
	return err
}

// userIDFor returns a UUID of version 4, which clients know not to show as a name. It depends on the whole
// request, so that no nonce leads to an earlier person with another address. Only the inbox shows that an ID
// is in use, and that can be erased or lost, so a nonce works neither for long nor for a revoked user.
func (s *Service) userIDFor(device record, who colleague) string {
	key := s.key(ref{app: device.app, user: device.user}, "colleague")
	key = derive(key, fmt.Sprint(s.cfg.Cluster.Now().Truncate(noncePeriod).Unix()))
	b := derive(key, who.name, who.address, cmp.Or(who.nonce, rand.Text()))
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	id := fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:16])
	if who.nonce != "" && s.cfg.Access.SignedOutAt(device.app, id) > 0 {
		return s.userIDFor(device, colleague{})
	}
	return id
}

// inviteRecorded finds or creates the colleague's invitee record, and invites as that allows.
func (s *Service) inviteRecorded(ctx context.Context, device record, i Invitation, who colleague) (sponsored, error) {
	i.User = s.userIDFor(device, who)
	var v invitee
	err := retries.Do(ctx, func() error {
		user, err := s.resolveColleague(ctx, i, who)
		if err != nil {
			return err
		}
		v, err = s.readInvitee(ctx, i.App, user, true)
		if err != nil || v.version != 0 || user != i.User {
			return err
		}
		v.Address, v.AddressHash = who.address, hashAddress(who.address)
		v.Stamp = s.cfg.Access.Stamp(i.App, user, device.Signer)
		if who.address == "" || !s.cfg.Email.Enabled(ctx, i.App) {
			v.LinkHolder = holderHash(user, device.user)
		}
		return s.createInvitee(ctx, i, &v)
	})
	if err != nil {
		return sponsored{}, err
	}
	if v.version == 0 && !v.hasInbox {
		return sponsored{}, errNoInvitee
	}
	if s.isOtherKind(v, who) {
		return sponsored{User: v.user, Status: statusOtherKind}, nil
	}
	return s.deliver(ctx, device, v, who.language)
}

// resolveColleague returns the user whom a request means. A free address goes to the new user of i.
func (s *Service) resolveColleague(ctx context.Context, i Invitation, who colleague) (string, error) {
	if who.address == "" {
		return cmp.Or(who.user, i.User), nil
	}
	c, err := s.findClaim(ctx, i.App, who.address, i.User)
	if err != nil || c.user != "" {
		return c.user, err
	}
	return i.User, s.takeClaim(ctx, c, i.User)
}

// createInvitee sets the home first, because that decides where the inbox is created. The record comes
// last, so that only a complete user can be invited.
func (s *Service) createInvitee(ctx context.Context, i Invitation, v *invitee) error {
	if err := s.checkInvitation(i); err != nil {
		return err
	}
	if err := patient.Do(ctx, func() error { return s.setHome(ctx, i) }); err != nil {
		return err
	}
	if err := s.makeExternal(ctx, i); err != nil {
		return err
	}
	if err := s.setName(ctx, i); err != nil {
		return err
	}
	placed, err := s.readInvitee(ctx, i.App, i.User, true) // a new inbox has its epoch only now
	if err != nil {
		return err
	}
	v.Epoch, v.inboxEpoch = placed.inboxEpoch, placed.inboxEpoch
	return s.writeInvitee(ctx, v)
}

// deliver mails or returns a new invitation, if the invitee has yet to accept one.
func (s *Service) deliver(ctx context.Context, device record, v invitee, language string) (sponsored, error) {
	result := sponsored{User: v.user}
	i := Invitation{User: v.user, first: true, by: device.user}.sponsoredBy(device)
	var err error
	switch way := s.deliveryFor(ctx, v, device.user); {
	case s.cfg.Access.CheckUser(v.app, v.user) == access.ErrSuspended:
		result.Status = statusDeactivated
	case !v.isPending() || v.wasOnline:
		result.Status = statusExists
	case way == undeliverable && v.Imported:
		result.Status = statusImported
	case way == undeliverable:
		result.Status = statusNotRenewable
	case way == byLink:
		result, err = s.inviteFor(ctx, device, i)
		result.Status = statusLink
	case s.cfg.Cluster.Now().Sub(time.UnixMilli(v.Mailed)) < remailInterval && s.hasOpenMail(ctx, v):
		result.Status = statusJustMailed
	default:
		i.address = v.Address
		var sent mailing
		sent, err = s.mail(ctx, i, s.displayName(ctx, v.app, device.user), language)
		result.Status, result.Expires = sent.status(), sent.expires
	}
	return result, err
}

// serveList serves the action read-list, which shows an administrator how a pasted list is understood.
func (s *Service) serveList(w http.ResponseWriter, r *http.Request) error {
	var body struct {
		Secret, Text string
		Columns      *peoplelist.Choice
	}
	if json.NewDecoder(http.MaxBytesReader(w, r.Body, maxListRequestBytes)).Decode(&body) != nil {
		return errBadList
	}
	c, err := s.admit(r, body.Secret)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	if _, err := s.admitInviter(ctx, c, true); err != nil {
		if c.unverified {
			s.byAddress.Allow(addressOf(r))
		}
		return err
	}
	type answer struct {
		peoplelist.List
		Email bool `json:"email"`
	}
	return respond(w, answer{peoplelist.Parse(body.Text, body.Columns), s.cfg.Email.Enabled(ctx, c.app)}, nil)
}
