package signin

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/web"
	"github.com/starling-im/starling/wire"
)

const (
	defaultInvitationLife = 7 * 24 * time.Hour
	// maxInvitationLife limits the time in which an invitation can be redeemed.
	maxInvitationLife = 30 * 24 * time.Hour
	// maxOriginBytes keeps a link small enough for a QR code.
	maxOriginBytes = 300
)

// patient waits for the uplink, which a site lacks just after it has joined. Other requests of clients do not.
var patient = retry.Policy{Delay: cluster.RetryDelay, MaxDelay: time.Second}

// Invitation describes a new sign-in.
type Invitation struct {
	App, User string
	// Home, if not empty, becomes the user's home.
	Home string
	// Life is the time in which it can be redeemed; 0 = the default.
	Life time.Duration
	// Signer is the fingerprint of the inviter's key. The sign-in ends if that is marked as leaked.
	Signer string
	// Provider is set if an identity provider has verified the user.
	Provider *Provider

	name, by string // a display name for the user, and who gives it
	sponsor  *sponsor
	external bool // see colleague
	channels []string
	first    bool   // see record.First
	address  string // see record.Address
	imported bool   // see invitee.Imported
}

// Invite stores an invitation, and returns its secret code.
func (s *Service) Invite(ctx context.Context, i Invitation) (string, error) {
	text, _, err := s.invite(ctx, i)
	return text, err
}

var errNarrowToken = wire.Errorf(wire.CodeForbidden,
	"an invitation gives all of a user's rights, so it needs a token with all scopes in all rooms")

func errChatPageOff(app string) error {
	return wire.Errorf(wire.CodeConflict, "the chat page of app %q is off: turn it on with `%s`", app,
		shellcmd.Format("edge-node apps set %s --chat-page", app))
}

// createInvitation handles admin.CreateInvitation.
func (s *Service) createInvitation(ctx context.Context, p relay.Peer, a admin.CreateInvitationArgs) (none admin.Invitation, _ error) {
	app, exists := s.cfg.Cluster.State().App(a.App)
	origin := strings.TrimSuffix(a.Origin, "/")
	switch u, err := url.Parse(origin); {
	case p.Lacks != 0 || p.Rooms != "":
		return none, errNarrowToken
	case err != nil || u.Host == "" || origin != "https://"+u.Host || len(origin) > maxOriginBytes:
		return none, wire.Errorf(wire.CodeBadRequest, "invalid origin %.100q: must be https://HOST or https://HOST:PORT", a.Origin)
	case exists && !app.Takes(origin):
		return none, wire.Errorf(wire.CodeConflict, "app %q does not accept the origin %s: add it with `%s`", a.App,
			origin, shellcmd.Format("edge-node apps set %s --origins", a.App))
	case exists && !app.ChatPage:
		return none, errChatPageOff(a.App)
	}
	text, rec, err := s.inviteNamed(ctx, Invitation{
		App: a.App, User: a.User, Home: a.Home, Life: time.Duration(a.ValidS) * time.Second, Signer: p.Signer, name: a.Name, by: query.CallerName(p),
	})
	if err != nil {
		return none, err
	}
	return admin.Invitation{User: a.User, ID: rec.id, URL: origin + web.ChatPath + url.PathEscape(a.App) + "/#invite=" + text, Expires: rec.Expires}, nil
}

// inviteNamed is invite, and then gives the user the invitation's name, if it has one.
func (s *Service) inviteNamed(ctx context.Context, i Invitation) (string, record, error) {
	text, rec, err := s.invite(ctx, i)
	if err != nil {
		return text, rec, err
	}
	if err := s.setName(ctx, i); err != nil {
		_ = s.remove(ctx, rec.ref) // nobody has its code
		return "", rec, err
	}
	return text, rec, nil
}

func (s *Service) setName(ctx context.Context, i Invitation) error {
	if i.name == "" {
		return nil
	}
	backend := s.cfg.Registry.As(relay.Peer{App: i.App, User: i.by, ActAs: true})
	update := admin.SetProfileArgs{User: i.User, Update: admin.ProfileUpdate{Name: &i.name}}
	_, err := admin.SetProfile.Call(ctx, backend, update)
	return err
}

func (s *Service) invite(request context.Context, i Invitation) (text string, rec record, err error) {
	if err := s.checkInvitation(i); err != nil {
		return "", rec, err
	}
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), requestTimeout)
	defer cancel()
	defer context.AfterFunc(request, cancel)()
	if s.cfg.Revocations.Reachable(i.App) && !s.cfg.Cluster.AtSite() { // a sign-out that this node has yet to receive would end it
		attempt, cancel := context.WithTimeout(ctx, signOutTimeout)
		_ = s.cfg.Revocations.Sync(attempt, i.App)
		cancel()
	}
	c := code{ref: ref{i.App, i.User, rand.Text()[:idLength]}, secret: rand.Text()}
	stamp := s.cfg.Access.Stamp(i.App, i.User)
	rec = record{
		ref: c.ref, Hash: c.hash(), Signer: i.Signer, Seen: stamp.Seen, salt: stamp.Salt,
		Created: max(s.cfg.Cluster.Now().UnixMilli(), stamp.Seen+1),
		Expires: s.cfg.Cluster.Clock.Latest().Add(cmp.Or(i.Life, defaultInvitationLife)).UnixMilli(),
		Undated: s.cfg.Cluster.Clock.Status().Doubtful(),
		First:   i.first, Address: i.address,
	}
	rec.External = s.cfg.Access.ExternalSince(i.App, i.User)
	if i.sponsor != nil {
		rec.Sponsor = encrypt(c.sponsorKey(), i.sponsor)
	}
	if i.sponsor != nil && i.first {
		rec.SponsorHash, rec.SponsorDevice = holderHash(i.User, i.sponsor.User), i.sponsor.ID
	}
	if i.Provider != nil {
		if rec.Provider, err = i.Provider.encrypt(c.providerKey()); err != nil {
			return "", rec, err
		}
	}
	if i.Home != "" { // a refused invitation must not move the user
		if records, _, _ := s.read(ctx, ref{app: i.App, user: i.User}, false); s.full(records, rec) {
			return "", rec, errFull
		}
	}
	if err := patient.Do(ctx, func() error { return s.setHome(ctx, i) }); err != nil {
		return "", rec, err
	}
	err = patient.Do(ctx, func() (err error) {
		if rec.Epoch, err = s.makeSpace(ctx, rec); err != nil {
			return err
		}
		if err := s.write(ctx, rec); err != errChanged { // only an earlier attempt can have used the ID
			return err
		}
		return nil
	})
	if err != nil {
		return "", rec, err
	}
	return s.format(c), rec, nil
}

func (s *Service) checkInvitation(i Invitation) error {
	switch {
	case i.App == directory.SystemApp:
		return wire.Errorf(wire.CodeBadRequest, "the system app %q has no invitations", i.App)
	case s.cfg.Access.ReservedForBot(i.App, i.User):
		return wire.Errorf(wire.CodeConflict, "the user ID %q is reserved for a bot: choose another", i.User)
	case i.Life > maxInvitationLife:
		return wire.Errorf(wire.CodeBadRequest, "an invitation can be valid for at most %d days", maxInvitationLife/(24*time.Hour))
	}
	_, err := s.signingKey(i.App)
	return cmp.Or(checkUserID(i.User), err, s.cfg.Access.CheckUser(i.App, i.User), s.cfg.Cluster.Require(directory.LevelDerivedLists, "inviting users"))
}

// setHome needs no uplink if the user has that home already.
func (s *Service) setHome(ctx context.Context, i Invitation) error {
	if i.Home == "" {
		return nil
	}
	if current, _ := s.cfg.Homes.HomeOf(ctx, i.App, i.User); current == i.Home {
		return nil
	}
	if site, _ := s.cfg.Cluster.State().Site(s.cfg.Cluster.Region); site.Limited && site.Name == i.Home {
		if err := s.cfg.ClaimLimited(ctx, i.App, []string{i.User}); err != nil {
			return err
		}
		return s.cfg.Directory.CatchUp(ctx)
	}
	choice := peerop.HomeChoice{User: i.User, Region: i.Home, At: s.cfg.Cluster.Now().UnixMilli()}
	unreachable, err := s.cfg.Homes.Store(ctx, peerop.StoreHomesArgs{App: i.App, Force: true, Homes: []peerop.HomeChoice{choice}})
	if len(unreachable) > 0 {
		return s.errCutOff(ref{app: i.App, user: i.User})
	}
	return err
}

var errFull = wire.Errorf(wire.CodeTooMany, "the user has %d devices, which is the limit: sign one out first", room.MaxSignIns)

// full reports whether next would displace a device. Only the user's own login may do that.
func (s *Service) full(records []record, next record) bool {
	ownLogin := next.Provider != "" || next.Used != 0
	return !ownLogin && len(records) >= room.MaxSignIns && !slices.ContainsFunc(records, func(rec record) bool { return rec.Used == 0 || !s.valid(rec) })
}

// makeSpace removes one sign-in of a user who is at the limit: one that has ended, or else the oldest
// invitation, or else the device that has been idle longest. It returns the inbox's epoch.
func (s *Service) makeSpace(ctx context.Context, next record) (epoch uint64, _ error) {
	records, epoch, err := s.read(ctx, ref{app: next.app, user: next.user}, true)
	if records = slices.DeleteFunc(records, func(rec record) bool { return rec.ref == next.ref }); len(records) < room.MaxSignIns {
		return epoch, err
	}
	if s.full(records, next) {
		return epoch, errFull
	}
	if i := slices.IndexFunc(records, func(rec record) bool { return !s.valid(rec) }); i >= 0 {
		return epoch, s.remove(ctx, records[i].ref)
	}
	return epoch, s.endSignIn(ctx, slices.MinFunc(records, func(a, b record) int { return cmp.Compare(a.Used, b.Used) }))
}
