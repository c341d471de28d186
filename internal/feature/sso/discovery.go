package sso

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
)

const (
	// providerTimeout limits the requests to a provider for one login or refresh.
	providerTimeout = 6 * time.Second
	// maxResponseBytes limits each response of a provider.
	maxResponseBytes = 256 << 10
)

// discover completes settings from the issuer's discovery document. The result is stored, so a node
// needs no provider to start.
func (s *Service) discover(ctx context.Context, app string, d *settings) (warnings []string, _ error) {
	var offers struct {
		Scopes      []string `json:"scopes_supported"`
		AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
	}
	found, err := oidc.NewProvider(oidc.ClientContext(ctx, s.clientFor(d.Issuer)), d.Issuer)
	if mismatch, ok := errors.AsType[*oidc.IssuerMismatchError](err); ok {
		return nil, invalid("the provider calls itself %.200q: use exactly that address as the issuer", mismatch.Discovered)
	}
	if err == nil {
		err = cmp.Or(found.Claims(&d.Endpoints), found.Claims(&offers))
	}
	if err != nil {
		return nil, invalid("node %s cannot read the OpenID configuration of %s: %.300q", s.cfg.Cluster.Node, d.Issuer, err.Error())
	}
	e := &d.Endpoints
	for _, address := range []string{e.AuthURL, e.TokenURL, e.JWKSURL, cmp.Or(e.UserInfoURL, d.Issuer)} {
		if u, err := url.Parse(address); err != nil || u.Scheme != "https" && !isIssuerHost(d.Issuer, u) {
			return nil, invalid("the OpenID configuration of %s has the endpoint %.200q, which is not an https URL", d.Issuer, address)
		}
	}
	e.Algorithms = slices.DeleteFunc(e.Algorithms, func(name string) bool { return name == "none" || strings.HasPrefix(name, "HS") })
	d.SecretInBody = d.ClientSecret == "" || len(offers.AuthMethods) > 0 && !slices.Contains(offers.AuthMethods, "client_secret_basic")
	return d.chooseScopes(app, offers.Scopes), nil
}

// chooseScopes sets the default scopes, or names the ones that the operator's choice lacks.
func (d *settings) chooseScopes(app string, offered []string) (warnings []string) {
	uses := func(claim string) bool {
		return d.UserClaim == claim || slices.ContainsFunc(d.matches(), func(m admin.SSOMatch) bool { return m.Claim == claim })
	}
	if len(d.Scopes) == 0 {
		d.Scopes = []string{oidc.ScopeProfile, oidc.ScopeEmail}
		// Without it, Entra gives no refresh token, and Keycloak's expires after 30 idle minutes.
		if app != directory.SystemApp && slices.Contains(offered, oidc.ScopeOfflineAccess) {
			d.Scopes = append(d.Scopes, oidc.ScopeOfflineAccess)
		}
		if uses("groups") && slices.Contains(offered, "groups") { // Dex and Okta send that claim only for its scope
			d.Scopes = append(d.Scopes, "groups")
		}
	}
	if !slices.Contains(d.Scopes, oidc.ScopeOpenID) {
		d.Scopes = slices.Insert(d.Scopes, 0, oidc.ScopeOpenID)
	}
	warnIfMissing := func(scope string, needed bool, effect string) {
		if needed && slices.Contains(offered, scope) && !slices.Contains(d.Scopes, scope) {
			warnings = append(warnings, fmt.Sprintf("--scopes lacks %s, so %s", scope, effect))
		}
	}
	warnIfMissing(oidc.ScopeOfflineAccess, app != directory.SystemApp, "people may have to sign in every 12 hours")
	warnIfMissing(oidc.ScopeEmail, uses("email"), "the provider may not send that claim")
	warnIfMissing("groups", uses("groups"), "the provider may not send that claim")
	warnIfMissing(oidc.ScopeProfile, d.NameClaim == "name" || uses("preferred_username"), "the provider may not send names")
	if uses("email") && isMicrosoft(d.Issuer) {
		warnings = append(warnings, "Entra ID verifies no address unless you add the optional claims email and xms_edov to the ID token")
	}
	return warnings
}

func isIssuerHost(issuer string, u *url.URL) bool {
	return strings.HasPrefix(issuer+"/", u.Scheme+"://"+u.Host+"/")
}

// clientFor returns a client that follows no redirect, since requests carry secrets.
func (s *Service) clientFor(issuer string) *http.Client {
	t := &transport{issuer: issuer, own: s.cfg.Transport, other: s.cfg.Outbound}
	return &http.Client{Transport: t, Timeout: providerTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// transport chooses between Config.Transport and Config.Outbound, and limits responses.
type transport struct {
	issuer     string
	own, other http.RoundTripper
}

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	next := t.other
	if isIssuerHost(t.issuer, r.URL) {
		next = t.own
	}
	response, err := next.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxResponseBytes)
	}
	return response, err
}
