package signin

import (
	"cmp"
	"context"
	"crypto/hmac"
	"encoding/json"
	"io"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/wire"
)

// Pattern has the routes of [Service.ServeHTTP].
const Pattern = "POST /v1/sign-in/{action}"

const (
	// maxSignInRequestBytes limits the body of a request.
	maxSignInRequestBytes = 4 << 10
	minNonceBytes         = 16
	// maxDeviceNameBytes limits the name that a device gives itself.
	maxDeviceNameBytes = 128
	// signInInterval and signInBurst limit the requests with one secret, and those with made-up
	// secrets from one address. The latter do not affect the real devices at that address.
	signInInterval, signInBurst = time.Second, 60
)

var (
	errInvalid    = wire.Errorf(wire.CodeUnauthenticated, "the invitation or device secret is not valid: check that it is complete, or sign in again")
	errBadRequest = wire.Errorf(wire.CodeBadRequest, "the body must be a JSON object with secret and, to redeem it, a random nonce of at least %d bytes and a device name of at most %d without control characters", minNonceBytes, maxDeviceNameBytes)
	errNoAction   = wire.Errorf(wire.CodeNotFound, "unknown action: must be redeem, token, link, invite, end or another in the guide to sign-ins")
	errTooOften   = wire.Errorf(wire.CodeRateLimited, "too many sign-in requests: retry in a second")
)

// statuses has the refusals that this package has decided. Any other error gets 503, so that no failure
// makes a device give up.
var statuses = map[*wire.Error]int{
	errBadRequest: http.StatusBadRequest, errNoAction: http.StatusNotFound, errTooOften: http.StatusTooManyRequests,
	errInvalid: http.StatusUnauthorized, ErrEnded: http.StatusUnauthorized, access.ErrSuspended: http.StatusUnauthorized,
	errUsed: http.StatusUnauthorized, errExpired: http.StatusUnauthorized, errCanceled: http.StatusUnauthorized,
	errLinkOfLogin: http.StatusForbidden, errNoInvites: http.StatusForbidden, errNoChatPage: http.StatusForbidden, errBadName: http.StatusBadRequest,
	errOnlyAdmins: http.StatusForbidden, errBadAddress: http.StatusBadRequest, errNoInvitee: http.StatusNotFound,
	errBadList: http.StatusBadRequest, errLevelTooLow: http.StatusConflict, errBadChannels: http.StatusNotFound,
	errTooManyNew: http.StatusTooManyRequests, errDailyLimit: http.StatusConflict, errFull: http.StatusConflict,
}

// SignedOutCookie marks a browser whose user has ended a single sign-on. The session at the provider
// goes on, so the next login must ask who is there.
func SignedOutCookie(maxAge int) *http.Cookie {
	return &http.Cookie{Name: "__Host-starling-signed-out", Value: "1", MaxAge: maxAge, Path: "/", Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode}
}

// ServeHTTP serves devices. Secrets are in the body, which proxies do not log.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Content-Type", "application/json")
	if err := s.serve(w, r); err != nil {
		e := wire.AsError(err)
		w.WriteHeader(cmp.Or(statuses[e], returnStatuses[e], http.StatusServiceUnavailable))
		body := map[string]string{"code": e.Code, "message": e.Message}
		if e.Reason != "" {
			body["reason"] = e.Reason
		}
		_ = json.NewEncoder(w).Encode(body)
	}
}

func (s *Service) serve(w http.ResponseWriter, r *http.Request) error {
	if handle, ok := returnActions[r.PathValue("action")]; ok {
		return s.serveReturn(w, r, handle)
	}
	if r.PathValue("action") == "read-list" {
		return s.serveList(w, r)
	}
	var body struct {
		Secret, Nonce, Device, Name, Email, Renew, Language string

		External bool
		Channels []string
	}
	if json.NewDecoder(http.MaxBytesReader(w, r.Body, maxSignInRequestBytes)).Decode(&body) != nil {
		return errBadRequest
	}
	c, err := s.admit(r, body.Secret)
	if err != nil {
		return err
	}
	succeeded := false
	defer func() {
		if c.unverified && !succeeded {
			s.byAddress.Allow(addressOf(r))
		}
	}()
	// A closed tab must not interrupt the replacement of a refresh token.
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), requestTimeout)
	defer cancel()
	switch r.PathValue("action") {
	case "redeem":
		if err := checkNewDevice(body.Nonce, body.Device); err != nil {
			return err
		}
		device, token, err := s.redeem(ctx, c, body.Nonce, body.Device)
		return respond(w, map[string]string{"app": c.app, "user": c.user, "secret": s.format(device), "token": token}, err)
	case "token":
		token, err := s.exchange(ctx, c)
		if succeeded = err == nil; succeeded {
			w.Header().Set("Content-Type", "text/plain")
			_, _ = io.WriteString(w, token)
		}
		return err
	case "link":
		invitation, err := s.linkDevice(ctx, c)
		return respond(w, invitation, err)
	case "invite":
		invitation, err := s.inviteColleague(ctx, c, colleague{
			name: body.Name, address: body.Email, user: body.Renew, nonce: body.Nonce, language: body.Language,
			external: body.External, channels: body.Channels,
		})
		return respond(w, invitation, err)
	case "end":
		_, err = s.removeIf(ctx, c.ref, func(rec record) bool {
			isDevice := hmac.Equal(rec.Hash, c.hash())
			if isDevice && rec.Provider != "" {
				http.SetCookie(w, SignedOutCookie(int(deviceIdleLife.Seconds())))
			}
			return isDevice
		})
		if err == nil {
			w.WriteHeader(http.StatusNoContent)
		}
		return err
	}
	return errNoAction
}

func checkNewDevice(nonce, name string) error {
	if len(nonce) < minNonceBytes || len(name) > maxDeviceNameBytes || strings.ContainsFunc(name, unicode.IsControl) {
		return errBadRequest
	}
	return nil
}

// respond writes a result unless there is an error, which it returns.
func respond(w http.ResponseWriter, result any, err error) error {
	if err == nil {
		_ = json.NewEncoder(w).Encode(result)
	}
	return err
}

// admit returns the code of a request if this cluster has issued it, and applies the rate limits.
func (s *Service) admit(r *http.Request, secret string) (code, error) {
	if err := s.checkReady(); err != nil {
		return code{}, err
	}
	c, genuine := s.parse(secret)
	app, knownApp := s.cfg.Cluster.State().App(c.app)
	if err := s.cfg.Revocations.Ready(c.app); err != nil {
		return c, err
	}
	wellFormed := len(c.id) == idLength && checkUserID(c.user) == nil
	c.unverified = !genuine && app.KeptSignIns && wellFormed // the cluster of a backup may have made its tag
	switch {
	case !knownApp && c.app != "" && s.cfg.Cluster.AtSite():
		return c, wire.Errorf(wire.CodeUnavailable, "this site does not serve the app: use another node")
	case genuine && s.bySecret.Allow(secret+strconv.FormatBool(r.PathValue("action") == "end")): // a copy of the secret must not prevent its end
		return c, nil
	case c.unverified && s.byAddress.IsOpen(addressOf(r)) && s.bySecret.Allow(secret): // serve counts a failure
		return c, nil
	case !genuine && !c.unverified && s.byAddress.Allow(addressOf(r)):
		return c, errInvalid
	}
	return c, errTooOften
}

func addressOf(r *http.Request) string {
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	return from.Addr().String()
}
