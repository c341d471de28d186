package signin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/email"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// mailTimeout limits the wait for the relay. The inviter waits too, to learn of a failure.
const mailTimeout = 10 * time.Second

// mailing is the outcome of handing an invitation to the relay. It must never have the invitation's code:
// that verifies the address only because nobody but its owner has seen it.
type mailing struct {
	expires int64
	failure error
}

func (m mailing) status() string {
	switch {
	case m.failure == nil:
		return statusMailed
	case email.Permanent(m.failure):
		return statusMailRefused
	}
	return statusMailFailed
}

// mail creates an invitation, and sends it to i.address. An error means that nothing was sent.
func (s *Service) mail(ctx context.Context, i Invitation, inviter, language string) (mailing, error) {
	text, rec, err := s.invite(ctx, i)
	if err != nil {
		return mailing{}, err
	}
	link := s.cfg.Email.ChatURL(ctx, i.App) + "#invite=" + text
	message := invitationMail(language, i.App, email.Line(inviter), link, time.UnixMilli(rec.Expires))
	message.To, message.ID = i.address, "invitation "+rec.id

	sending, cancel := context.WithTimeout(s.cfg.Tasks.Context(), mailTimeout)
	defer cancel()
	failure := s.cfg.Email.Send(sending, i.App, message)
	ctx, cancel = context.WithTimeout(s.cfg.Tasks.Context(), readTimeout)
	defer cancel()
	switch {
	case failure == nil:
		s.recordMail(ctx, i)
		return mailing{expires: rec.Expires}, nil
	case email.Permanent(failure): // after a timeout, the mail may still arrive
		_ = s.remove(ctx, rec.ref)
	}
	s.cfg.Log.Warn("cannot mail an invitation", "app", i.App, "refused", email.Permanent(failure))
	return mailing{failure: failure}, nil
}

// recordMail also cancels the links that an inviter was shown. If it fails, the mail only counts as unsent.
func (s *Service) recordMail(ctx context.Context, i Invitation) {
	_ = retries.Do(ctx, func() error {
		v, err := s.readInvitee(ctx, i.App, i.User, true)
		if err != nil || !v.isPending() || v.Address != i.address {
			return err
		}
		v.Mailed, v.LinkHolder, v.Imported = s.cfg.Cluster.Now().UnixMilli(), "", false
		return s.writeInvitee(ctx, &v)
	})
}

// hasOpenMail reports whether an invitee has been mailed an invitation that still works.
func (s *Service) hasOpenMail(ctx context.Context, v invitee) bool {
	records, _, _ := s.read(ctx, v.ref, true) // a further mail would fail in the same way
	isOpenMail := func(rec record) bool { return rec.Address != "" && rec.Created <= v.Mailed && s.isOpen(v, rec) }
	return slices.ContainsFunc(records, isOpenMail)
}

// displayName returns "" if a user has no name, or it is unavailable.
func (s *Service) displayName(ctx context.Context, app, user string) string {
	caller := s.cfg.Registry.As(relay.Peer{App: app, User: user, ActAs: true})
	list, _ := admin.Profiles.Call(ctx, caller, admin.ProfilesArgs{Users: []string{user}})
	return append(list.Profiles, admin.Profile{})[0].Name
}

const (
	invitationEnglish = `%s

Open this link on the device and in the browser that you want to use:

%s

The link works once, until %s. It signs in as you, so do not forward this mail.
If you did not expect it, you can ignore it.
`
	invitationChinese = `%s

请在你要使用的设备和浏览器中打开此链接：

%s

此链接只能使用一次，有效期至 %s。打开它即以你的身份登录，请勿转发此邮件。
如果你不知道此邀请，可以忽略它。
`
)

func invitationMail(language, app, inviter, link string, expires time.Time) email.Message {
	subject, text := "You are invited to the chat of "+app, invitationEnglish
	switch {
	case language == "zh":
		subject, text = cmp.Or(inviter, "管理员")+" 邀请你加入 "+app+" 的聊天", invitationChinese
	case inviter != "":
		subject = inviter + " invites you to the chat of " + app
	}
	until := expires.UTC().Format("2006-01-02 15:04 UTC")
	return email.Message{Subject: subject, Text: fmt.Sprintf(text, subject, link, until)}
}

// mailInvitation handles admin.MailInvitation. Its callers can get a link for any user anyway.
func (s *Service) mailInvitation(
	request context.Context, p relay.Peer, a admin.MailInvitationArgs,
) (none admin.MailedInvitation, err error) {
	ctx, cancel := context.WithTimeout(request, requestTimeout)
	defer cancel()
	i := Invitation{
		App: a.App, User: a.User, Home: a.Home, Life: time.Duration(a.ValidS) * time.Second, Signer: p.Signer,
		name: a.Name, by: query.CallerName(p),
	}
	if err := s.checkMailing(ctx, p, i); err != nil {
		return none, err
	}
	i.address, err = email.ParseAddress(a.Address)
	if err != nil {
		return none, err
	}
	result := admin.MailedInvitation{User: a.User, Address: i.address}
	err = retries.Do(ctx, func() (err error) {
		result.Skipped, err = s.bindAddress(ctx, &i, a.NewOnly)
		return err
	})
	if err != nil || result.Skipped != "" {
		return result, err
	}
	sent, err := s.mail(ctx, i, "", "")
	if err != nil {
		return none, err
	}
	s.auditInvitation(a.App, i.by, a.User, sent.status())
	result.Expires = sent.expires
	if sent.failure != nil && !email.Permanent(sent.failure) { // a client would retry, and show a timeout instead
		return result, wire.Errorf(wire.CodeConflict, "the invitation was not mailed: %s", wire.AsError(sent.failure).Message)
	}
	return result, sent.failure
}

// importAddress handles admin.ImportAddress.
func (s *Service) importAddress(
	ctx context.Context, p relay.Peer, a admin.ImportAddressArgs,
) (skipped string, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if p.Lacks != 0 || p.Rooms != "" { // an administrator can have an invitation mailed to the address
		return "", errNarrowToken
	}
	i := Invitation{App: a.App, User: a.User, Signer: p.Signer, imported: true}
	err = cmp.Or(s.cfg.Cluster.Require(directory.LevelRelease08, "importing addresses"), s.checkInvitation(i))
	if err != nil {
		return "", err
	}
	if i.address, err = email.ParseAddress(a.Address); err != nil {
		return "", err
	}
	err = retries.Do(ctx, func() error {
		v, err := s.readInvitee(ctx, i.App, i.User, true)
		if err == nil && v.AddressHash != hashAddress(i.address) {
			skipped, err = s.bindAddress(ctx, &i, true)
		}
		return err
	})
	return skipped, err
}

func (s *Service) checkMailing(ctx context.Context, p relay.Peer, i Invitation) error {
	switch app, exists := s.cfg.Cluster.State().App(i.App); {
	case p.Lacks != 0 || p.Rooms != "":
		return errNarrowToken
	case !exists:
		return cluster.NoApp(i.App)
	case !app.ChatPage:
		return errChatPageOff(i.App)
	case !s.cfg.Email.Enabled(ctx, i.App):
		return wire.Errorf(wire.CodeConflict, "app %q cannot send mail: set up a relay first", i.App)
	}
	return cmp.Or(s.cfg.Cluster.Require(directory.LevelRelease07, "mailing invitations"), s.checkInvitation(i))
}

// bindAddress makes i.address the one at which i.User is invited, which cancels mails to any other, and
// sets i.first. With newOnly, it may instead return why the user is skipped.
func (s *Service) bindAddress(ctx context.Context, i *Invitation, newOnly bool) (skipped string, _ error) {
	old, err := s.readInvitee(ctx, i.App, i.User, true)
	if err != nil {
		return "", err
	}
	records, _, err := s.read(ctx, old.ref, true)
	if err != nil {
		return "", err
	}
	if newOnly {
		if skipped, err := s.whyNotNew(ctx, old, records, i.address); skipped != "" || err != nil {
			return skipped, err
		}
	}
	c, err := s.findClaim(ctx, i.App, i.address, i.User)
	switch taken := c.user != "" && c.user != i.User; {
	case err != nil:
		return "", err
	case taken && newOnly:
		return fmt.Sprintf("the address belongs to the user %q", c.user), nil
	case taken && (c.verified || !old.hasInbox): // an inviter's guess must not keep a user from their address
		return "", wire.Errorf(wire.CodeConflict, "the address belongs to the user %q", c.user)
	}
	if err := s.takeClaim(ctx, c, i.User); err != nil {
		return "", err
	}
	v := invitee{ref: old.ref, version: old.version, AddressHash: hashAddress(i.address)}
	i.first = !old.hasSignedIn(records)
	if i.first {
		v.Address, v.ByOperator, v.Stamp = i.address, true, s.cfg.Access.Stamp(i.App, i.User, i.Signer)
		v.Imported = i.imported
	} else {
		v.Accepted = cmp.Or(old.Accepted, acceptedEarlier)
	}
	if err := s.createInvitee(ctx, *i, &v); err != nil {
		return "", err
	}
	if old.AddressHash != v.AddressHash {
		s.dropClaim(ctx, old)
	}
	return "", nil
}

// whyNotNew returns "" if nobody but an import has touched an account. An export's user can get the ID of
// somebody else, whose account a mail would hand to the export's address.
func (s *Service) whyNotNew(ctx context.Context, v invitee, records []record, address string) (string, error) {
	usesLogin, err := s.cfg.Access.UsesSingleSignOn(ctx, v.app, v.user)
	isOtherLink := func(rec record) bool { return !rec.First && s.valid(rec) }
	switch {
	case err != nil:
		return "", err
	case v.hasSignedIn(records) || usesLogin:
		return "has signed in before", nil
	case v.isPending() && !v.Imported && v.Address != address, slices.ContainsFunc(records, isOtherLink):
		return "has another invitation", nil
	case s.hasOpenMail(ctx, v):
		return "was mailed an invitation that is still valid", nil
	}
	return "", nil
}
