package sso

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	settingsFormat = 1
	// maxInfoBytes limits the settings of one login with its redirect URIs, as JSON.
	maxInfoBytes = 48 << 10
	// defaultSiteGraceSeconds covers a week without an uplink that follows a long weekend.
	defaultSiteGraceSeconds = 10 * 24 * 60 * 60
)

// settings is the stored document. After a deletion it has no ID, but still a format, which tells a
// removed login from settings that a node has not received.
type settings struct {
	Format int `json:"format"`
	// ID is random. It changes whenever the existing sign-ins must end.
	ID string `json:"id,omitempty"`
	admin.SSOSettings
	Endpoints oidc.ProviderConfig `json:"endpoints"`
	// SecretInBody selects client_secret_post over client_secret_basic.
	SecretInBody bool `json:"secret_in_body,omitzero"`
	// AppIDs has the directory.App.ID of each app in Roles, so that a later app of that name is not included.
	AppIDs map[string]string `json:"app_ids,omitempty"`
	// Lacks are the scopes that the operator's key did not have. Console sessions lack them too.
	Lacks uint8 `json:"lacks,omitzero"`
	// Signer is the fingerprint of that key, and Salt was the app's directory.State.SignInSalt.
	Signer string `json:"signer,omitempty"`
	Salt   string `json:"salt,omitempty"`
	// Era rises when all bindings of users to accounts are released. It outlasts a deletion.
	Era uint64 `json:"era,omitzero"`
	// DeletedIssuer is the issuer of a deleted login.
	DeletedIssuer string `json:"deleted_issuer,omitempty"`
	// IssuerMAC is the result of Service.issuerMAC.
	IssuerMAC []byte `json:"issuer_mac,omitempty"`
}

func decodeSettings(_ string, value []byte) (d settings, _ error) {
	if json.Unmarshal(value, &d) != nil || d.Format != settingsFormat {
		return settings{}, fmt.Errorf("the single sign-on settings are damaged or have format %d; this release supports format %d", d.Format, settingsFormat)
	}
	return d, nil
}

func (d *settings) info(app string) admin.SSOInfo {
	info := admin.SSOInfo{SSOSettings: d.SSOSettings}
	info.ClientSecret = ""
	for _, origin := range d.URLs {
		info.RedirectURIs = append(info.RedirectURIs, redirectURI(origin, app))
	}
	return info
}

func (d *settings) sameClient(other *settings) bool {
	return d.Issuer == other.Issuer && d.ClientID == other.ClientID
}

// lacksRule reports whether a chat's login does not say whom it admits, which releases up to 0.7.0 allowed.
func (d *settings) lacksRule() bool { return len(d.Allow) == 0 && !d.Everyone }

// LoginWithoutRule returns the settings of an app's login, without its secret, if it admits only existing users.
func (s *Service) LoginWithoutRule(app string) (_ admin.SSOSettings, ok bool) {
	p, ok := s.providers.Get(app)
	if !ok || app == directory.SystemApp || !p.lacksRule() || s.validID(app, &p.settings) == "" {
		return admin.SSOSettings{}, false
	}
	return p.info(app).SSOSettings, true
}

func (s *Service) show(ctx context.Context, _ relay.Peer, a admin.SSOArgs) (none admin.SSOInfo, _ error) {
	if _, ok := s.cfg.Cluster.State().App(a.App); !ok {
		return none, cluster.NoApp(a.App)
	}
	p, err := s.providerOf(ctx, a.App)
	if err != nil {
		return none, err
	}
	return p.info(a.App), nil
}

func (s *Service) delete(ctx context.Context, p relay.Peer, a admin.SSOArgs) (none struct{}, _ error) {
	if err := s.checkWrite(a.App); err != nil {
		return none, err
	}
	if _, err := s.show(ctx, p, a); err != nil && err != errRevoked {
		return none, err
	}
	return none, s.providers.Update(ctx, a.App, func(d *settings) error {
		*d = settings{Format: settingsFormat, Era: d.Era, DeletedIssuer: cmp.Or(d.Issuer, d.DeletedIssuer)}
		return nil
	})
}

func (s *Service) put(ctx context.Context, p relay.Peer, a admin.PutSSOArgs) (none admin.SSOInfo, _ error) {
	d := settings{Format: settingsFormat, SSOSettings: a.Settings, Lacks: uint8(p.Lacks), Signer: p.Signer}
	d.Salt, d.IssuerMAC = s.cfg.Cluster.State().SignInSalt(a.App), s.issuerMAC(a.App, d.Issuer)
	prepare := s.prepareChat
	if a.App == directory.SystemApp {
		prepare = s.prepareConsole
	}
	if err := cmp.Or(s.checkWrite(a.App), prepareClient(&d), prepare(&d), s.checkSeparateClient(a.App, &d)); err != nil {
		return none, err
	}
	if encoded, _ := json.Marshal(d.info(a.App)); len(encoded) > maxInfoBytes { // only strings and numbers
		return none, wire.TooLarge("the configuration", uint64(len(encoded)), maxInfoBytes)
	}
	warnings, err := s.discover(ctx, a.App, &d)
	if err != nil {
		return none, err
	}
	info := d.info(a.App)
	err = s.providers.Update(ctx, a.App, func(old *settings) error {
		if err := d.checkReplaces(old); err != nil && a.App != directory.SystemApp {
			return err
		}
		d.ID = rand.Text()
		sameRights := slices.Equal(d.Roles, old.Roles) && maps.Equal(d.AppIDs, old.AppIDs) && (len(d.Roles) == 0 || d.Lacks == old.Lacks)
		if s.validID(a.App, old) != "" && d.sameClient(old) && d.UserClaim == old.UserClaim && sameRights {
			d.ID = old.ID
		}
		if info.Warnings = warnings; a.App != directory.SystemApp && s.binds() {
			info.Warnings = slices.Concat(warnings, d.inheritBindings(old, s.cfg.Cluster.Clock.Latest()))
		}
		*old = d
		return nil
	})
	return info, err
}

// inheritBindings keeps the bindings of users to accounts, and says what a new issuer does to them. Where
// subjects are the user IDs, a login that was deleted leaves none to its successor.
func (d *settings) inheritBindings(old *settings, now time.Time) (warnings []string) {
	switch d.Era = old.Era; {
	case cmp.Or(old.Issuer, old.DeletedIssuer, d.Issuer) == d.Issuer:
		return nil
	case old.DeletedIssuer != "" && d.UserClaim == "sub":
		d.beginEra(now)
		return []string{"the issuer is new: an account gets the existing user whose ID is its subject"}
	}
	return []string{"the issuer is new, so existing users are refused until you run edge-node sso transfer or edge-node sso release --all"}
}

// beginEra releases all bindings. An era is a time, so that it follows those that a restore has undone.
func (d *settings) beginEra(now time.Time) { d.Era = max(d.Era+1, uint64(now.UnixMilli())) }

// checkReplaces refuses what a forgotten flag would do to a chat's login. old is the zero value for the first.
func (d *settings) checkReplaces(old *settings) error {
	switch {
	case d.lacksRule() && (!old.lacksRule() || !d.sameClient(old)):
		return invalid("the login must say who may sign in: pass --allow CLAIM=VALUE, such as groups=staff, " +
			"or --allow everyone to admit every account of the provider")
	case old.UserClaim != "" && old.UserClaim != d.UserClaim:
		return wire.Errorf(wire.CodeConflict, "the user claim %.100q would give all users new IDs: keep %q, or delete the login first", d.UserClaim, old.UserClaim)
	}
	return nil
}

func (s *Service) checkWrite(app string) error {
	if _, ok := s.cfg.Cluster.State().App(app); !ok {
		return cluster.NoApp(app)
	}
	if s.cfg.Cluster.AtSite() {
		return wire.Errorf(wire.CodeForbidden, "a site cannot change single sign-on: use an ordinary node")
	}
	return s.cfg.Cluster.Require(directory.LevelDerivedLists, "single sign-on")
}

// checkSeparateClient keeps the console's client secret out of apps' stores, which sites receive.
func (s *Service) checkSeparateClient(app string, d *settings) error {
	for _, other := range s.cfg.Cluster.State().Apps() {
		if p, ok := s.providers.Get(other.Name); ok && (app == directory.SystemApp) != (other.Name == directory.SystemApp) && p.sameClient(d) {
			return wire.Errorf(wire.CodeConflict, "the console and a chat cannot share the client %.100q, because sites receive the chat's secret: register a second client", d.ClientID)
		}
	}
	return nil
}

func invalid(format string, args ...any) error {
	return wire.Errorf(wire.CodeBadRequest, format, args...)
}

// prepareClient checks and completes the settings that all logins have.
func prepareClient(d *settings) error {
	d.Issuer = strings.TrimSuffix(d.Issuer, "/.well-known/openid-configuration")
	u, err := url.Parse(d.Issuer)
	switch {
	case err != nil || u.Host == "" || u.User != nil || u.RawQuery != "",
		u.Scheme != "https" && (u.Scheme != "http" || !slices.Contains([]string{"localhost", "127.0.0.1", "::1"}, u.Hostname())):
		return invalid("invalid issuer %.200q: must be an https URL, or http with a loopback address", d.Issuer)
	case d.ClientID == "" || len(d.URLs) == 0:
		return invalid("single sign-on needs a client ID, and a URL at which browsers reach the cluster")
	}
	for i, address := range d.URLs {
		u, err := url.Parse(address)
		if err != nil || u.Scheme != "https" || u.Host == "" || strings.Trim(u.Path, "/") != "" {
			return invalid("invalid URL %.200q: use https://HOST or https://HOST:PORT", address)
		}
		d.URLs[i] = originOf(u)
	}
	if !slices.Contains([]string{"", "none", "consent", "login", "select_account"}, d.Prompt) {
		return invalid("invalid prompt %.40q: must be none, consent, login or select_account", d.Prompt)
	}
	d.UserClaim = cmp.Or(d.UserClaim, "sub")
	if slices.ContainsFunc(d.matches(), func(m admin.SSOMatch) bool { return m.Claim == "" || m.Value == "" }) {
		return invalid("each rule needs a claim and a value")
	}
	return nil
}

func (d *settings) matches() []admin.SSOMatch {
	all := slices.Clone(d.Allow)
	for _, r := range d.Roles {
		all = append(all, r.SSOMatch)
	}
	return all
}

func (s *Service) prepareChat(d *settings) error {
	d.SiteGraceSeconds = cmp.Or(d.SiteGraceSeconds, defaultSiteGraceSeconds)
	switch {
	case len(d.Roles) > 0:
		return invalid("an app's login cannot give console roles: set up the console's own login")
	case d.Everyone && len(d.Allow) > 0:
		return invalid("a login that admits everyone cannot have allow rules too: pass only one of the two")
	case d.Everyone:
		return s.cfg.Cluster.Require(directory.LevelRelease08, "a login that admits everyone")
	}
	return nil
}

func (s *Service) prepareConsole(d *settings) error {
	hasGrace := d.SiteGraceSeconds != 0 || d.OutageGraceSeconds != 0
	if d.NameClaim+d.HomeClaim != "" || !d.lacksRule() || hasGrace {
		return invalid("the console's login has no name claim, home claim, allow rule or grace period")
	}
	d.AppIDs = map[string]string{}
	for _, r := range d.Roles {
		app, exists := s.cfg.Cluster.State().App(r.App)
		switch {
		case !slices.Contains([]string{admin.ConsoleRoleAdmin, admin.ConsoleRoleModerator, admin.ConsoleRoleReadOnly}, r.Role):
			return invalid("invalid role %.40q: must be admin, moderator or read-only", r.Role)
		case r.Role == admin.ConsoleRoleModerator && r.App == "":
			return invalid("the role moderator requires an app")
		case r.App != "" && !exists || r.App == directory.SystemApp:
			return cluster.NoApp(r.App)
		}
		d.AppIDs[r.App] = app.ID
	}
	return nil
}
