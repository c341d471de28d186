package sso

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// A trial login shows an operator what the provider sends and what the rules make of it. It signs
// nobody in and binds nobody. Its link has a ticket, because the rules are not public.

func (s *Service) ticket(app string, expires int64) string {
	h := hmac.New(sha256.New, s.cfg.Secret)
	fmt.Fprintf(h, "starling sso trial %q %d", app, expires)
	return fmt.Sprintf("%d-%.16x", expires, h.Sum(nil))
}

func (s *Service) checkTicket(app, ticket string) error {
	text, _, _ := strings.Cut(ticket, "-")
	expires, _ := strconv.ParseInt(text, 10, 64)
	if s.cfg.Cluster.AtSite() || !hmac.Equal([]byte(ticket), []byte(s.ticket(app, expires))) || s.cfg.Cluster.Now().Unix() > expires {
		return refused("the link of this trial has expired, or was opened at a site: run edge-node sso try again")
	}
	return nil
}

// try handles admin.TrySSO.
func (s *Service) try(ctx context.Context, p relay.Peer, a admin.SSOArgs) (string, error) {
	if s.cfg.Cluster.AtSite() {
		return "", wire.Errorf(wire.CodeForbidden, "a site cannot try single sign-on: use an ordinary node")
	}
	info, err := s.show(ctx, p, a)
	if err != nil {
		return "", err
	}
	page := info.URLs[0] + pageOf(a.App)
	ticket := s.ticket(a.App, s.cfg.Cluster.Clock.Latest().Add(loginTimeout).Unix())
	return page + "sso/start?" + url.Values{"trial": {ticket}, "return": {page}}.Encode(), nil
}

// finishTrial redeems the code of a trial, and returns its report.
func (s *Service) finishTrial(ctx context.Context, a peerop.LoginArgs, ticket string) (string, error) {
	if err := s.checkTicket(a.App, ticket); err != nil {
		return "", err
	}
	p, err := s.providerOf(ctx, a.App)
	if err != nil {
		return "", err
	}
	c, refreshToken, err := p.redeem(ctx, a)
	if err != nil {
		return "", err
	}
	lines := []string{"Result: " + s.verdict(ctx, a.App, p, c), "Requested scopes: " + strings.Join(p.Scopes, " ")}
	if a.App != directory.SystemApp && refreshToken == "" {
		lines = append(lines, fmt.Sprintf("No refresh token: people must sign in every %d hours, and a disabled account keeps access until then.", unrefreshableLifetime/time.Hour))
	}
	for _, m := range p.matches() {
		outcome := "matches"
		if !c.match(m) {
			outcome = fmt.Sprintf("does not match %q", c.values(m.Claim))
		}
		lines = append(lines, fmt.Sprintf("Rule %s=%s %s", m.Claim, m.Value, outcome))
	}
	received, _ := json.MarshalIndent(c, "", "  ") // it was decoded from JSON
	return strings.Join(append(lines, "", "Claims received:", string(received)), "\n"), nil
}

func (s *Service) verdict(ctx context.Context, app string, p *provider, c claims) string {
	if app == directory.SystemApp {
		session, err := s.consoleSession(p, c)
		if err != nil {
			return "refused: " + wire.AsError(err).Message
		}
		return fmt.Sprintf("signs in as %q, with the role %s", session.Name, strings.TrimSuffix(session.Role+"@"+session.App, "@"))
	}
	login, err := s.chatLogin(ctx, app, p, c, "")
	if err != nil {
		return "refused: " + wire.AsError(err).Message
	}
	if s.cfg.Access.CheckUser(app, login.User) == access.ErrSuspended {
		return fmt.Sprintf("refused: the user %q is suspended", login.User)
	}
	return fmt.Sprintf("signs in as %q", login.User)
}

const trialPage = `<!doctype html>
<html lang="en"><meta name="viewport" content="width=device-width"><meta name="color-scheme" content="light dark">
<title>Trial login</title><main><h1>Trial login</h1><p>Nobody was signed in.</p><pre>%s</pre></main></html>
`

func writeTrial(w http.ResponseWriter, report string) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	fmt.Fprintf(w, trialPage, html.EscapeString(report))
}
