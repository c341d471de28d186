package signin

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/feature/usage"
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
	ID      string `json:"id"`
	Code    string `json:"code"`
	Expires int64  `json:"expires_ms"`
}

// linkDevice invites another device of the same user.
func (s *Service) linkDevice(ctx context.Context, c code) (none sponsored, _ error) {
	device, err := s.admitSponsor(ctx, c)
	if err != nil {
		return none, err
	}
	if device.Provider != "" { // the provider would have no say over the new device
		return none, errLinkOfLogin
	}
	return s.inviteFor(ctx, device, Invitation{User: c.user, Life: linkLife})
}

// inviteColleague invites a new user. The ID is random, because a chosen one could belong to someone
// else, now or after an import or a single sign-on.
func (s *Service) inviteColleague(ctx context.Context, c code, name string) (none sponsored, _ error) {
	device, err := s.admitSponsor(ctx, c)
	if err != nil {
		return none, err
	}
	if err := s.checkInviter(ctx, c.app, c.user, errNoInvites); err != nil {
		return none, err
	}
	i := Invitation{User: newUserID(), by: c.user}
	if i.name, err = s.checkName(c.app, name); err != nil {
		return none, err
	}
	if s.cfg.Users.Take(usage.Invitations, c.app, c.user, 1) != nil {
		return none, errDailyLimit
	}
	if s.cfg.Cluster.AtSite() {
		i.Home = s.cfg.Cluster.Region
	}
	invitation, err := s.inviteFor(ctx, device, i)
	if wire.Code(err) == wire.CodeBadRequest { // the profile has further rules
		return none, errBadName
	}
	if err != nil {
		return none, err
	}
	s.cfg.Record(c.app, admin.AuditEntry{By: c.user, Action: "CreateInvitation", Fields: map[string]string{"user": i.User}})
	return invitation, nil
}

// checkInviter returns refusal unless the app's setting or the user's role allows inviting colleagues.
func (s *Service) checkInviter(ctx context.Context, name, user string, refusal error) error {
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

// newUserID returns a UUID of version 4, which clients know not to show as a name.
func newUserID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // it never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// admitSponsor returns the record of a device that could get a token now.
func (s *Service) admitSponsor(ctx context.Context, c code) (record, error) {
	if _, err := s.exchange(ctx, c); err != nil {
		return record{}, err
	}
	if app, _ := s.cfg.Cluster.State().App(c.app); !app.ChatPage {
		return record{}, errNoChatPage
	}
	if err := s.cfg.Cluster.Require(directory.LevelRelease05, "an invitation by a user"); err != nil { // older nodes ignore the sponsor
		return record{}, err
	}
	if !s.bySponsor.Allow(c.app + "/" + c.user) {
		return record{}, errTooManyNew
	}
	device, _, err := s.readDevice(ctx, c)
	return device, err
}

func (s *Service) inviteFor(ctx context.Context, device record, i Invitation) (sponsored, error) {
	i.App, i.Signer, i.sponsor = device.app, device.Signer, &sponsor{device.user, device.id}
	text, rec, err := s.inviteNamed(ctx, i)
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
