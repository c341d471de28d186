package webhook

import (
	"context"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/failures"
	"github.com/starling-im/starling/internal/feature/filter"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/room"
)

// Config configures a Service.
type Config struct {
	Cluster   *cluster.Cluster
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Keys      *replica.Keys
	Router    *router.Router
	Consumers *consumers.Set
	Directory *dirsync.Directory
	Tasks     *tasks.Group
	Log       *slog.Logger

	// Networks are the private networks that hooks may call.
	Networks []netip.Prefix
	// Proxy is the HTTP proxy for all calls to hooks; nil = none.
	Proxy *url.URL
	// Transport replaces the one that calls hooks; nil = the default.
	Transport http.RoundTripper

	Usage     *usage.Meter
	Filters   *filter.Service
	Functions Functions
	Profiles  Profiles
	Lists     Lists
	Online    Online
	Push      Push
	// Failures learns the outcome of each request; may be nil.
	Failures *failures.Tracker
}

// Functions is the part of function.Service that checks messages.
type Functions interface {
	filter.Functions
	BeforeSend(ctx context.Context, c room.Command) (room.Command, error)
}

// Profiles is the part of profile.Service that knows users and their names.
type Profiles interface {
	Known(ctx context.Context, app, user string) (bool, error)
	WithNames(ctx context.Context, app, text string, mentioned []string) string
}

// Lists is the part of conversations.Service that counts the badge of an offline event.
type Lists interface {
	Badge(ctx context.Context, group uint32, inbox room.ID) uint64
}

// Online is the part of online.Service that knows who needs no offline event.
type Online interface {
	Confirmed(ctx context.Context, app string, users []string) []string
}

// Push is the part of push.Service that reads a user's devices and quiet hours for offline events.
type Push interface {
	OtherDevices(group uint32, inbox room.ID) ([]hook.Device, error)
	QuietHours(group uint32, inbox room.ID) (func(time.Time) bool, error)
}

// Service delivers webhooks, runs pre-send checks and serves the hook operations.
type Service struct {
	cfg        Config
	caller     *hook.Caller
	dispatcher *hook.Courier
	asker      *hook.Asker
}

// New returns a Service. It registers its operations and a commit observer.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg}
	s.caller = hook.NewCaller(cfg.Networks, cfg.Transport, cfg.Cluster.Clock.Latest, cfg.Usage.CountHookCall)
	s.caller.UseProxy(cfg.Proxy)
	s.caller.OnOutcome(func(app, name, failure string) { cfg.Failures.Record(failures.Webhook, app, name, failure) })
	s.dispatcher = hook.NewCourier(source{&s.cfg}, s.caller, cfg.Log)
	s.dispatcher.OnGone(s.disable)
	s.dispatcher.ListDevices(cfg.Push.OtherDevices)
	s.dispatcher.ObeyQuietHours(cfg.Push.QuietHours)
	s.asker = hook.NewAsker(s.caller, cfg.Log)

	cfg.Cluster.OnAppEnded(s.endApp)
	cfg.Router.MarkWith(func(c *room.Command) { c.Owed = owed(s.hooks(c.ID.App), c) })
	cfg.Replicas.Observe(replica.Observer{
		Event: func(group uint32, e room.Published) {
			if e.Owed {
				s.dispatcher.News(group, e.ID, e.Seq)
			}
		},
		Moved: s.dispatcher.Turned,
	})
	cfg.Consumers.OnMove(func(ctx context.Context, key consumer.Key, _ uint32) (room.Owed, func()) {
		return s.dispatcher.Pause(ctx, key.Group, key.ID)
	})

	reg := cfg.Registry
	query.Handle(reg, admin.Hooks, s.list)
	query.Handle(reg, peerop.HookStats, s.localStats)
	query.Handle(reg, admin.PutHook, s.putAndCheck)
	query.Handle(reg, peerop.HookChanged, s.hookChanged)
	query.Handle(reg, admin.DeleteHook, s.delete)
	query.Handle(reg, admin.RotateHookSecret, s.rotateSecret)
	query.Handle(reg, admin.TestHook, s.test)
	query.Handle(reg, admin.ReplayHook, s.replay)
	query.Handle(reg, peerop.ReplayHook, s.replayAtLeader)
	return s
}

// Run delivers webhooks for the groups that this node leads until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	defer s.caller.Close()
	s.dispatcher.Run(ctx, s.cfg.Replicas.Led)
	return nil
}

// endApp forgets the state of a deleted app's hooks.
func (s *Service) endApp(app string) {
	s.dispatcher.EndApp(app)
	s.asker.EndApp(app)
}

// CheckDelivery verifies the invariants of webhook delivery.
func (s *Service) CheckDelivery() error { return s.dispatcher.Check() }

func (s *Service) hooks(app string) []directory.Hook { return source{&s.cfg}.Hooks(app) }

var (
	hookCalls = metric.New("hook_calls_total", "Requests to app hooks, by outcome.", "outcome")
	hookRooms = metric.New("hook_rooms", "Rooms in memory that have undelivered webhook events.")
)

// Collect reports hook calls and the delivery backlog.
func (s *Service) Collect(sink metric.Sink) {
	answered, failed := s.caller.Calls()
	sink.Counter(hookCalls, answered, "answered")
	sink.Counter(hookCalls, failed, "failed")
	sink.Gauge(hookRooms, float64(s.dispatcher.Rooms()))
}
