package sso

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/signin"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// handOverTimeout is how long the page may take to load and to redeem a finished login.
const handOverTimeout = 2 * time.Minute

// reservedPrefixes start the IDs of the console's users, of webhooks, and of imported users who have no account.
var reservedPrefixes = []string{peerop.ConsoleUserPrefix, admin.WebhookUserPrefix, "slack:", "mattermost:"}

// ServeChat serves /chat/app/sso/step.
func (s *Service) ServeChat(w http.ResponseWriter, r *http.Request, app, step string) {
	s.serve(w, r, app, step, func(ctx context.Context, a peerop.LoginArgs, view string) (string, error) {
		login, err := query.Call(ctx, s.cfg.Registry, s.loginNode(app), peerop.FinishLogin, a)
		if err != nil {
			return "", err
		}
		signer := login.Signer
		login.Signer = ""
		proven := login
		login.Proof = nil
		invitation := signin.Invitation{App: app, User: login.User, Home: login.Home, Life: handOverTimeout, Signer: signer, Provider: new(stored(login))}
		code, err := s.cfg.SignIns.Invite(ctx, invitation)
		if err != nil && login.Home != "" {
			s.cfg.Log.Info("cannot sign a user in with the claimed home; trying without it", "app", app, "err", err)
			invitation.Home = ""
			code, err = s.cfg.SignIns.Invite(ctx, invitation)
		}
		if err == nil && proven.Proof != nil {
			proven.RefreshToken = ""
			_, err = query.Call(ctx, s.cfg.Registry, s.loginNode(app), peerop.BindLogin, peerop.RefreshLoginArgs{App: app, Login: proven})
		}
		if view != "" {
			view = "?room=" + url.QueryEscape(view)
		}
		return view + "#login=" + code, err
	})
}

// stored returns a login as its device keeps it.
func stored(login peerop.Login) signin.Provider {
	state, _ := json.Marshal(login) // only strings and numbers
	return signin.Provider{State: string(state), Confirmed: login.Confirmed, Name: login.Name, Home: login.Home}
}

// finishChatLogin handles peerop.FinishLogin.
func (s *Service) finishChatLogin(ctx context.Context, _ relay.Peer, a peerop.LoginArgs) (none peerop.Login, _ error) {
	p, err := s.providerOf(ctx, a.App)
	if err != nil {
		return none, err
	}
	c, refreshToken, err := p.redeem(ctx, a)
	if err != nil {
		return none, err
	}
	login, err := s.chatLogin(ctx, a.App, p, c, refreshToken)
	if err != nil {
		return none, err
	}
	if !login.Bound && s.binds() {
		login.Proof = s.proofOf(a.App, login)
	}
	login.Signer = p.Signer
	return login, nil
}

// chatLogin returns the login of a person whom the provider has just authenticated.
func (s *Service) chatLogin(ctx context.Context, app string, p *provider, c claims, refreshToken string) (login peerop.Login, _ error) {
	user, err := c.user(p.UserClaim)
	if err == nil {
		login, err = s.admit(p, c, user, refreshToken)
	}
	if err == nil {
		err = s.checkUser(app, user)
	}
	if err == nil {
		err = s.identify(ctx, app, p, &login)
	}
	if err == nil && login.User != user {
		err = s.checkUser(app, login.User)
	}
	if err == nil && p.lacksRule() && !login.Bound {
		err = s.checkExisting(ctx, app, login.User)
	}
	return login, err
}

// existingUserRecords are the collections that show that a user was once bound, invited or imported. An inbox
// alone does not, because anybody can write to an unused ID.
var existingUserRecords = []string{room.RecordProfile, room.RecordAccount, room.RecordSignIns, room.RecordInvitation}

// checkExisting refuses a user who is new to an app.
func (s *Service) checkExisting(ctx context.Context, app, user string) error {
	ctx, cancel := context.WithTimeout(ctx, bindingTimeout)
	defer cancel()
	return retries.Do(ctx, func() error {
		for _, collection := range existingUserRecords {
			if e, _, err := s.readRecord(ctx, app, user, collection, ""); err != nil || e.Content != "" {
				return err
			}
		}
		return refused("the account %.140q is new to this chat, whose login admits only existing users: "+
			"an operator can admit others with edge-node sso put --allow", user)
	})
}

// admit returns the login for fresh claims, if the settings allow the user in.
func (s *Service) admit(p *provider, c claims, user, refreshToken string) (_ peerop.Login, err error) {
	if len(p.Allow) > 0 && !slices.ContainsFunc(p.Allow, c.match) {
		err = refused("the account %.140q may not use this chat: ask its administrator for access%s", user, c.omittedGroups())
	}
	return peerop.Login{
		Settings: p.ID, Subject: c.text("sub"), RefreshToken: refreshToken, User: user, Name: c.text(p.NameClaim), Home: c.text(p.HomeClaim),
		Confirmed: s.cfg.Cluster.Clock.Latest().UnixMilli(), SiteGraceSeconds: p.SiteGraceSeconds,
		OutageGraceSeconds: p.OutageGraceSeconds,
	}, err
}

func (s *Service) checkUser(app, user string) error {
	if (room.ID{App: user, Room: "-"}).Validate() != nil {
		return refused("invalid user ID %.140q: must be 1 to %d bytes of NFC text without control characters", user, room.NameBytes)
	}
	reserved, err := s.cfg.Access.IsBotOrGuest(app, user)
	if reserved || room.OfMesh(user) || user == directory.SystemApp ||
		slices.ContainsFunc(reservedPrefixes, func(prefix string) bool { return strings.HasPrefix(user, prefix) }) {
		return refused("the user ID %q is reserved for a bot, a guest or the system", user)
	}
	return err
}
