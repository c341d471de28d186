package signin

import (
	"context"
	"encoding/base32"
	"encoding/json"
	"net/http"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/wire"
)

// This file has what the ways back into an account share: their requests, and the device that results.

// secretLength is that of rand.Text, which has 130 bits.
const secretLength = 26

// returnRequest is the body of any of returnActions.
type returnRequest struct {
	Secret, Nonce, Device string
	App, Address, Code    string
	// Language is that of a mail: "zh", or else English.
	Language string

	http *http.Request
}

// A returnAction returns the JSON of its response.
type returnAction func(*Service, context.Context, returnRequest) (any, error)

var returnActions = map[string]returnAction{
	"account":       ofDevice((*Service).describeAccount),
	"recovery-code": ofDevice((*Service).replaceRecoveryCode),
	"recover":       (*Service).recoverAccount,

	"methods":        (*Service).describeMethods,
	"mail-code":      (*Service).requestSignInCode,
	"mail-redeem":    (*Service).redeemSignInCode,
	"address-code":   ofDevice((*Service).requestAddressCode),
	"address-verify": ofDevice((*Service).verifyAddress),
	"address-remove": ofDevice((*Service).removeAddress),
}

// returnStatuses continues statuses.
var returnStatuses = map[*wire.Error]int{
	errNoRecovery: http.StatusUnauthorized,
	errUsesLogin:  http.StatusForbidden,

	errWrongCode:    http.StatusUnauthorized,
	errNoEmail:      http.StatusForbidden,
	errUnmailable:   http.StatusBadRequest,
	errAddressTaken: http.StatusConflict,
	errMailsUsedUp:  http.StatusConflict,
}

func (s *Service) serveReturn(w http.ResponseWriter, r *http.Request, handle returnAction) error {
	req := returnRequest{http: r}
	if json.NewDecoder(http.MaxBytesReader(w, r.Body, maxSignInRequestBytes)).Decode(&req) != nil {
		return errBadRequest
	}
	// A closed tab must not leave a used code without its device.
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), requestTimeout)
	defer cancel()
	result, err := handle(s, ctx, req)
	return respond(w, result, err)
}

// ofDevice returns an action that needs the secret of a signed-in device.
func ofDevice(handle func(*Service, context.Context, record, returnRequest) (any, error)) returnAction {
	return func(s *Service, ctx context.Context, req returnRequest) (any, error) {
		c, err := s.admit(req.http, req.Secret)
		if err != nil {
			return nil, err
		}
		device, _, err := s.readDevice(ctx, c)
		if err != nil {
			if c.unverified {
				s.byAddress.Allow(addressOf(req.http))
			}
			return nil, err
		}
		if err := s.cfg.Access.CheckUser(c.app, c.user); err != nil {
			return nil, err
		}
		return handle(s, ctx, device, req)
	}
}

// account is the response to the action of that name: how a user could return without the asking device.
type account struct {
	OtherDevices int  `json:"other_devices"`
	SingleSignOn bool `json:"single_sign_on,omitzero"`
	// Recovery means that the user can have a recovery code. RecoveryCreated is 0 unless they have one.
	Recovery        bool  `json:"recovery,omitzero"`
	RecoveryCreated int64 `json:"recovery_created_ms,omitzero"`
	// Email means that the user can verify an address, and EmailSignIn that it gets sign-in codes.
	Email       bool   `json:"email,omitzero"`
	EmailSignIn bool   `json:"email_sign_in,omitzero"`
	Address     string `json:"address,omitzero"`
}

func (s *Service) describeAccount(ctx context.Context, device record, _ returnRequest) (any, error) {
	var a account
	records, _, err := s.read(ctx, ref{app: device.app, user: device.user}, true)
	if err != nil {
		return nil, err
	}
	for _, rec := range records {
		if rec.id != device.id && rec.Used != 0 && s.valid(rec) {
			a.OtherDevices++
		}
	}
	err = s.refuseLoginDevice(ctx, device)
	a.SingleSignOn = err == errUsesLogin
	if err != nil && !a.SingleSignOn {
		return nil, err
	}
	if !s.cfg.Cluster.Supports(directory.LevelRelease07) {
		return a, nil
	}
	if !a.SingleSignOn {
		rec, err := s.readRecovery(ctx, device.app, device.user)
		if err != nil {
			return nil, err
		}
		if s.checkRecovery(rec) == nil {
			a.RecoveryCreated = rec.Created
		}
		a.Recovery, a.Email, a.EmailSignIn = true, s.hasEmail(ctx, device.app), s.signsInByEmail(ctx, device.app)
	}
	a.Address, err = s.cfg.Email.Address(ctx, device.app, device.user)
	if s.cfg.Cluster.AtSite() { // one that lacks the app's latest email settings must still offer a recovery code
		return a, nil
	}
	return a, err
}

// ownDevice is the response to a user who has returned. Its first four fields are those of redeem.
type ownDevice struct {
	App          string `json:"app"`
	User         string `json:"user"`
	Secret       string `json:"secret"`
	Token        string `json:"token"`
	RecoveryCode string `json:"recovery_code,omitzero"`
}

// addOwnDevice signs a device in for a user who has proved who they are. The same seed gives the same device, unless
// that was signed out. At the limit it displaces the longest-idle device, which the user has probably lost.
// The stamp must be from before the proof was checked, and have the one signer that the proof depends on.
func (s *Service) addOwnDevice(
	ctx context.Context, of ref, seed []byte, name string, stamp access.Stamp,
) (none ownDevice, _ error) {
	c := code{ref: ref{of.app, of.user, deriveText(seed, "id", idLength)}, secret: deriveText(seed, "device", secretLength)}
	now := s.cfg.Cluster.Now().UnixMilli()
	rec := record{
		ref: c.ref, Hash: c.hash(), Device: name, Seen: stamp.Seen, salt: stamp.Salt,
		Created: max(now, stamp.Seen+1), Used: now, Undated: s.cfg.Cluster.Clock.Status().Doubtful(),
	}
	rec.External = s.cfg.Access.ExternalSince(of.app, of.user)
	if len(stamp.Signers) > 0 {
		rec.Signer = stamp.Signers[0]
	}
	err := retries.Do(ctx, func() error {
		stored, err := s.readOne(ctx, c.ref, true)
		switch {
		case err != nil:
			return err
		case s.valid(stored):
			rec = stored
			return nil
		case s.revoked(rec):
			return ErrEnded
		}
		rec.version = stored.version
		rec.Epoch, err = s.makeSpace(ctx, rec)
		if err != nil {
			return err
		}
		return s.writeUse(ctx, rec)
	})
	if err != nil {
		return none, err
	}
	token, err := s.mint(rec, Provider{})
	return ownDevice{App: c.app, User: c.user, Secret: s.format(c), Token: token}, err
}

// deriveText returns text in the alphabet of rand.Text.
func deriveText(seed []byte, purpose string, length int) string {
	return base32.StdEncoding.EncodeToString(derive(seed, purpose))[:length]
}
