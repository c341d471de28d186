package push

import (
	"cmp"
	"context"
	"crypto/subtle"
	"encoding/json"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A browser may replace its subscription while no page is open, and its service worker has no token.
// The worker proves that it owns the device with the auth secret of the old subscription, which the
// push service never sees. That right is part of the device's record, and ends with it.

// RenewPattern is the route of [Service.ServeRenewal].
const RenewPattern = "POST /v1/push/renew"

const (
	// goneLife is how long a browser can renew a subscription that its push service has reported as
	// gone. A closed browser learns of the change only at its next start.
	goneLife = 30 * 24 * time.Hour
	// maxRenewalBytes limits the body of a request.
	maxRenewalBytes = 8 << 10
	// renewalInterval and renewalBurst limit the requests from one address.
	renewalInterval, renewalBurst = time.Second, 60
)

var (
	// errNotRenewable is the same for every reason, so that it reveals no users or devices.
	errNotRenewable = wire.Errorf(wire.CodeUnauthenticated,
		"no device has this subscription: register the new one with a token")
	errRenewalRate = wire.Errorf(wire.CodeRateLimited, "too many renewals from this address: retry in a second")
)

// renewal is the body of a request. Subscription is the JSON of a browser's PushSubscription.
type renewal struct {
	App          string `json:"app"`
	User         string `json:"user"`
	Device       string `json:"device"`
	OldAuth      string `json:"old_auth"`
	Subscription struct {
		Endpoint string `json:"endpoint"`
		Keys     struct {
			P256dh string `json:"p256dh"`
			Auth   string `json:"auth"`
		} `json:"keys"`
	} `json:"subscription"`
}

// ServeRenewal replaces the subscription of a Web Push device.
func (s *Service) ServeRenewal(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	err := s.serveRenewal(w, r)
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	e, status := wire.AsError(err), http.StatusServiceUnavailable
	switch e.Code {
	case wire.CodeUnauthenticated:
		status = http.StatusUnauthorized
	case wire.CodeBadRequest:
		status = http.StatusBadRequest
	case wire.CodeRateLimited:
		status = http.StatusTooManyRequests
	default: // the cause could show a stranger where an inbox is
		e = wire.Errorf(wire.CodeUnavailable, "cannot renew the subscription now: retry later")
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]string{"code": e.Code, "message": e.Message})
}

func (s *Service) serveRenewal(w http.ResponseWriter, r *http.Request) error {
	if from, _ := netip.ParseAddrPort(r.RemoteAddr); !s.renewals.Allow(from.Addr().String()) {
		return errRenewalRate
	}
	var a renewal
	if json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRenewalBytes)).Decode(&a) != nil {
		return wire.Errorf(wire.CodeBadRequest,
			"the body must be a JSON object of at most %d bytes with app, user, device, old_auth and subscription",
			maxRenewalBytes)
	}
	err := cmp.Or(checkName("app", a.App), checkName("user ID", a.User), checkName("device name", a.Device))
	if err != nil {
		return err
	}
	keys := a.Subscription.Keys
	next, err := provider.NewDevice(admin.PushRegistration{
		Provider: provider.WebPush, Address: a.Subscription.Endpoint, P256dh: keys.P256dh, Auth: keys.Auth,
	}, time.Time{})
	if err != nil {
		return wire.Errorf(wire.CodeBadRequest, "invalid subscription: %v", err)
	}
	ctx, cancel := context.WithTimeout(r.Context(), cluster.RequestTimeout)
	defer cancel()
	return s.renew(ctx, a, next)
}

// renew gives a device the address and keys of next. All that can end the device stays as it is.
func (s *Service) renew(ctx context.Context, a renewal, next provider.Device) error {
	if _, exists := s.cfg.Cluster.State().App(a.App); !exists || room.OfMesh(a.User) {
		return errNotRenewable
	}
	settings, enabled, err := s.settings(ctx, a.App)
	if !enabled {
		return cmp.Or[error](err, errNotRenewable)
	}
	devices, err := s.devices(ctx, a.App, a.User, settings.DeviceKey)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(devices, func(d device) bool { return d.name == a.Device })
	if i < 0 {
		return errNotRenewable
	}
	old := devices[i]
	d := old
	d.Provider, d.Address, d.P256dh, d.Auth = next.Provider, next.Address, next.P256dh, next.Auth
	d.Gone = time.Time{}
	repeated := old.Address == d.Address && old.hasSecret(d.Auth) // the first answer was lost
	if !repeated && !old.hasSecret(a.OldAuth) {
		return errNotRenewable
	}
	if err := s.checkRenewable(inboxOf(a.App, a.User), old); err != nil || repeated {
		return err
	}
	// The version makes the write fail if the device was removed since it was read.
	r := registration{app: a.App, user: a.User, key: settings.DeviceKey, device: d, displaces: displaced(devices, d)}
	_, err = s.store(ctx, r)
	return err
}

// hasSecret reports whether a browser's subscription has an auth secret, with or without padding.
func (d device) hasSecret(auth string) bool {
	own, given := strings.TrimRight(d.Auth, "="), strings.TrimRight(auth, "=")
	isBrowser := d.Provider == provider.WebPush || !d.Gone.IsZero()
	return isBrowser && subtle.ConstantTimeCompare([]byte(own), []byte(given)) == 1
}

// checkRenewable also refuses a device that a revocation has ended, but could not remove yet.
func (s *Service) checkRenewable(inbox room.ID, d device) error {
	revokedAt := s.cfg.Access.RevokedAt(inbox.App, ownerOf(inbox))
	if d.expired(s.cfg.Cluster.Now()) || !d.Registered.After(revokedAt) {
		return errNotRenewable
	}
	ended, err := s.revoked(inbox, d)
	if ended {
		return errNotRenewable
	}
	return err
}

// expired reports whether a device is gone, and can no longer be renewed.
func (d device) expired(now time.Time) bool { return !d.Gone.IsZero() && now.Sub(d.Gone) > goneLife }

// retire ends a device that its provider reports as gone. Of a browser, it keeps what a renewal needs.
func (s *Service) retire(ctx context.Context, app, user string, d device) {
	settings, enabled := s.cfg.Setup.Settings(app)
	if d.Provider != provider.WebPush || !enabled {
		s.removeGone(ctx, app, user, d)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	d.Provider, d.Address, d.P256dh, d.Gone = "", "", "", s.cfg.Cluster.Now().UTC()
	if err := s.write(ctx, app, user, settings.DeviceKey, d); err != nil && wire.Code(err) != wire.CodeConflict {
		s.cfg.Log.Debug("cannot record that a push device is gone", "app", app, "err", err)
	}
}

// removeExpired removes the records of browsers that were not renewed, since an inbox without any
// record costs push nothing. After a failure, the next read of the records tries again.
func (s *Service) removeExpired(st *inboxState) {
	inbox, now := st.key.ID, s.cfg.Cluster.Now()
	st.records.gone = slices.DeleteFunc(st.records.gone, func(d device) bool {
		expired := d.expired(now)
		if expired {
			s.cfg.Tasks.Go(func() { s.removeGone(s.cfg.Tasks.Context(), inbox.App, ownerOf(inbox), d) })
		}
		return expired
	})
}
