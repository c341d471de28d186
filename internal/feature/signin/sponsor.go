package signin

import (
	"context"
	"strings"
	"time"
	"unicode"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
)

// A signed-in device can invite its user's next device, or a colleague. That takes its secret, so a token,
// which expires, never becomes a lasting sign-in. The invitation works only while this sponsor is signed in.

const (
	// linkLife is the time in which the link for a user's own device can be redeemed.
	linkLife = 10 * time.Minute
	// A user may create sponsorBurst invitations through a node, and then one per sponsorInterval.
	sponsorBurst, sponsorInterval = 20, time.Minute
)

var (
	errLinkOfLogin = wire.Errorf(wire.CodeForbidden, "this device uses single sign-on: sign in the same way on the other device")
	errNoInvites   = wire.Errorf(wire.CodeForbidden, "this app does not let users invite others: ask its administrator")
	errNoChatPage  = wire.Errorf(wire.CodeForbidden, "the app's chat page is off, so nobody could open the link")
	errBadName     = wire.Errorf(wire.CodeBadRequest, "name must have 1 to %d bytes on one line, and pass the app's filters", admin.MaxProfileNameBytes)
	errTooManyNew  = wire.Errorf(wire.CodeRateLimited, "too many invitations: retry in a minute")
	errDailyLimit  = wire.Errorf(wire.CodeTooMany, "you have used today's invitations; the limit resets at 00:00 UTC")
)

// sponsor is the device that has created an invitation.
type sponsor struct {
	User string `json:"user"`
	ID   string `json:"id"`
}

// sponsored is the response to the actions link and invite.
type sponsored struct {
	User    string `json:"user"`
	ID      string `json:"id,omitzero"`
	Code    string `json:"code,omitzero"`
	Expires int64  `json:"expires_ms,omitzero"`
	// Status is that of a colleague. Only statusLink comes with a Code.
	Status string `json:"status,omitzero"`
}

// linkDevice invites another device of the same user.
func (s *Service) linkDevice(ctx context.Context, c code) (none sponsored, _ error) {
	device, err := s.admitSponsor(ctx, c, false)
	if err != nil {
		return none, err
	}
	if device.Provider != "" { // the provider would have no say over the new device
		return none, errLinkOfLogin
	}
	return s.inviteFor(ctx, device, Invitation{User: c.user, Life: linkLife})
}

// checkInviter returns refusal unless the app's setting or the user's role allows inviting colleagues.
func (s *Service) checkInviter(ctx context.Context, name, user string, refusal error) error {
	if s.cfg.Access.ExternalSince(name, user) > 0 { // the colleague would be a full member
		return refusal
	}
	if app, _ := s.cfg.Cluster.State().App(name); app.UserInvites {
		return nil
	}
	err := s.cfg.Access.CheckAdminMayInvite(ctx, name, user)
	if wire.Code(err) == wire.CodeForbidden {
		return refusal
	}
	return err
}

func (s *Service) checkName(app, name string) (string, error) {
	name = strings.TrimSpace(name)
	if name == "" || len(name) > admin.MaxProfileNameBytes || strings.ContainsFunc(name, unicode.IsControl) {
		return "", errBadName
	}
	name, err := s.cfg.Filter(app, name)
	if wire.Code(err) == wire.CodeRejected {
		return "", errBadName
	}
	return name, err
}

// admitSponsor returns the record of a device that could get a token now.
func (s *Service) admitSponsor(ctx context.Context, c code, forColleague bool) (record, error) {
	if _, err := s.exchange(ctx, c); err != nil {
		return record{}, err
	}
	if app, _ := s.cfg.Cluster.State().App(c.app); !app.ChatPage {
		return record{}, errNoChatPage
	}
	if err := s.cfg.Cluster.Require(directory.LevelRelease05, "an invitation by a user"); err != nil { // older nodes ignore the sponsor
		return record{}, err
	}
	// An administrator invites a whole team at once. The daily limit and that of the role's check still apply.
	exempt := forColleague && s.cfg.Team.IsAdmin(c.app, c.user)
	if !exempt && !s.bySponsor.Allow(c.app+"/"+c.user) {
		return record{}, errTooManyNew
	}
	device, _, err := s.readDevice(ctx, c)
	return device, err
}

// sponsoredBy returns the invitation as one that a device creates.
func (i Invitation) sponsoredBy(device record) Invitation {
	i.App, i.Signer, i.sponsor = device.app, device.Signer, &sponsor{device.user, device.id}
	return i
}

func (s *Service) inviteFor(ctx context.Context, device record, i Invitation) (sponsored, error) {
	text, rec, err := s.inviteNamed(ctx, i.sponsoredBy(device))
	return sponsored{User: i.User, ID: rec.id, Code: text, Expires: rec.Expires}, err
}

// checkSponsor returns errCanceled if an invitation's sponsor could no longer create it.
func (s *Service) checkSponsor(ctx context.Context, invitation code, rec record) error {
	if rec.Sponsor == "" {
		return nil
	}
	var by sponsor
	if !decrypt(invitation.sponsorKey(), rec.Sponsor, &by) {
		return errCanceled
	}
	if by.User != rec.user {
		if err := s.checkInviter(ctx, rec.app, by.User, errCanceled); err != nil {
			return err
		}
	}
	device, err := s.readOne(ctx, ref{rec.app, by.User, by.ID}, true)
	if err == nil && !s.valid(device) {
		return errCanceled
	}
	return err
}
