// Package incoming serves incoming webhooks: secret URLs that post messages in Slack's format to one room.
//
// An app's webhooks are one document in the app store, with only hashes of their secrets, so any node
// checks a URL in memory. Each webhook posts as a user of its own, whose profile has its name and avatar.
// Its deletion is also in the revocation log, so that no restore or recovery brings it back. A webhook whose
// URL is revoked for another reason stays listed, until an admin takes it over or deletes it.
//
// Its tests run on clusters, in test/mesh/access/incoming_test.go.
package incoming

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"log/slog"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/revocations"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/feature/usage/keylimit"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// format is the version of the stored document.
const format = 1

// Config configures a Service.
type Config struct {
	Cluster     *cluster.Cluster
	Revocations *revocations.Mirror
	Access      Access
	Registry    *query.Registry
	Router      *router.Router
	Store       *appstore.Store
	Usage       *usage.Meter
	Log         *slog.Logger
	// ShowRoom is rooms.Service.Show.
	ShowRoom func(ctx context.Context, id room.ID, after, reader string) (admin.RoomShown, error)
	// Filter is filter.Service.Text.
	Filter func(app, text string) (string, error)
}

// Access is the part of access.Service that decides whether a webhook's URL is valid.
type Access interface {
	Register(access.Column)
	StampFor(ctx context.Context, p relay.Peer) (access.Stamp, error)
	Check(access.Credential) error
	IsRemoved(access.Credential) bool
}

// Service manages incoming webhooks and serves their URLs.
type Service struct {
	cfg                       Config
	stored                    *appstore.Document[document, map[string]webhook] // the view is by ID
	posts, creations, lookups *keylimit.Limiter
	messages                  *keylimit.Limiter
	batches                   batches
	rateNotices               cache[struct{}] // the webhooks whose room has a recent notice
	parsing                   chan struct{}   // a semaphore, which bounds the memory of all posts
	channels                  cache[bool]     // see isForOthers
	rosters                   cache[roster]
	revoked                   chan struct{} // holds a token after a revocation that may have ended a webhook
}

// document is the stored form of an app's webhooks, oldest first.
type document struct {
	Format   int       `json:"v"`
	Webhooks []webhook `json:"webhooks"`
}

type webhook struct {
	ID      string `json:"id"`
	Hash    []byte `json:"hash"` // of its secret
	Room    string `json:"room"`
	Created int64  `json:"created"`
	Creator string `json:"creator,omitzero"` // "" = the app's backend
	access.Stamp

	// The remaining fields need feature level 6.

	// FirstID is the ID under which it was created, if it was taken over since.
	FirstID string `json:"first_id,omitzero"`
	// Stopped is the reason for which a sweep has removed its hash and its creator. Notified is set once
	// its room has the notice.
	Stopped  string `json:"stopped,omitzero"`
	Notified bool   `json:"notified,omitzero"`

	// Format is admin.WebhookMattermost, which needs feature level 7, or "" for Slack's format.
	Format string `json:"format,omitzero"`
}

func (h webhook) user() string { return admin.WebhookUserPrefix + cmp.Or(h.FirstID, h.ID) }

func (h webhook) credential(app string) access.Credential {
	return access.Credential{
		Kind: accessend.Webhooks, App: app, User: h.Creator, Actor: h.user(), ID: h.ID, Stamp: h.Stamp,
	}
}

func hashOf(secret string) []byte {
	sum := sha256.Sum256([]byte(secret))
	return sum[:]
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{
		cfg: cfg, posts: keylimit.New(postInterval, postBurst), creations: keylimit.New(creationInterval, creationBurst), revoked: make(chan struct{}, 1),
		lookups: keylimit.New(lookupInterval, lookupBurst), parsing: make(chan struct{}, maxConcurrentParses),
		messages: keylimit.New(messageInterval, messageBurst), batches: batches{open: map[string]*batch{}},
	}
	s.stored = appstore.NewDocument(cfg.Store, appstore.DocumentConfig[document, map[string]webhook]{
		Name: "incoming-webhooks", Title: "incoming webhooks", Decode: decode, View: byID, Merge: s.merge, MaxConflictDelay: 8 * cluster.RetryDelay,
	})
	query.Handle(cfg.Registry, admin.IncomingWebhooks, s.list)
	query.Handle(cfg.Registry, admin.AppWebhooks, s.listApp)
	query.Handle(cfg.Registry, admin.CreateIncomingWebhook, s.create)
	query.Handle(cfg.Registry, admin.DeleteIncomingWebhook, s.delete)
	query.Handle(cfg.Registry, peerop.IncomingChanged, func(ctx context.Context, _ relay.Peer, a peerop.IncomingChangedArgs) ([]struct{}, error) {
		return nil, s.stored.AwaitUpdate(ctx, a.App)
	})
	cfg.Access.Register(access.Column{Kind: accessend.Webhooks})
	cfg.Revocations.OnChange(s.noteRevocations)
	return s
}

func decode(app string, value []byte) (d document, _ error) {
	if json.Unmarshal(value, &d) != nil || d.Format != format {
		return document{}, wire.Errorf(wire.CodeNewerFormat, "the incoming webhooks of app %q have format %d, and this release reads format %d: upgrade this node", app, d.Format, format)
	}
	return d, nil
}

// merge adds the webhooks of a backup.
func (s *Service) merge(app string, d *document, archived document) []admin.RestoredItem {
	d.Format = format
	existing := slices.DeleteFunc(archived.Webhooks, func(h webhook) bool { return s.isDeleted(app, h) })
	return appstore.MergeByName(&d.Webhooks, existing, "incoming webhook", maxPerApp, func(h webhook) string { return h.ID })
}

func byID(_ string, d document) map[string]webhook {
	all := make(map[string]webhook, len(d.Webhooks))
	for _, h := range d.Webhooks {
		all[h.ID] = h
	}
	return all
}

// current returns an app's webhooks by ID, including those that have ended.
func (s *Service) current(ctx context.Context, app string) (map[string]webhook, error) {
	if s.cfg.Cluster.State().Version() == 0 {
		return nil, wire.Errorf(wire.CodeUnavailable, "node %s is starting", s.cfg.Cluster.Node).After(time.Second)
	}
	if err := s.cfg.Revocations.Ready(app); err != nil {
		return nil, err
	}
	if err := s.stored.Ready(ctx, app); err != nil {
		return nil, err
	}
	all, _ := s.stored.Get(app)
	return all, nil
}
