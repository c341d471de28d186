// Package signin keeps devices signed in without a backend.
//
// A sign-in is one encrypted record in its user's inbox. It begins as an invitation. Redeeming that
// gives a device a secret, which it exchanges for ordinary tokens. These name the sign-in, and the
// nodes at which they are in use watch its record. See docs/adr/0057-device-sign-ins.md.
//
// Colleagues are invited by link or by mail, and again until they accept (colleague.go, invitee.go).
// A user without a device returns with a recovery code (recovery.go) or a mailed code (mailcode.go).
//
// Its tests run on clusters, in test/mesh/access/signin_*.go.
package signin

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/keyring"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/revocations"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/e2ee"
	"github.com/starling-im/starling/internal/feature/email"
	"github.com/starling-im/starling/internal/feature/home"
	"github.com/starling-im/starling/internal/feature/home/localstore"
	"github.com/starling-im/starling/internal/feature/team"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/feature/usage/keylimit"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// requestTimeout limits the work for one request.
	requestTimeout = 8 * time.Second
	// readTimeout limits one read of an inbox.
	readTimeout = 3 * time.Second
)

// retries covers an election, a concurrent change and an inbox that is moving.
var retries = retry.Policy{Delay: cluster.RetryDelay, MaxDelay: time.Second, If: func(e *wire.Error) bool { return e.Retryable && e.OfflineSite == "" }}

// Config configures a Service.
type Config struct {
	Cluster     *cluster.Cluster
	Revocations *revocations.Mirror
	Access      Access
	Registry    *query.Registry
	Directory   *dirsync.Directory
	Router      *router.Router
	Hub         *relay.Hub
	Keyring     *keyring.Ring
	Homes       *home.Service
	E2EE        *e2ee.Service
	Email       *email.Service
	Team        *team.Service
	Local       *localstore.Store
	Tasks       *tasks.Group
	Log         *slog.Logger
	TokenLife   time.Duration
	Users       *usage.Users
	// Filter is filter.Service.Text, and Record is audit.Log.Record.
	Filter func(app, text string) (string, error)
	Record func(app string, e admin.AuditEntry)
	// ClaimLimited makes this node's limited site the home of new users.
	ClaimLimited func(ctx context.Context, app string, users []string) error
}

// Access is the part of access.Service that decides who may invite, and whether a sign-in is valid.
type Access interface {
	Register(access.Column)
	Stamp(app, user string, signers ...string) access.Stamp
	Check(access.Credential) error
	CheckUser(app, user string) error
	ReservedForBot(app, user string) bool
	ExternalSince(app, user string) int64
	MakeExternal(ctx context.Context, app, user, by string, channels []string) error
	CheckAdminMayInvite(ctx context.Context, app, user string) error
	HasSingleSignOn(app string) bool
	UsesSingleSignOn(ctx context.Context, app, user string) (bool, error)
	RevokedAt(app, user string) time.Time
	SignedOutAt(app, user string) int64
}

// Service serves invitations and device secrets.
type Service struct {
	cfg     Config
	confirm func(context.Context, Exchange) (Provider, error)
	queued  chan struct{} // holds a token after a sign-out was queued

	bySecret, byAddress, bySponsor *keylimit.Limiter

	byDevice    *keylimit.Limiter // see reconfirmInterval
	byRecipient *keylimit.Limiter
	codeMails   chan struct{} // holds a token for each sign-in code that is being mailed

	mu         sync.Mutex
	exchanging map[ref]chan struct{} // closed when the exchange ends
	untilLeak  context.Context       // ends when a key is marked as leaked
	leak       context.CancelFunc
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{
		cfg: cfg, queued: make(chan struct{}, 1), exchanging: map[ref]chan struct{}{},
		bySecret: keylimit.New(signInInterval, signInBurst), byAddress: keylimit.New(signInInterval, signInBurst), bySponsor: keylimit.New(sponsorInterval, sponsorBurst),
	}
	s.byRecipient, s.codeMails = keylimit.New(addressInterval, addressBurst), make(chan struct{}, maxConcurrentCodeMails)
	s.byDevice = keylimit.New(reconfirmInterval, reconfirmBurst)
	s.untilLeak, s.leak = context.WithCancel(context.Background())
	query.Handle(cfg.Registry, admin.CreateInvitation, s.createInvitation)
	query.Handle(cfg.Registry, admin.MailInvitation, s.mailInvitation)
	query.Handle(cfg.Registry, admin.ImportAddress, s.importAddress)
	cfg.Team.ReadInvitationsWith(s.invitationState)
	query.Handle(cfg.Registry, admin.SignIns, s.list)
	query.Handle(cfg.Registry, admin.EndSignIn, s.end)
	query.Handle(cfg.Registry, admin.RestoreSignIns, s.restore)
	cfg.Access.Register(access.Column{
		Kind: accessend.Invitations, Life: s.revocationLife, Unfinished: s.queuedSignOut,
		Steps: access.Steps{
			accessend.Disconnect: s.signOutUser,
			accessend.Suspension: s.signOutUser,
			accessend.Erasure:    s.releaseAddress,
		},
	})
	cfg.Access.Register(access.Column{Kind: accessend.RecoveryCodes})
	cfg.Directory.Watch(dirsync.Watcher{After: s.directoryChanged})
	return s
}

func checkUserID(user string) error {
	if (room.ID{App: user, Room: user}).Validate() != nil || room.OfMesh(user) {
		return wire.Errorf(wire.CodeBadRequest, "invalid user ID %.40q: must have 1 to %d bytes, no control characters, and not start with starling/", user, room.NameBytes)
	}
	return nil
}
