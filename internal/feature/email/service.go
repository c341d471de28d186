// Package email sends an app's mails through the operator's SMTP relay, and keeps its users' verified
// addresses.
//
// The relays and the keys of the addresses are one document in the app store, which limited sites do not
// get. [Service.Send] makes one attempt and queues nothing: a caller that must not lose a mail keeps its
// own state, and repeats the call unless [Permanent] is true for the error. address.go describes how
// addresses are stored. See docs/adr/0070-email.md.
//
// Its tests on clusters are in test/mesh/access/email_*.go, and package emailtest has a fake relay.
package email

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/outgoing"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/revocations"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/failures"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/web"
)

// stepTimeout limits the reads and writes of one call, and the wait for this node's copy of the settings.
const stepTimeout = 5 * time.Second

// Config configures a Service.
type Config struct {
	Cluster     *cluster.Cluster
	Revocations *revocations.Mirror
	Access      Access
	Registry    *query.Registry
	Router      *router.Router
	Store       *appstore.Store
	Tasks       *tasks.Group
	Failures    *failures.Tracker
	Log         *slog.Logger

	// Dial connects to relays, and HTTP fetches access tokens. Both follow the address rules of webhooks.
	Dial func(ctx context.Context, addr string, useTLS bool) (net.Conn, error)
	HTTP *http.Client
	Gate *outgoing.Gate

	// Print, if not nil, receives the mails of apps without a relay. Their links begin with PrintOrigin.
	Print       io.Writer
	PrintOrigin string
}

// Access is the part of access.Service that decides whether an address or a relay is still valid.
type Access interface {
	Register(access.Column)
	Stamp(app, user string, signers ...string) access.Stamp
	Check(access.Credential) error
}

// Service sends mails and keeps addresses. It is safe for concurrent use.
type Service struct {
	cfg    Config
	stored *appstore.Document[document, view]

	sent, refused, failed atomic.Uint64
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg}
	s.stored = appstore.NewDocument(cfg.Store, appstore.DocumentConfig[document, view]{
		Name: "email/settings", Title: "email settings", Decode: decode, View: newView, Merge: merge,
		OnChange: func(app string, _, _ view) { s.noteOutcome(app, "") },
	})
	query.Handle(cfg.Registry, admin.Email, s.list)
	query.Handle(cfg.Registry, admin.PutEmail, s.put)
	query.Handle(cfg.Registry, admin.TestEmail, s.test)
	query.Handle(cfg.Registry, admin.DeleteEmail, s.delete)
	query.Handle(cfg.Registry, peerop.TryRelay, s.try)
	query.Handle(cfg.Registry, peerop.SendMail,
		func(ctx context.Context, _ relay.Peer, a peerop.SendMailArgs) (struct{}, error) {
			return struct{}{}, s.Send(ctx, a.App, a.Mail)
		})
	cfg.Access.Register(access.Column{Kind: accessend.EmailAddress, Steps: access.Steps{accessend.Erasure: s.erased}})
	return s
}

// Enabled reports whether an app sends email. It is true during an outage of the relay.
func (s *Service) Enabled(ctx context.Context, app string) bool { return s.Origin(ctx, app) != "" }

// Origin returns the https://HOST[:PORT] with which links in an app's mails begin, or "" if it sends none.
func (s *Service) Origin(ctx context.Context, app string) string {
	v, _ := s.viewOf(ctx, app) // a copy that is behind is better than none
	r := s.relayIn(v)
	switch {
	case r != nil && !s.isRevoked(app, r.storedRelay):
		return r.URL
	case r == nil && s.prints(app):
		return s.cfg.PrintOrigin
	}
	return ""
}

// ChatURL returns the address of an app's chat page, or "" if the app sends no email.
func (s *Service) ChatURL(ctx context.Context, app string) string {
	origin := s.Origin(ctx, app)
	if origin == "" {
		return ""
	}
	return origin + web.ChatPath + url.PathEscape(app) + "/"
}

// Delay returns how long a message stays unread before it is mailed, and false if no user of the app can get
// mail from any node. It takes no lock and does no I/O.
func (s *Service) Delay(app string) (delay time.Duration, mayBeEnabled bool) {
	v, _ := s.stored.Get(app)
	if r := s.relayIn(v); r != nil {
		delay = time.Duration(r.DelaySeconds) * time.Second
	}
	return cmp.Or(delay, defaultDelay), len(v.keys) > 0 && (len(v.relays) > 0 || s.cfg.Print != nil)
}

// Current reports whether Delay reflects every change that this node's directory announces.
func (s *Service) Current(app string) bool { return s.stored.Current(app) }

// Ready waits until Current is true.
func (s *Service) Ready(ctx context.Context, app string) error { return s.stored.Ready(ctx, app) }

// viewOf returns an app's settings. With an error, they may be outdated.
func (s *Service) viewOf(ctx context.Context, app string) (view, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	err := s.stored.Ready(ctx, app)
	v, _ := s.stored.Get(app)
	return v, err
}

// relayIn returns the relay that carries this node's mails, or nil.
func (s *Service) relayIn(v view) *smtpRelay {
	if own := v.relays[s.cfg.Cluster.Region]; own != nil && s.cfg.Cluster.AtSite() {
		return own
	}
	return v.relays[""]
}

// hasEnded reports whether a leaked operator key or a stolen site may have stored a part of the settings.
func (s *Service) hasEnded(app string, stamp access.Stamp) bool {
	return access.Ended(s.cfg.Access.Check(access.Credential{Kind: accessend.EmailAddress, App: app, Stamp: stamp}))
}

func (s *Service) isRevoked(app string, r storedRelay) bool {
	return r.Revoked || s.hasEnded(app, r.Stamp)
}

func (s *Service) prints(app string) bool {
	return s.cfg.Print != nil && s.checkApp(app) == nil && s.cfg.Cluster.Supports(directory.LevelRelease07)
}

func (s *Service) checkApp(app string) error {
	if _, ok := s.cfg.Cluster.State().App(app); !ok || app == directory.SystemApp {
		return cluster.NoApp(app)
	}
	return nil
}

var sendsMetric = metric.New("email_sends_total",
	"Attempts to pass a mail to a relay, by outcome: sent, refused (for good) or failed (an outage).", "outcome")

// Collect reports the metrics.
func (s *Service) Collect(sink metric.Sink) {
	sink.Counter(sendsMetric, s.sent.Load(), "sent")
	sink.Counter(sendsMetric, s.refused.Load(), "refused")
	sink.Counter(sendsMetric, s.failed.Load(), "failed")
}
