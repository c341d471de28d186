package signin

import (
	"cmp"
	"context"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/feature/email"
	"github.com/starling-im/starling/wire"
)

// The signed-out page must not show who has an account. So a request for a code is answered before the address is
// looked up, and all codes that fail get the same refusal after the same time.

const (
	// verdictDelay is when a code is refused. It must cover four requests to a distant inbox.
	verdictDelay = 4 * time.Second
	// maxConcurrentCodeMails limits the requests for sign-in codes on which a node works.
	maxConcurrentCodeMails = 256
	// A node mails addressBurst codes to an address that users want to add, and then one per addressInterval.
	addressBurst, addressInterval = 10, time.Hour
)

var (
	errNoEmail = wire.Errorf(wire.CodeForbidden,
		"no such code can be mailed: the app's email or chat page is off, it uses single sign-on, or this site is offline").
		WithReason("no_email")
	errUnmailable = wire.Errorf(wire.CodeBadRequest, "the email address is invalid, or the relay refuses it").
			WithReason("address")
	errAddressTaken = wire.Errorf(wire.CodeConflict, "another account has this email address")
	errNotMailed    = wire.Errorf(wire.CodeUnavailable, "the mail could not be sent: retry later")
)

// mailFailure hides an error of email.Service.Send, which describes the relay.
func mailFailure(err error) error {
	if email.Permanent(err) {
		return errUnmailable
	}
	return errNotMailed
}

// hasEmail reports whether the users of an app can verify addresses at this node. A site needs its uplink for that.
func (s *Service) hasEmail(ctx context.Context, name string) bool {
	if s.cfg.Cluster.AtSite() {
		if _, err := s.cfg.Directory.Uplink(); err != nil {
			return false
		}
	}
	app, _ := s.cfg.Cluster.State().App(name)
	return app.ChatPage && s.cfg.Cluster.Supports(directory.LevelRelease07) && s.cfg.Email.Enabled(ctx, name)
}

// signsInByEmail is false with single sign-on, because the provider would have no say over a code.
func (s *Service) signsInByEmail(ctx context.Context, app string) bool {
	return s.hasEmail(ctx, app) && !s.cfg.Access.HasSingleSignOn(app)
}

// describeMethods tells the signed-out page whether to offer a mailed code.
func (s *Service) describeMethods(ctx context.Context, req returnRequest) (any, error) {
	return map[string]bool{"email": s.signsInByEmail(ctx, req.App)}, s.checkReady()
}

// admitByAddress makes the checks that are the same for all addresses, and returns the normalized one. It does not
// limit the requests for an address, because a stranger could use that limit up.
func (s *Service) admitByAddress(ctx context.Context, req returnRequest) (string, error) {
	if err := cmp.Or(s.checkReady(), checkNewDevice(req.Nonce, req.Device)); err != nil {
		return "", err
	}
	if !s.byAddress.Allow(addressOf(req.http)) {
		return "", errTooOften
	}
	if !s.signsInByEmail(ctx, req.App) {
		return "", errNoEmail
	}
	address, err := email.ParseAddress(req.Address)
	if err != nil {
		return "", errUnmailable
	}
	return address, s.cfg.Revocations.Ready(req.App)
}

// signInRequest returns errWrongCode unless an address belongs to a user who may sign in.
func (s *Service) signInRequest(ctx context.Context, app, address, nonce string) (none codeRequest, _ error) {
	user, verified, err := s.cfg.Email.Holder(ctx, app, address)
	if err != nil || user == "" {
		return none, cmp.Or(err, error(errWrongCode))
	}
	// With the address's stamp, Check finds an ending between the lookup and the new stamp.
	stamp := s.cfg.Access.Stamp(app, user, cmp.Or(verified.Signers...))
	c := access.Credential{Kind: accessend.EmailAddress, App: app, User: user, Stamp: verified}
	return codeRequest{ref{app, user, forSignIn}, address, nonce, stamp}, s.cfg.Access.Check(c)
}

// requestSignInCode answers at once, and then mails a code if the address is known.
func (s *Service) requestSignInCode(ctx context.Context, req returnRequest) (any, error) {
	address, err := s.admitByAddress(ctx, req)
	if err != nil {
		return nil, err
	}
	select {
	case s.codeMails <- struct{}{}:
	default:
		return nil, errTooOften
	}
	s.cfg.Tasks.Go(func() {
		defer func() { <-s.codeMails }()
		if err := s.mailSignInCode(req, address); err != nil && wire.AsError(err).Retryable {
			s.cfg.Log.Debug("cannot mail a sign-in code", "app", req.App, "code", wire.Code(err))
		}
	})
	return struct{}{}, nil
}

func (s *Service) mailSignInCode(req returnRequest, address string) error {
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), requestTimeout)
	defer cancel()
	m, err := s.signInRequest(ctx, req.App, address, req.Nonce)
	if err != nil {
		return err
	}
	// HasSingleSignOn is false on a node that lacks the settings, and while they are revoked.
	if err := retries.Do(ctx, func() error { return s.refuseLoginUser(ctx, m.app, m.user) }); err != nil {
		return err
	}
	return s.mailCode(m, req.Language)
}

// redeemSignInCode uses up a mailed code for a new device. Only the same browser can repeat the request.
func (s *Service) redeemSignInCode(ctx context.Context, req returnRequest) (any, error) {
	address, err := s.admitByAddress(ctx, req)
	if err != nil {
		return nil, err
	}
	trial, cancel := context.WithTimeout(ctx, verdictDelay)
	defer cancel()
	m, err := s.signInRequest(trial, req.App, address, req.Nonce)
	if err != nil || s.useCode(trial, m, req.Code) != nil { // even an outage would show that there is an inbox
		<-trial.Done()
		return nil, errWrongCode
	}
	seed := derive(s.key(m.ref, "mailed code"), req.Nonce, normalizeTyped(req.Code))
	return s.addOwnDevice(ctx, m.ref, seed, req.Device, m.stamp)
}

// addressRequest admits a device that wants to give its user an address. Users of single sign-on get none: mails
// about their messages would go on after the provider has disabled them.
func (s *Service) addressRequest(ctx context.Context, device record, text string) (none codeRequest, _ error) {
	if !s.hasEmail(ctx, device.app) {
		return none, errNoEmail
	}
	address, err := email.ParseAddress(text)
	if err != nil {
		return none, errUnmailable
	}
	m := codeRequest{ref{device.app, device.user, forAddress}, address, device.id, device.credential().Stamp}
	return m, s.refuseLoginDevice(ctx, device)
}

// requestAddressCode mails a code to an address whether or not another user has it, so only its owner learns that.
func (s *Service) requestAddressCode(ctx context.Context, device record, req returnRequest) (any, error) {
	m, err := s.addressRequest(ctx, device, req.Address)
	if err != nil {
		return nil, err
	}
	recipient := m.app + "/" + m.address // each user has a budget, so several could flood one address
	if !s.byRecipient.IsOpen(recipient) {
		return nil, errMailsUsedUp
	}
	err = s.mailCode(m, req.Language)
	if err == nil {
		s.byRecipient.Allow(recipient)
	}
	return struct{}{}, err
}

func (s *Service) verifyAddress(ctx context.Context, device record, req returnRequest) (any, error) {
	m, err := s.addressRequest(ctx, device, req.Address)
	if err != nil {
		return nil, err
	}
	if err := s.useCode(ctx, m, req.Code); err != nil {
		return nil, err
	}
	err = s.changeAddress(ctx, device, m.address, req.Language)
	if err == email.ErrTaken {
		return nil, errAddressTaken
	}
	return struct{}{}, err
}

func (s *Service) removeAddress(ctx context.Context, device record, req returnRequest) (any, error) {
	return struct{}{}, s.changeAddress(ctx, device, "", req.Language)
}

// changeAddress sets or, with "", removes a user's address. The previous one gets a notice, because the thief of a
// device would do this too.
func (s *Service) changeAddress(ctx context.Context, device record, address, language string) error {
	old, err := s.cfg.Email.Address(ctx, device.app, device.user)
	if err != nil {
		return err
	}
	if address == "" {
		err = s.cfg.Email.Forget(ctx, device.app, device.user)
	} else {
		err = s.cfg.Email.Verify(ctx, device.app, device.user, address, device.credential().Stamp)
	}
	if err == nil {
		s.leaveInvitedAddress(ctx, device.app, device.user, address)
	}
	if err != nil || old == "" || old == address {
		return err
	}
	s.cfg.Tasks.Go(func() {
		ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), sendTimeout)
		defer cancel()
		notice := removalMail.to(old, language, s.cfg.Email.ChatURL(ctx, device.app))
		_ = s.cfg.Email.Send(ctx, device.app, notice) // package email reports an outage
	})
	return nil
}
