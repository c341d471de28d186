package signin

import (
	"context"
	"crypto/hmac"
	"encoding/json"
	"time"

	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/wire"
)

const (
	// deviceIdleLife is how long an unused device stays signed in.
	deviceIdleLife = 90 * 24 * time.Hour
	// copyLife is how long after a device's last recorded use a cut-off copy of its inbox admits it.
	copyLife = 7 * 24 * time.Hour
	// loginTokenLife limits the tokens of a single sign-on, whose provider is asked only for the next one.
	loginTokenLife = 10 * time.Minute
	// useInterval is how often the use of a device is written to its record.
	useInterval = 24 * time.Hour
	// loginRepeatWindow is how long the device of a single sign-on can repeat its first request.
	loginRepeatWindow = 5 * time.Minute
	// MaxProviderBytes limits a Provider as JSON.
	MaxProviderBytes = 8 << 10
)

// ErrEnded refuses a device for good.
var ErrEnded = wire.Errorf(wire.CodeUnauthenticated, "this device was signed out: sign in again")

// The refusals of an invitation. The page tells them apart by their codes.
var (
	errUsed     = wire.Errorf(wire.CodeConflict, "this invitation has already been used: ask for a new one")
	errExpired  = wire.Errorf(wire.CodeTokenExpired, "this invitation has expired: ask for a new one")
	errCanceled = wire.Errorf(wire.CodeUnauthenticated, "this invitation is no longer valid: ask for a new one")
)

// Provider is what a sign-in keeps for the identity provider that has verified its user.
type Provider struct {
	// State is opaque to this package.
	State string `json:"state,omitzero"`
	// Confirmed is when the provider last confirmed the user, in Unix milliseconds.
	Confirmed int64 `json:"confirmed,omitzero"`
	// Name, Picture and Home are claims of the device's tokens.
	Name    string `json:"name,omitzero"`
	Picture string `json:"picture,omitzero"`
	Home    string `json:"home,omitzero"`
}

func (p Provider) encrypt(key []byte) (string, error) {
	if text, _ := json.Marshal(p); len(text) > MaxProviderBytes {
		return "", wire.TooLarge("the identity provider's state", uint64(len(text)), MaxProviderBytes)
	}
	return encrypt(key, p), nil
}

// Exchange is the request for a token by a device that has a Provider, or for a notification to it.
type Exchange struct {
	App, User string
	Provider  Provider
	// ReadOnly means that the inbox is cut off, so that a changed Provider cannot be stored.
	ReadOnly bool
}

// ConfirmWith sets the function that approves each Exchange, one at a time for a device on this node.
// ErrEnded signs the device out, and after any other error the device retries. A result with a State is stored.
// Call it before the node runs.
func (s *Service) ConfirmWith(confirm func(context.Context, Exchange) (Provider, error)) {
	s.confirm = confirm
}

// redeem turns an invitation into a device. The secret depends on the device's nonce, so only that
// device can repeat the request.
func (s *Service) redeem(ctx context.Context, invitation code, nonce, name string) (device code, token string, err error) {
	device = code{ref: invitation.ref, secret: base64URL.EncodeToString(derive([]byte(invitation.secret), "device", nonce))}
	var p Provider
	var rec record
	err = retries.Do(ctx, func() (err error) {
		rec, err = s.readOne(ctx, invitation.ref, true)
		switch {
		case err != nil:
			return err
		case s.revoked(rec):
			return errCanceled
		case !s.valid(rec):
			return errExpired
		case hmac.Equal(rec.Hash, device.hash()) && (rec.Provider == "" || s.cfg.Cluster.Now().Sub(time.UnixMilli(rec.Created)) < loginRepeatWindow):
			decrypt(device.providerKey(), rec.Provider, &p) // the time limit keeps this from replacing the provider's confirmation
			return nil
		case rec.Used != 0 || !hmac.Equal(rec.Hash, invitation.hash()):
			return errUsed
		}
		if err := s.checkSponsor(ctx, invitation, rec); err != nil {
			return err
		}
		if err := s.accept(ctx, &rec); err != nil {
			return err
		}
		if decrypt(invitation.providerKey(), rec.Provider, &p) {
			rec.Provider = encrypt(device.providerKey(), p)
			s.keepProviderKey(&rec, device)
		}
		rec.Hash, rec.Device, rec.Sponsor = device.hash(), name, ""
		return s.writeUse(ctx, rec)
	})
	if err == nil {
		token, err = s.mint(rec, p)
	}
	return device, token, err
}

func (s *Service) writeUse(ctx context.Context, rec record) error {
	now := s.cfg.Cluster.Now()
	rec.Used, rec.Expires = now.UnixMilli(), now.Add(deviceIdleLife).UnixMilli()
	if rec.Provider != "" { // MayNotify uses this clock, which also counts an unconfirmed downtime
		rec.Used = s.cfg.Cluster.Clock.Latest().UnixMilli()
	}
	return s.write(ctx, rec)
}

// exchange returns a token for a device secret.
func (s *Service) exchange(ctx context.Context, c code) (string, error) {
	if s.cfg.Access.CheckUser(c.app, c.user) == access.ErrSuspended {
		if c.unverified { // anybody can make one up, and must not learn who is suspended
			return "", ErrEnded
		}
		return "", access.ErrSuspended
	}
	unlock, err := s.lock(ctx, c.ref)
	if err != nil {
		return "", err
	}
	defer unlock()
	rec, readOnly, err := s.readDevice(ctx, c)
	if err != nil {
		return "", err
	}
	var was, p Provider
	if rec.Provider != "" {
		if !decrypt(c.providerKey(), rec.Provider, &was) || s.confirm == nil {
			return "", wire.Errorf(wire.CodeUnavailable, "this node cannot ask the device's identity provider")
		}
		p, err = s.confirm(ctx, Exchange{c.app, c.user, was, readOnly})
	}
	// The provider may have used up the request's time, and may have replaced its refresh token.
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), readTimeout)
	defer cancel()
	hasNewKey := s.keepProviderKey(&rec, c)
	switch {
	case readOnly:
	case isEnded(err):
		_ = s.endSignIn(ctx, rec) // otherwise the provider refuses the next exchange too
	case err != nil:
		if state, tooLarge := p.encrypt(c.providerKey()); p.State != "" && p != was && tooLarge == nil {
			rec.Provider = state
			_ = s.write(ctx, rec) // the device retries anyway
		}
	case p != was:
		if rec.Provider, err = p.encrypt(c.providerKey()); err == nil {
			err = s.writeUse(ctx, rec)
		}
		if err == errChanged { // by a sign-out, or by another tab's exchange at another node
			_, _, err = s.readDevice(ctx, c)
		}
	case s.cfg.Cluster.Now().Sub(time.UnixMilli(rec.Used)) >= useInterval, hasNewKey, rec.Durable != s.isDurable(rec.ref):
		_ = s.writeUse(ctx, rec) // a full disk must not lock users out
	}
	if err != nil {
		return "", err
	}
	return s.mint(rec, p)
}

// isEnded compares by identity, because other errors have the same code.
func isEnded(err error) bool { return err != nil && wire.AsError(err) == ErrEnded }

// readDevice returns the record of a valid device. While the inbox is cut off, it uses any replica.
func (s *Service) readDevice(ctx context.Context, c code) (rec record, readOnly bool, err error) {
	matches := func() bool { return rec.Used != 0 && hmac.Equal(rec.Hash, c.hash()) }
	err = retries.Do(ctx, func() (err error) {
		if rec, err = s.readOne(ctx, c.ref, true); err != nil && s.cfg.Router.RoomCutOff(c.inbox()) {
			rec, _ = s.readOne(ctx, c.ref, false)
			recent := s.cfg.Cluster.Clock.Latest().Sub(time.UnixMilli(rec.Used)) < copyLife
			if readOnly = matches() && (recent || s.revoked(rec)); readOnly { // a replica that lacks the device may only be behind
				return nil
			}
		}
		return err
	})
	if err == nil && (!matches() || !s.valid(rec)) {
		if err = ErrEnded; !readOnly && matches() && s.revoked(rec) {
			_ = s.remove(ctx, c.ref) // the directory does not keep the reason for ever
		}
	}
	return rec, readOnly, err
}

// lock makes the tabs of a device take turns, because a provider's refresh token may work only once.
func (s *Service) lock(ctx context.Context, r ref) (unlock func(), _ error) {
	for {
		s.mu.Lock()
		done, busy := s.exchanging[r]
		if !busy {
			done = make(chan struct{})
			s.exchanging[r] = done
		}
		s.mu.Unlock()
		if !busy {
			return func() {
				s.mu.Lock()
				defer s.mu.Unlock()
				delete(s.exchanging, r)
				close(done)
			}, nil
		}
		select {
		case <-done:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (s *Service) mint(r record, p Provider) (string, error) {
	key, err := s.signingKey(r.app)
	if err != nil {
		return "", err
	}
	now := s.cfg.Cluster.Clock.Latest()
	claims := edge.Claims{User: r.user, SignIn: r.id, Name: p.Name, Picture: p.Picture, Home: p.Home, Expires: now.Add(s.cfg.TokenLife)}
	if r.Provider != "" {
		claims.Expires = now.Add(min(s.cfg.TokenLife, loginTokenLife))
	}
	claims.ExternalSince = max(r.External, s.cfg.Access.ExternalSince(r.app, r.user))
	if !r.Undated {
		claims.SignedIn = r.Created
	}
	// The sign-in is newer than the user's last revocation, so its token must be too, in whole seconds.
	if after := s.cfg.Access.RevokedAt(r.app, r.user).Add(time.Second); now.Before(after) {
		now = after
	}
	return edge.MintAt(key, claims, now)
}

// signingKey returns a key with all of a user's scopes. A limited site has only its own key.
func (s *Service) signingKey(name string) (edge.Key, error) {
	app, exists := s.cfg.Cluster.State().App(name)
	if !exists {
		return edge.Key{}, cluster.NoApp(name)
	}
	for _, k := range app.Keys {
		if grant.Lacking(k.Scopes)&^grant.ActAs == 0 {
			return edge.Key{ID: k.ID, App: name, Secret: k.Secret}, nil
		}
	}
	return edge.Key{}, wire.Errorf(wire.CodeConflict, "app %q needs a key with the scopes read, send and manage to sign tokens: create one", name)
}
