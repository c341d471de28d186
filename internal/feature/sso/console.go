package sso

import (
	"context"
	"net/http"
	"strings"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
)

// ServeConsole serves /console/sso/step. It calls signIn with the name and rights of a person whom the
// provider has authenticated.
func (s *Service) ServeConsole(w http.ResponseWriter, r *http.Request, step string, signIn func(peerop.ConsoleSession) error) {
	s.serve(w, r, directory.SystemApp, step, func(ctx context.Context, a peerop.LoginArgs, view string) (string, error) {
		session, err := s.finishConsoleLogin(ctx, a)
		if err != nil {
			return "", err
		}
		return "#/" + strings.TrimPrefix(view, "/"), signIn(session) // a route, and never a sign-in link
	})
}

func (s *Service) finishConsoleLogin(ctx context.Context, a peerop.LoginArgs) (none peerop.ConsoleSession, _ error) {
	p, err := s.providerOf(ctx, a.App)
	if err != nil {
		return none, err
	}
	c, _, err := p.redeem(ctx, a)
	if err != nil {
		return none, err
	}
	return s.consoleSession(p, c)
}

func (s *Service) consoleSession(p *provider, c claims) (none peerop.ConsoleSession, _ error) {
	name, err := c.user(p.UserClaim)
	if err != nil {
		return none, err
	}
	for _, r := range p.Roles {
		if app, _ := s.cfg.Cluster.State().App(r.App); c.match(r.SSOMatch) && app.Name == r.App && app.ID == p.AppIDs[r.App] {
			return peerop.ConsoleSession{Name: name, App: r.App, AppID: app.ID, Role: r.Role, Lacks: p.Lacks, Login: p.ID}, nil
		}
	}
	return none, refused("the account %.100q has no console role: none of its claims matches a --role of edge-node sso put%s", name, c.omittedGroups())
}
