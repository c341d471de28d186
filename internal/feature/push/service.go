package push

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/pressure"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/failures"
	"github.com/starling-im/starling/internal/feature/conversations"
	"github.com/starling-im/starling/internal/feature/email"
	"github.com/starling-im/starling/internal/feature/home/localstore"
	"github.com/starling-im/starling/internal/feature/online"
	"github.com/starling-im/starling/internal/feature/profile"
	"github.com/starling-im/starling/internal/feature/push/announce"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/setup"
	"github.com/starling-im/starling/internal/feature/usage/keylimit"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// consumerName is stored in backlog records and must never change.
	consumerName = "push"
	// maxInboxes limits the inboxes in a node's memory. Half of them may be waiting; a scan finds the
	// others within a minute.
	maxInboxes = 128 << 10
	// maxConcurrentInboxes limits those that are examined at once. Only the question about a user's
	// sessions takes time there.
	maxConcurrentInboxes = 4096
)

// Config configures a Service.
type Config struct {
	Cluster   *cluster.Cluster
	Access    Access
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Keys      *replica.Keys
	Router    *router.Router
	Consumers *consumers.Set
	Sender    *provider.Sender
	Tasks     *tasks.Group
	Pressure  *pressure.Monitor
	Failures  *failures.Tracker
	Log       *slog.Logger

	Local    *localstore.Store
	Setup    *setup.Service
	Email    *email.Service
	Profiles *profile.Service
	Lists    *conversations.Service
	Online   *online.Service

	// CheckAddress returns why this node cannot call a URL (hook.Caller.CheckAddress).
	CheckAddress func(ctx context.Context, url string) error
	// AdmitSend is usage.Meter.AdmitSend.
	AdmitSend func(id room.ID, user string) (done func(error), err error)
}

// Access is the part of access.Service that decides whether a device may be notified.
type Access interface {
	Register(access.Column)
	Check(access.Credential) error
	Confirm(access.Credential) error
	RevokedAt(app, user string) time.Time
	MaySeeRoom(app, user, room string) bool
}

// Service serves the operations on devices and sends notifications.
type Service struct {
	cfg        Config
	origins    origins
	memory     memory
	paused     sync.Map                           // has the consumer.Key of each inbox that is about to move
	lanes      tasks.Batches[string, *inboxState] // by app
	deviceless deviceless
	badTokens  badTokens
	results    resultLog
	addresses  addressIndexes
	requests   map[[2]string]*atomic.Uint64 // by provider and outcome; New creates all entries

	gains    tasks.Batches[appGroup, string]
	renewals *keylimit.Limiter // by address
}

// New returns a Service, and registers its operations and its consumers.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, requests: map[[2]string]*atomic.Uint64{}}
	for _, name := range []string{provider.WebPush, provider.UnifiedPush, provider.APNs, provider.FCM} {
		for _, outcome := range []provider.Outcome{provider.Sent, provider.Gone, provider.Rejected, provider.Retry} {
			s.requests[[2]string{name, string(outcome)}] = new(atomic.Uint64)
		}
	}
	s.renewals = keylimit.New(renewalInterval, renewalBurst)
	s.gains.Go, s.gains.Run = cfg.Tasks.Go, s.announceGains
	query.Handle(cfg.Registry, admin.RegisterPush, s.register)
	query.Handle(cfg.Registry, admin.UnregisterPush, s.unregister)
	query.Handle(cfg.Registry, admin.PushDevices, s.list)
	query.Handle(cfg.Registry, admin.GetPushPreferences, s.getPreferences)
	query.Handle(cfg.Registry, admin.SetPushPreferences, s.setPreferences)
	query.Handle(cfg.Registry, admin.TestPush, s.test)
	query.Handle(cfg.Registry, admin.PushResults, s.listResults)
	query.Handle(cfg.Registry, peerop.PushResults, s.localResults)
	query.Handle(cfg.Registry, peerop.ReleaseDevice, s.releaseInGroup)
	cfg.Access.Register(access.Column{
		Kind: accessend.PushDevices, Undated: true, Unsalted: true, Revoked: s.forgetResults,
		Steps: access.Steps{accessend.Disconnect: s.removeDevices, accessend.Erasure: access.ByErasure},
	})
	cfg.Replicas.Observe(replica.Observer{Event: s.addresses.committed, Moved: s.addresses.changed})
	cfg.Cluster.OnAppEnded(s.addresses.endApp)
	cfg.Consumers.Add(consumers.Consumer{
		Name: consumerName, Wants: s.wants, Visit: s.visit, MaxConcurrent: maxConcurrentInboxes, MaxRooms: maxInboxes, GroupCheckpoints: true,
	})
	cfg.Cluster.OnAppEnded(s.origins.endApp)
	cfg.Cluster.OnAppEnded(s.results.endApp)
	s.memory.inboxes, s.lanes.Go, s.lanes.Run = map[consumer.Key]*inboxState{}, cfg.Tasks.Go, s.runLane
	query.Handle(cfg.Registry, peerop.HandOverAlerts, s.acceptNotices)
	s.observe()
	cfg.Lists.OnBadgeChanged(s.badgeChanged)
	cfg.Online.OnLeft(s.sessionEnded)
	cfg.Consumers.OnMove(s.pause)
	announce.Register(announce.Config{
		Cluster: cfg.Cluster, Registry: cfg.Registry, Replicas: cfg.Replicas, Keys: cfg.Keys, Consumers: cfg.Consumers, Lists: cfg.Lists,
		Tasks: cfg.Tasks, Pressure: cfg.Pressure, Enabled: s.mayBeEnabled, ShowsText: s.showsText, NearName: cfg.Profiles.NearName,
	})
	return s
}

// observe drops what this node remembers of inboxes when it may be outdated.
func (s *Service) observe() {
	s.cfg.Replicas.Observe(replica.Observer{
		Event: func(group uint32, e room.Published) {
			switch kind := wire.EventKind(e.Data); {
			case kind == wire.Kind_KIND_RECORD && mayBeDeviceRecord(e.Data):
				s.devicesChanged(group, e.ID)
			case kind == wire.Kind_KIND_MARK && e.Consumers == "": // its sender may not have known of a new device
				s.wakeIfRemembered(consumer.Key{Group: group, ID: e.ID})
			}
		},
		Moved: func(group uint32, id room.ID) {
			s.devicesChanged(group, id)
			s.memory.moved(consumer.Key{Group: group, ID: id})
		},
		Reset: func(uint32) { s.deviceless.reset() },
	})
	s.cfg.Cluster.OnAppEnded(func(app string) {
		s.deviceless.reset()
		s.memory.dropIf(func(st *inboxState) bool { return st.key.ID.App == app })
	})
}

func mayBeDeviceRecord(event []byte) bool {
	e, err := wire.DecodeEvent(event)
	return err != nil || e.Detail.GetKey() == room.RecordDevices
}

// wants selects the marks that can end an alert or change the badge. Inbox updates do not pass here:
// see Consumers.
func (s *Service) wants(app directory.App, c *room.Command) bool {
	marks := c.Kind == room.Mark && c.Detail != nil && (isRead(c.Detail.Key) || (isMute(c.Detail.Key) || c.Detail.Key == room.MarkNotify) && s.cfg.Lists.Enabled())
	if !marks {
		return c.Kind == room.ReadThread && s.mayBeEnabled(app)
	}
	return s.mayBeEnabled(app) && s.mayHaveDevice(c.ID)
}

// Consumers returns the consumers of an app's inbox updates.
func (s *Service) Consumers(name string) string {
	if app, _ := s.cfg.Cluster.State().App(name); s.mayBeEnabled(app) {
		return consumerName
	}
	return ""
}

// mayBeEnabled is also true while this node is downloading the app's store, since an event that is
// not marked would never be pushed.
func (s *Service) mayBeEnabled(app directory.App) bool {
	if app.StoreVersion == "" || !s.cfg.Cluster.Supports(directory.LevelConsumers) {
		return false
	}
	current := s.cfg.Setup.Current(app.Name) // first, or the settings could arrive in between
	_, enabled := s.cfg.Setup.Settings(app.Name)
	return enabled || !current
}

// settings returns an app's current settings, and whether it has enabled push.
func (s *Service) settings(ctx context.Context, app string) (setup.Settings, bool, error) {
	if !s.cfg.Setup.Current(app) {
		if err := s.cfg.Setup.Ready(ctx, app); err != nil {
			return setup.Settings{}, false, err
		}
	}
	settings, enabled := s.cfg.Setup.Settings(app)
	return settings, enabled, nil
}

var pushRequests = metric.New("push_requests_total", "Attempts to send a push notification, by provider and outcome.", "outcome", "provider")

// Collect reports the requests to providers.
func (s *Service) Collect(sink metric.Sink) {
	for labels, count := range s.requests {
		sink.Counter(pushRequests, count.Load(), labels[1], labels[0])
	}
}

func inboxOf(app, user string) room.ID { return room.ID{App: app, Room: room.InboxID(user)} }

func ownerOf(inbox room.ID) string { return strings.TrimPrefix(inbox.Room, room.InboxID("")) }
