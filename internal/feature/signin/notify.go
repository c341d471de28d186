package signin

import (
	"context"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
)

// A device of a single sign-on gets notifications while its chat is closed, and so asks for no token. The node
// that is about to notify it asks the provider instead.

const (
	// ConfirmInterval is how long after its last answer a provider is not asked about a device again.
	ConfirmInterval = 5 * time.Minute
	// loginTextLife is how long after that answer notifications have texts.
	loginTextLife = 10 * time.Minute
	// loginPushLife is how long an unused device gets notifications without an answer. It covers a long weekend.
	loginPushLife = 4 * 24 * time.Hour
	// maxConfirmWait is how long a notification waits for the provider. A later answer counts for the next one.
	maxConfirmWait = 3 * time.Second
	// reconfirmInterval and reconfirmBurst limit the requests about one device to a provider that fails.
	reconfirmInterval, reconfirmBurst = time.Minute, 2
)

// MayNotify is like SignedIn, for a device that need not be in use. It returns true with access.ErrUnconfirmed
// if the device's provider has not confirmed the user for loginTextLife.
func (s *Service) MayNotify(app, user, id string) (bool, error) {
	ctx, r := s.cfg.Tasks.Context(), ref{app, user, id}
	rec, err := s.readOne(ctx, r, false)
	if err == nil && rec.version == 0 { // the nearest replica may be behind
		if rec, err = s.readOne(ctx, r, true); err != nil && s.cfg.Router.RoomCutOff(r.inbox()) && !s.atRemovedSite(r) {
			return true, access.ErrUnconfirmed
		}
	}
	if err != nil {
		return false, err
	}
	if rec.ProviderKey != nil && s.valid(rec) && !s.confirmedWithin(rec, ConfirmInterval) {
		result := make(chan record, 1)
		stale := rec
		s.cfg.Tasks.Go(func() { result <- s.reconfirm(stale) })
		select {
		case rec = <-result:
		case <-time.After(maxConfirmWait):
		}
	}
	switch {
	case !s.valid(rec):
		return false, nil
	case rec.Provider == "", s.confirmedWithin(rec, loginTextLife):
		return true, nil
	case s.age(max(rec.Used, rec.provider().Confirmed)) >= loginPushLife:
		return false, nil
	}
	return true, access.ErrUnconfirmed
}

func (s *Service) age(unixMilli int64) time.Duration {
	return s.cfg.Cluster.Clock.Latest().Sub(time.UnixMilli(unixMilli)).Abs()
}

func (s *Service) confirmedWithin(rec record, d time.Duration) bool {
	return s.age(rec.provider().Confirmed) < d
}

// provider returns the zero Provider if the record has no ProviderKey.
func (r record) provider() (p Provider) {
	if r.ProviderKey != nil {
		decrypt(r.ProviderKey, r.Provider, &p)
	}
	return p
}

// keepProviderKey adds the key of a device to its record, and reports whether that has changed.
func (s *Service) keepProviderKey(rec *record, device code) bool {
	if rec.Provider == "" || rec.ProviderKey != nil || !s.cfg.Cluster.Supports(directory.LevelRelease08) {
		return false
	}
	rec.ProviderKey = device.providerKey()
	return true
}

// reconfirm asks the provider about a device, and returns its newest record, or the zero record if it has ended.
// It does not count as a use of the device.
func (s *Service) reconfirm(stale record) record {
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), requestTimeout)
	defer cancel()
	unlock, err := s.lock(ctx, stale.ref)
	if err != nil {
		return stale
	}
	defer unlock()
	rec, err := s.readOne(ctx, stale.ref, true) // an older copy may have a refresh token that is used up
	if err != nil {
		return stale
	}
	was := rec.provider()
	if was.State == "" || s.confirmedWithin(rec, ConfirmInterval) || !s.byDevice.Allow(rec.app+"/"+rec.id) {
		return rec
	}
	p, err := s.confirm(ctx, Exchange{App: rec.app, User: rec.user, Provider: was})
	ctx, cancel = context.WithTimeout(s.cfg.Tasks.Context(), requestTimeout)
	defer cancel()
	if isEnded(err) {
		_ = s.endSignIn(ctx, rec) // otherwise the provider refuses the next request too
		return record{}
	}
	if state, err := p.encrypt(rec.ProviderKey); p.State != "" && p != was && err == nil {
		rec.Provider = state
		_ = s.replaceProvider(ctx, rec.ref, was, state) // the node that asked the provider remembers its answer
	}
	return rec
}

// replaceProvider stores the encrypted successor of a Provider, unless another node has replaced that.
func (s *Service) replaceProvider(ctx context.Context, r ref, was Provider, next string) error {
	return retries.Do(ctx, func() error {
		rec, err := s.readOne(ctx, r, true)
		if err != nil || rec.provider() != was {
			return err
		}
		rec.Provider = next
		return s.write(ctx, rec)
	})
}
